# LPMOS. `make help` lists what can be asked for.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DELETE_ON_ERROR:

GO       ?= go
# Where build-deps puts a Go when the one on the PATH is too old.
export PATH := $(CURDIR)/build/go/bin:$(PATH)
VERSION  := $(shell appliance/host/packaging/describe)
LDFLAGS  := -s -w -X github.com/lpmos/lpmos/cmd/lpmos/cli.Version=$(VERSION)
# The same source gives the same bytes, wherever it is built.
PORTABLE_GO := appliance/host/packaging/portable-go
# For every command, so that builds, linters and tests share compiled packages. The linker drops debug
# information from all of them, so the compiler need not write it.
export GOFLAGS += -trimpath -gcflags=all=-dwarf=false
export CGO_ENABLED ?= 0
ASSETS   := images/bootimage/assets
ARCHES   ?= amd64 arm64
CLIENTS  ?= darwin/arm64 darwin/amd64 windows/amd64
# Every file in a package has the time of the commit.
SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null || echo 1)
PACK      = GO="$(GO)" SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) appliance/host/packaging/pack
SIGN     := appliance/host/packaging/sign "$${KEY:-}"
EXECS    ?= 10000000
SIZE     ?= 100
LAB_DIR  ?= build/rack
LAB_CPU  ?= x86-64-v2
LISTEN   ?= 127.0.0.1:8080
MACHINES ?= 1000
AGENT_ARM64 ?= bin/lpmos-agent-arm64
# The agent must stay under 10 MB. make ci enforces less, which leaves room for other versions of Go.
AGENT_MAX_BYTES ?= 9999999
AGENT_BUDGET    := 9600000
# RUN is a regular expression, so make must not expand a $ in it.
override RUN := $(value RUN)
export RUN GO

# These run a command in the tests' own Debian.
IN_ROOT   := .ci/in-root
IN_SYSTEM := .ci/in-root --system
# Before they do, they build the node and fetch the browser's driver.
TEST_INPUTS := build ui/e2e/node_modules/.installed
PREPARED  := $(IN_SYSTEM) make -s $(TEST_INPUTS) && $(IN_SYSTEM)
# A tier builds them in its own copy of the source, in build/tier.
TIER       = $(GO) run ./appliance/testkit/tier -run "$$RUN"

# $(call sources,PACKAGE) are the files a program is made of: the Go files of its packages in this
# module, for every architecture, and what they embed. Tests and the boot image are not among them.
LIST     := {{with .Module}}{{if .Main}}{{range $$.GoFiles}}{{$$.Dir}}/{{.}} {{end}}{{range $$.IgnoredGoFiles}}{{$$.Dir}}/{{.}} {{end}}{{range $$.EmbedFiles}}{{$$.Dir}}/{{.}} {{end}}{{end}}{{end}}
sources   = $(filter-out %_test.go $(ASSETS)/%,$(patsubst $(CURDIR)/%,%,$(shell cd $(CURDIR) && PATH="$(PATH)" $(GO) list -e -deps -f '$(LIST)' $(1) 2>/dev/null)))

# Listing takes a second, so it is left out where nothing is built.
ifneq ($(filter-out help run demo check lint test ci test-root test-system test-status test-image soak record-release build/tools/mkroot clean,$(or $(MAKECMDGOALS),help)),)
AGENT_FILES := $(call sources,./cmd/lpmos-agent)
BOOT_FILES  := $(call sources,./images/bootimage/mkboot)
NODE_FILES  := $(call sources,./cmd/lpmos)
# An OS image is rebuilt when the way it is made changes, not with every build.
IMAGE_FILES := $(call sources,./images/osimage)
PREPARE_FILES := $(call sources,./images/prepare)

# The agent has the version of its own last change. With the node's, every commit would
# change its bytes, and the boot image with them.
AGENT_VERSION := $(or $(shell git describe --tags --exact-match 2>/dev/null),$(shell git log -1 --abbrev=12 --format=%h -- $(AGENT_FILES) 2>/dev/null),$(VERSION))
endif

.PHONY: help run demo first-look node-packages sim check lint test ci test-root test-system test-status test-image soak look screenshots build agent agent-size boot-image images image-debian fuzz-long reproducible sbom vuln supply clients bmc-table packages release record-release clean

# A line that starts with ##@ is a heading, and lines that start with ## describe the next target.
# Keep descriptions within 82 characters, so that the list fits 100 columns.
help:
	@awk '/^##@ / { printf "%s%s\n", (headings++ ? "\n" : ""), substr($$0, 5) } \
	  /^## / { text = text (text ? sprintf("\n%18s", "") : "") substr($$0, 4) } \
	  /^[a-z-]+:/ && text { sub(/:.*/, ""); printf "  %-15s %s\n", $$0, text; text = "" }' $(MAKEFILE_LIST)

##@ Try LPMOS

RACK = $(LAB_DIR) --machines 2 --firmware bios,uefi --cpu $(LAB_CPU) --listen $(LISTEN)

## start a node and a virtual rack with two machines, one BIOS and one UEFI
run: first-look
	@exec appliance/lab/run-rack $(RACK)

# Without -count, so that go test runs only the packages that a change affects. make ci runs vet.
## run the quick tests (no root required)
test:
	@./build-deps test
	$(GO) test -short -vet=off -toolexec 'env GOGC=400' -p $$(($$(nproc) + 1)) -parallel 4 -timeout 30m ./...
	@echo "The quick tests passed. Run make ci to include slow tests and tests that require root or other software."

## power on two virtual machines through their BMCs, install Debian 12, reinstall
demo: first-look
	@$(MAKE) -s image-debian
	@appliance/lab/run-rack $(RACK) --demo

# The rack has no arm64 machine, so that half of the boot image waits for make build.
run demo: export AGENT_ARM64 := $(wildcard $(AGENT_ARM64))

first-look:
	@./build-deps run
	@echo "Building LPMOS. The first build takes a few minutes."
	@$(MAKE) -s -j2 boot-image node-packages
	@$(MAKE) -s build

# Most of the node can be compiled while the boot image is made.
node-packages: | bin/lpmos-agent
	$(PORTABLE_GO) native build ./ui ./netboot ./images

## boot 1,000 simulated machines against one node, then against three nodes with
## one killed halfway; MACHINES=N sets the number
sim: build
	bin/lpmos lab sim --dir build/sim --machines $(MACHINES)
	bin/lpmos lab sim --dir build/sim --machines $(MACHINES) --nodes 3 --kill-node 50%

##@ Build it for your servers

## build bin/lpmos with the embedded boot image
build: bin/lpmos

bin/lpmos: $(ASSETS)/SOURCES.json $(NODE_FILES) go.mod go.sum
	$(PORTABLE_GO) native build -ldflags "$(LDFLAGS)" -o $@ ./cmd/lpmos

## build the .deb, .rpm, tarball and container image (amd64, arm64), macOS and
## Windows clients, Terraform provider, SBOM and checksums in build/packages
packages: boot-image
	$(PACK) build/packages $(VERSION) $(addprefix linux/,$(ARCHES)) $(CLIENTS)

## write a CycloneDX SBOM for bin/lpmos to build/sbom.json
sbom: build
	@mkdir -p build
	bin/lpmos sbom > build/sbom.json

## build a minimal Debian 12 image with cloud-init
image-debian: build/images/debian-12.raw

# Only root can make the files of other users.
build/images/debian-12.raw: $(IMAGE_FILES) | bin/lpmos
	@mkdir -p $(@D)
	@.ci/as-root $(@D) bin/lpmos image build debian-12 --force --out $@

build/images/%.raw: $(IMAGE_FILES) | bin/lpmos
	@mkdir -p $(@D)
	bin/lpmos image build $* --force --out $@

## remove build output
clean:
	[ ! -d build/root ] || .ci/as-root build rm -rf --one-file-system build/root build/tier build/first-boot
	rm -rf bin build ui/e2e/node_modules $(ASSETS)/vmlinuz* $(ASSETS)/initrd* $(ASSETS)/*.kpxe $(ASSETS)/*.efi $(ASSETS)/*.modules.gz $(ASSETS)/SOURCES.json

##@ Check a change

## lint and test the changed packages and their importers (2 minutes)
## SINCE=REF sets the base commit
check:
	@GO="$(GO)" SINCE="$(SINCE)" .ci/check

## run all required checks: make test, linters, the race detector, browser tests,
## and BIOS and UEFI installs
ci:
	@./build-deps ci
	@$(MAKE) --no-print-directory -j2 test-root test
	@$(MAKE) -s agent-size AGENT_MAX_BYTES=$(AGENT_BUDGET)
	@$(IN_ROOT) env LPMOS_BUDGETS=1 .ci/full

# Making the tests' Debian mostly waits for downloads, so make ci runs the quick tests meanwhile.
test-root:
	@MAKEFLAGS= $(IN_ROOT) true

## run the Go and JavaScript linters; check generated API clients and alert rules
lint:
	@$(IN_ROOT) .ci/lint

## run the tests that use browsers, QEMU and third-party software (resumable)
## RUN=Mirror, QEMU=skip|only or FULL_DEBIAN=skip|only selects tests
test-system: build/tools/tofu
	@$(IN_SYSTEM) $(TIER) -make "$(TEST_INPUTS)" -full-debian "$(FULL_DEBIAN)" -qemu "$(QEMU)" system

## list the system tests that have no pass on the current source (no root required)
## RUN, QEMU and FULL_DEBIAN select tests
test-status:
	@$(TIER) -list -full-debian "$(FULL_DEBIAN)" -qemu "$(QEMU)" system

# The test's log has the result in its lines that start with "test-image| ".
## install IMAGE (a catalog name, URL or file) in QEMU, log in, reboot, log in again
## FIRMWARE=bios replaces UEFI
test-image:
	@[[ -n "$${IMAGE:-}" && ! -d "$$IMAGE" ]] || { echo "error: specify a catalog name, URL or file, as in: make test-image IMAGE=ubuntu-24.04" >&2; exit 2; }
	@$(IN_ROOT) make -s build
	@[ ! -e "$$IMAGE" ] || IMAGE=$$(realpath -- "$$IMAGE"); \
	LPMOS_TEST_IMAGE=$$IMAGE LPMOS_FIRMWARE=$(FIRMWARE) $(IN_ROOT) $(GO) test -v -vet=off -tags system -count=1 -timeout 3h \
	  -run '^TestAnImageEndsInALogin$$' ./appliance/e2e/journey 2>&1 | tee build/test-image.log | sed -un 's/^test-image| //p' || \
	  { echo "The test failed. Its full log is build/test-image.log." >&2; exit 1; }

## run fault injection, crash, random operation and fuzz tests (several hours)
## SIZE=10 runs 10%, RUN=Fuzz selects tests
soak:
	@$(IN_SYSTEM) $(TIER) -make "$(TEST_INPUTS)" -size $(SIZE) soak

## run each fuzz target ten million times at low priority (several hours, resumable)
## EXECS=N sets the number
fuzz-long:
	@GO="$(GO)" .ci/fuzz-long $(EXECS)

## save every view (three widths, both themes) to build/look, and check it with axe
## VIEWS=a,b selects views
look:
	@$(PREPARED) ui/e2e/look $(CURDIR)/build/look $(VIEWS)

##@ Update the manual

## regenerate the manual's screenshots; NAMES=review,batch selects screenshots
screenshots:
	@$(PREPARED) $(GO) test -vet=off -tags system -count=1 -run '^TestDashboardInChromium$$' ./ui -script "screenshots.mjs ../../docs $(NAMES)"

## test third-party DHCP, TFTP and HTTP clients, and write netboot/CLIENTS.md
clients:
	@$(PREPARED) $(GO) generate -tags system ./netboot

## test the BMC drivers and simulator against third-party software, and update the
## table in docs/development/coverage.md
bmc-table:
	@$(PREPARED) $(GO) generate -tags system ./appliance/power/bmc

##@ Build one part

## build bin/lpmos-agent and bin/lpmos-agent-arm64
agent: bin/lpmos-agent bin/lpmos-agent-arm64

build/agent/lpmos-agent: override PLATFORM := linux/amd64
build/agent/lpmos-agent-arm64: override PLATFORM := linux/arm64
build/agent/lpmos-agent build/agent/lpmos-agent-arm64: $(AGENT_FILES) go.mod $(PORTABLE_GO) | build/tools/.ready
	$(PORTABLE_GO) --agent $(PLATFORM) build -tags nethttpomithttp2 -ldflags "-s -w -X main.version=$(AGENT_VERSION)" -o $@ ./cmd/lpmos-agent

## check that both agents are under 10 MB
agent-size: bin/lpmos-agent bin/lpmos-agent-arm64
	@for agent in $^; do \
	  size=$$(stat -c %s $$agent); echo "$$agent: $$size bytes"; \
	  [ $$size -le $(AGENT_MAX_BYTES) ] || { echo "error: $$agent exceeds $(AGENT_MAX_BYTES) bytes; look for a new import" >&2; exit 1; }; \
	done

# With the planner, which says on a running Linux what a node would choose. No size limit holds, since it is not booted.
.PHONY: bin/lpmos-agent-preview
bin/lpmos-agent-preview: | build/tools/.ready
	$(PORTABLE_GO) --agent native build -tags nethttpomithttp2,preview -ldflags "-s -w -X main.version=$(VERSION)" -o $@ ./cmd/lpmos-agent

# An agent that came out with the same bytes leaves the old one in place, and so the boot image.
bin/lpmos-agent bin/lpmos-agent-arm64: bin/%: build/agent/%
	@cmp -s $< $@ || install -D $< $@

## build the agent's kernel, initramfs and bootloaders (amd64, arm64)
boot-image: $(ASSETS)/SOURCES.json

$(ASSETS)/SOURCES.json: bin/lpmos-agent $(AGENT_ARM64) $(BOOT_FILES)
	$(PORTABLE_GO) native run ./images/bootimage/mkboot -agent bin/lpmos-agent -agent-arm64 "$(AGENT_ARM64)" \
	  -accept-sbat-level "$(ACCEPT_SBAT_LEVEL)" -out $(ASSETS)

## build the tiny bootable image used by the tests
images: build/images/tiny.raw

build/tools/mkroot: $(wildcard images/debian/*.* images/debian/mkroot/*) | build/tools/.ready
	$(PORTABLE_GO) native build -o $@ ./images/debian/mkroot

build/tools/.ready: build-deps go.mod
	@./build-deps build
	@mkdir -p $(@D) && touch $@

##@ Make a release

## build the tagged commit's packages twice, compare them and write build/release
## KEY=FINGERPRINT or KEY=FILE signs them and adds an apt repository
release:
	@$(SIGN)
	@test -z "$$(git status --porcelain)" || { echo "error: there are uncommitted changes; commit or remove them" >&2; exit 1; }
	@git tag --points-at HEAD 'v[0-9]*.[0-9]*.[0-9]*' | grep -qxF '$(VERSION)' || { echo "error: this commit has no version tag; create one with: git tag -a v1.2.3" >&2; exit 1; }
	@[[ '$(VERSION)' == *-* ]] || grep -qxF 'const Release = "$(VERSION:v%=%)"' cmd/lpmos/cli/version.go || { echo "error: cmd/lpmos/cli/version.go does not match release $(VERSION); see docs/development/release.md" >&2; exit 1; }
	@test -z "$(ACCEPT_SBAT_LEVEL)" || { echo "error: a release cannot use ACCEPT_SBAT_LEVEL; see SBATLevel in images/bootimage/sbat.go" >&2; exit 1; }
	@$(GO) run ./appliance/testkit/tier -check system
	$(MAKE) --no-print-directory agent-size reproducible AGENT_MAX_BYTES=$(AGENT_BUDGET)
	rm -rf build/release && mv build/reproducible build/release
	cd build/release && sha256sum -c SHA256SUMS
	@$(SIGN) build/release

## record the released commit for the compatibility tests
record-release:
	@GO="$(GO)" .ci/record-release

## build twice in different directories without a cache, and compare the results
reproducible: build/tools/.ready
	@tmp=$$(mktemp -d); trap 'chmod -R u+w "$$tmp"; rm -rf "$$tmp"' EXIT; \
	for place in "$$tmp/one" "$$tmp/another/place"; do \
	  mkdir -p "$$place"; git ls-files -co --exclude-standard -z | xargs -0 cp --parents -t "$$place"; \
	  GOCACHE="$$tmp/cache-$$(basename "$$place")" $(MAKE) --no-print-directory -C "$$place" packages VERSION=$(VERSION) AGENT_VERSION=$(AGENT_VERSION) SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH); \
	done; \
	for dir in $(ASSETS) build/packages; do diff -rq "$$tmp/one/$$dir" "$$tmp/another/place/$$dir"; done; \
	mkdir -p build; rm -rf build/reproducible; mv "$$tmp/one/build/packages" build/reproducible

## scan the source and dependencies for known vulnerabilities (contacts vuln.go.dev)
vuln: build
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 ./...
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 -C cmd/terraform-provider-lpmos ./...
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 -mode=binary bin/lpmos
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 -mode=binary bin/lpmos-agent

## check module checksums, reachable vulnerabilities and reproducible builds
supply:
	$(GO) mod verify
	$(MAKE) --no-print-directory vuln
	$(MAKE) --no-print-directory reproducible

include appliance/testkit/fixtures.mk
include appliance/bench/bench.mk
