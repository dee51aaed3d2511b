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
AGENT_BUDGET    := 9500000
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

.PHONY: help run demo first-look node-packages sim check lint test ci test-root test-system test-status test-image soak look screenshots build agent agent-size boot-image images image-debian bench bench-raft bench-wan bench-scale bench-images bench-capture bench-netboot bench-install bench-rack fuzz-long reproducible sbom vuln supply clients bmc-table packages release record-release clean

help: ## list the available targets
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sort | awk -F ':.*## ' '{ printf "%-14s %s\n", $$1, $$2 }'

RACK = $(LAB_DIR) --machines 2 --firmware bios,uefi --cpu $(LAB_CPU) --listen $(LISTEN)

run: first-look ## start a node and a virtual rack with two machines, one BIOS and one UEFI
	@exec appliance/lab/run-rack $(RACK)

demo: first-look ## run an unattended demo: power on two virtual machines through their BMCs, install Debian 12, then reinstall them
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

sim: build ## boot $(MACHINES) simulated machines simultaneously against one node, then against three nodes with one killed halfway
	bin/lpmos lab sim --dir build/sim --machines $(MACHINES)
	bin/lpmos lab sim --dir build/sim --machines $(MACHINES) --nodes 3 --kill-node 50%

check: ## run format checks, vet, staticcheck, golangci-lint and short tests on changed packages and their importers (2 minutes); SINCE=REF sets the base commit
	@GO="$(GO)" SINCE="$(SINCE)" .ci/check

# Without -count, so that go test runs only the packages that a change affects. make ci runs vet.
test: ## run the quick tests (no root required): rules, planner, packets, API, CLI, a cluster and a full install
	@./build-deps test
	$(GO) test -short -vet=off -toolexec 'env GOGC=400' -p $$(($$(nproc) + 1)) -parallel 4 -timeout 30m ./...
	@echo "The quick tests passed. Run make ci to include slow tests and tests that require root or other software."

ci: ## run all required checks: make test, linters, the race detector, browser tests, and BIOS and UEFI installs
	@./build-deps ci
	@$(MAKE) --no-print-directory -j2 test-root test
	@$(MAKE) -s agent-size AGENT_MAX_BYTES=$(AGENT_BUDGET)
	@$(IN_ROOT) env LPMOS_BUDGETS=1 .ci/full

# Making the tests' Debian mostly waits for downloads, so make ci runs the quick tests meanwhile.
test-root:
	@MAKEFLAGS= $(IN_ROOT) true

# Debian has no OpenTofu, and one system test needs it. Without it, only that test fails.
build/tools/tofu:
	@mkdir -p $(@D)
	@if command -v tofu >/dev/null; then cp -L "$$(command -v tofu)" $@; \
	elif command -v micromamba >/dev/null; then micromamba create -qy -p $(CURDIR)/$@.env -c conda-forge opentofu && cp $@.env/bin/tofu $@; fi

test-system: build/tools/tofu ## run the tests that use browsers, QEMU and third-party software; RUN=Mirror or FULL_DEBIAN=skip|only selects tests; resumes if interrupted
	@$(IN_SYSTEM) $(TIER) -make "$(TEST_INPUTS)" -full-debian "$(FULL_DEBIAN)" system

test-status: ## list the system tests that have no pass on the current source (no root required); RUN and FULL_DEBIAN select tests
	@$(TIER) -list -full-debian "$(FULL_DEBIAN)" system

# The test's log has the result in its lines that start with "test-image| ".
test-image: ## install IMAGE (a catalog name, URL or file) in QEMU, log in, reboot and log in again; FIRMWARE=bios replaces UEFI
	@[[ -n "$${IMAGE:-}" && ! -d "$$IMAGE" ]] || { echo "error: specify a catalog name, URL or file, as in: make test-image IMAGE=ubuntu-24.04" >&2; exit 2; }
	@$(IN_ROOT) make -s build
	@[ ! -e "$$IMAGE" ] || IMAGE=$$(realpath -- "$$IMAGE"); \
	LPMOS_TEST_IMAGE=$$IMAGE LPMOS_FIRMWARE=$(FIRMWARE) $(IN_ROOT) $(GO) test -v -vet=off -tags system -count=1 -timeout 3h \
	  -run '^TestAnImageEndsInALogin$$' ./appliance/e2e/journey 2>&1 | tee build/test-image.log | sed -un 's/^test-image| //p' || \
	  { echo "The test failed. Its full log is build/test-image.log." >&2; exit 1; }

soak: ## run fault injection, crash, random operation and fuzz tests (several hours); SIZE=10 runs 10%, RUN=Fuzz selects tests
	@$(IN_SYSTEM) $(TIER) -make "$(TEST_INPUTS)" -size $(SIZE) soak

lint: ## run gofmt, vet and staticcheck, golangci-lint on new Go, and ESLint and tsc on new JavaScript; check generated API clients and alert rules
	@$(IN_ROOT) .ci/lint

look: ## save screenshots of every view (three widths, both themes) to build/look and check accessibility with axe; VIEWS=a,b selects views
	@$(PREPARED) ui/e2e/look $(CURDIR)/build/look $(VIEWS)

screenshots: ## regenerate the manual's screenshots in docs; NAMES=review,batch selects screenshots
	@$(PREPARED) $(GO) test -vet=off -tags system -count=1 -run '^TestDashboardInChromium$$' ./ui -script "screenshots.mjs ../../docs $(NAMES)"

clients: ## test third-party DHCP, TFTP and HTTP clients against LPMOS and write netboot/CLIENTS.md
	@$(PREPARED) $(GO) generate -tags system ./netboot

bmc-table: ## test the BMC drivers and simulator against third-party software and update the table in docs/development/coverage.md
	@$(PREPARED) $(GO) generate -tags system ./appliance/power/bmc

# The renderers' tests also run Debian 13's cloud-init. It is pure Python, so it works with Debian 12's libraries.
build/cloud-init-13: | build/tools/mkroot
	rm -rf $@.new
	build/tools/mkroot trixie $@.new --variant=extract --include=cloud-init
	mkdir $@.new/only && mv $@.new/usr/lib/python3/dist-packages/cloudinit $@.new/only
	mv $@.new/only $@ && rm -rf $@.new

# Containers that boot a Debian release with its own systemd and cloud-init. Their setuid programs get no updates.
build/first-boot/%: | build/tools/mkroot
	install -d -m 700 $(@D)
	rm -rf $@.new
	build/tools/mkroot $* $@.new --format=directory --variant=apt --dpkgopt=force-unsafe-io \
	  --include=systemd-sysv,dbus,cloud-init,iproute2,openssh-server,sudo
	mv $@.new $@

build/test-packages/root.tar: appliance/host/packaging/testdata/mkroot | build/tools/mkroot
	$< $(@D)

# Two versions, for an upgrade.
build/test-packages/last/SHA256SUMS: TEST_VERSION := v0.0.1
build/test-packages/next/SHA256SUMS: TEST_VERSION := v0.0.2
build/test-packages/%/SHA256SUMS: bin/lpmos $(wildcard appliance/host/packaging/* appliance/host/packaging/packtool/*)
	$(PACK) $(@D) $(TEST_VERSION) linux/$$($(GO) env GOHOSTARCH)

build: bin/lpmos ## build bin/lpmos with the embedded boot image

packages: boot-image ## build the .deb, .rpm, tarball and container image (amd64, arm64), macOS and Windows clients, Terraform provider, SBOM and checksums in build/packages
	$(PACK) build/packages $(VERSION) $(addprefix linux/,$(ARCHES)) $(CLIENTS)

release: ## build the tagged commit's packages twice, compare them and write build/release; KEY=FINGERPRINT or KEY=FILE signs them and adds an apt repository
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

record-release: ## record the released commit for the compatibility tests: logs, data directory, API, commands and Go client
	@GO="$(GO)" .ci/record-release

agent: bin/lpmos-agent bin/lpmos-agent-arm64 ## build bin/lpmos-agent and bin/lpmos-agent-arm64

build/agent/lpmos-agent: override PLATFORM := linux/amd64
build/agent/lpmos-agent-arm64: override PLATFORM := linux/arm64
build/agent/lpmos-agent build/agent/lpmos-agent-arm64: $(AGENT_FILES) go.mod $(PORTABLE_GO) | build/tools/.ready
	$(PORTABLE_GO) --agent $(PLATFORM) build -tags nethttpomithttp2 -ldflags "-s -w -X main.version=$(AGENT_VERSION)" -o $@ ./cmd/lpmos-agent

agent-size: bin/lpmos-agent bin/lpmos-agent-arm64 ## check that both agents are under 10 MB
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

boot-image: $(ASSETS)/SOURCES.json ## build the agent kernel, initramfs and bootloaders from Debian packages (amd64, arm64)

$(ASSETS)/SOURCES.json: bin/lpmos-agent $(AGENT_ARM64) $(BOOT_FILES)
	$(PORTABLE_GO) native run ./images/bootimage/mkboot -agent bin/lpmos-agent -agent-arm64 "$(AGENT_ARM64)" \
	  -accept-sbat-level "$(ACCEPT_SBAT_LEVEL)" -out $(ASSETS)

bin/lpmos: $(ASSETS)/SOURCES.json $(NODE_FILES) go.mod go.sum
	$(PORTABLE_GO) native build -ldflags "$(LDFLAGS)" -o $@ ./cmd/lpmos

images: build/images/tiny.raw ## build the tiny bootable image used by the tests

image-debian: build/images/debian-12.raw ## build a minimal Debian 12 image with cloud-init

build/images/debian-12-lvm.raw: appliance/e2e/journey/testdata/make-lvm-image build/images/debian-12.raw
	$^ $@

build/images/cloud.raw build/images/dracut.raw build/images/trixie.raw build/images/arm64.raw build/images/nm.raw: build/images/%.raw: appliance/e2e/journey/testdata/make-cloud-image | build/tools/mkroot
	@mkdir -p $(@D)
	$< $* $@

build/images/golden/done: appliance/e2e/journey/testdata/make-golden-machine | build/tools/mkroot
	$< $(@D)

build/images/fai/root.squashfs: appliance/e2e/journey/testdata/make-fai-root | build/tools/mkroot
	$< $(@D)

build/images/cloud-ready.raw build/images/dracut-ready.raw: %-ready.raw: %.raw $(PREPARE_FILES) | bin/lpmos
	rm -f $@
	bin/lpmos image prepare $< --mirror --out $@

build/images/trixie-ready.raw: build/images/trixie.raw appliance/e2e/journey/testdata/golden.sh $(PREPARE_FILES) | bin/lpmos
	rm -f $@
	bin/lpmos image prepare $< --mirror --for-metal --package tree --run $(word 2,$^) --out $@ \
		--kernel-args 'console=tty1 console=ttyS0,115200n8 iommu=pt' --root-size 4GB --split /var=1GB,nodev \
		--split /var/log=200MB,nodev,nosuid --split /var/log/audit=64MB,nodev,nosuid,noexec \
		--split /var/tmp=64MB,nodev,nosuid,noexec --split /home=64MB,nodev,nosuid

build/images/debian-12-data.raw: build/images/debian-12.raw $(PREPARE_FILES) | bin/lpmos
	rm -f $@
	bin/lpmos image prepare $< --data --package rsync --out $@

build/images/debian-12-encrypted.raw build/images/dracut-encrypted.raw: %-encrypted.raw: %.raw $(PREPARE_FILES) | bin/lpmos
	rm -f $@
	bin/lpmos image prepare $< --encrypt --out $@

build/images/trixie-encrypted.raw: build/images/trixie.raw $(PREPARE_FILES) | bin/lpmos
	rm -f $@
	bin/lpmos image prepare $< --encrypt --mirror --split /home=64MB --out $@

# Only root can make the files of other users.
build/images/debian-12.raw: $(IMAGE_FILES) | bin/lpmos
	@mkdir -p $(@D)
	@.ci/as-root $(@D) bin/lpmos image build debian-12 --out $@

build/images/%.raw: $(IMAGE_FILES) | bin/lpmos
	@mkdir -p $(@D)
	bin/lpmos image build $* --out $@

bench: ## benchmark individual components, and dashboard updates from 1,000 machines through one and two nodes
	@$(PREPARED) $(GO) test -run '^$$' -bench . -benchtime 2s ./...

bench-raft: ## compare a three-node cluster with three-node etcd on the same disk: updates per second, latency, CPU time
	@$(IN_SYSTEM) $(GO) run -C appliance/bench/raft .

bench-wan: build ## benchmark a cluster over a WAN: idle traffic, failover, 10 MB at 1 Mbit/s, an image at 170 ms with packet loss (40 minutes); OLD=BINARY compares with an earlier release; ARGS=-h lists options
	$(GO) build -o build/bench-wan ./appliance/bench/wan
	@$(IN_SYSTEM) build/bench-wan -old "$(OLD)" $(ARGS)

bench-netboot: build ## compare TFTP, DHCP, HTTP and boot performance with other servers (15 minutes); PARTS=dhcp,http selects parts
	$(GO) build -o build/bench-netboot ./netboot/bench
	@$(IN_SYSTEM) build/bench-netboot -parts "$(PARTS)"

bench-rack: ## compare image delivery to 1, 8 and 32 machines over rate-limited links with nginx, udpcast and BitTorrent (30 minutes); ARGS=-parts=relay measures a relayed install over a WAN; ARGS=-h lists options
	@$(PREPARED) make -s image-debian
	$(GO) build -o build/bench-rack ./appliance/bench/rack
	@$(IN_SYSTEM) build/bench-rack $(ARGS)

bench-install: ## compare an install in QEMU with dd and the Debian installer, and measure approval-to-login time; PARTS=lpmos,mirror,dd,installer,login,ssh,kexec selects parts; options: LINK=100mbit, SELF_TEST=120, FIRMWARE=bios,uefi
	@$(PREPARED) env LPMOS_LINK=$(LINK) LPMOS_SELF_TEST=$(SELF_TEST) LPMOS_FIRMWARE=$(FIRMWARE) \
	  $(GO) test -timeout 3h -tags system -v -run '^$$' -benchtime 1x -bench "./$$(tr , '|' <<<'($(PARTS))')" ./appliance/e2e/journey

bench-scale: build ## benchmark a node with 10,000 machines and 100,000 finished tasks: startup, memory, lists, an idle browser tab, large imports, 1,000 viewers; OLD=BINARY compares with an earlier release
	$(GO) test -run '^$$' -benchtime 1x -bench '^BenchmarkViewers' ./ui
	$(GO) test -timeout 1h -tags system -v -run '^$$' -benchtime 1x -bench 'Scale|Lists' ./appliance/bench/scale -old "$(abspath $(OLD))" $(ARGS)

bench-images: ## measure the CPU time to import and to prepare Debian 12 (10 minutes); OLD=BINARY is the 0.5.0 release to compare with
	@$(PREPARED) $(GO) test -timeout 1h -tags system -v -run '^$$' -benchtime 1x -bench Images ./appliance/bench/scale -old "$(abspath $(OLD))" $(ARGS)

bench-capture: ## compare lpmos image capture with tar over SSH, prepare and import, and measure it with ten times the files (10 minutes)
	@$(PREPARED) $(GO) test -timeout 1h -tags system -v -run '^$$' -benchtime 1x -bench Capture ./appliance/e2e/journey

reproducible: build/tools/.ready ## build twice in different directories without a cache and verify that the results are identical
	@tmp=$$(mktemp -d); trap 'chmod -R u+w "$$tmp"; rm -rf "$$tmp"' EXIT; \
	for place in "$$tmp/one" "$$tmp/another/place"; do \
	  mkdir -p "$$place"; git ls-files -co --exclude-standard -z | xargs -0 cp --parents -t "$$place"; \
	  GOCACHE="$$tmp/cache-$$(basename "$$place")" $(MAKE) --no-print-directory -C "$$place" packages VERSION=$(VERSION) AGENT_VERSION=$(AGENT_VERSION) SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH); \
	done; \
	for dir in $(ASSETS) build/packages; do diff -rq "$$tmp/one/$$dir" "$$tmp/another/place/$$dir"; done; \
	mkdir -p build; rm -rf build/reproducible; mv "$$tmp/one/build/packages" build/reproducible

sbom: build ## write a CycloneDX SBOM for bin/lpmos to build/sbom.json
	@mkdir -p build
	bin/lpmos sbom > build/sbom.json

vuln: build ## scan the source and linked dependencies for known vulnerabilities (contacts vuln.go.dev)
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 ./...
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 -C cmd/terraform-provider-lpmos ./...
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 -mode=binary bin/lpmos
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 -mode=binary bin/lpmos-agent

supply: ## run supply chain checks: module checksums, reachable vulnerabilities, reproducible builds
	$(GO) mod verify
	$(MAKE) --no-print-directory vuln
	$(MAKE) --no-print-directory reproducible

fuzz-long: ## run each fuzz target $(EXECS) times at low priority with one worker (several hours); resumes if interrupted
	@GO="$(GO)" .ci/fuzz-long $(EXECS)

# What the JavaScript tests and linters need: npm packages, and the API types that ui/static/types.d.ts exports.
ui/e2e/node_modules/.installed: ui/e2e/node_modules/.packages build/clients/dashboard.ts
	@touch $@

ui/e2e/node_modules/.packages: ui/e2e/package.json
	npm --prefix ui/e2e install --no-audit --no-fund --no-package-lock
	@touch $@

build/clients/lpmos.ts: ui/api/openapi.json ui/e2e/node_modules/.packages
	ui/e2e/node_modules/.bin/openapi-typescript $< --default-non-nullable=false --root-types --root-types-no-schema-prefix --root-types-keep-casing -o $@

# The document allows null for every Go slice, but handlers send an empty list or omit the field.
build/clients/dashboard.ts: build/clients/lpmos.ts
	sed 's/\[\] | null/[]/g' $< >$@

build/tools/mkroot: $(wildcard images/debian/*.* images/debian/mkroot/*) | build/tools/.ready
	$(PORTABLE_GO) native build -o $@ ./images/debian/mkroot

build/tools/.ready: build-deps go.mod
	@./build-deps build
	@mkdir -p $(@D) && touch $@

clean: ## remove build output
	[ ! -d build/root ] || .ci/as-root build rm -rf --one-file-system build/root build/tier build/first-boot
	rm -rf bin build ui/e2e/node_modules $(ASSETS)/vmlinuz* $(ASSETS)/initrd* $(ASSETS)/*.kpxe $(ASSETS)/*.efi $(ASSETS)/*.modules.gz $(ASSETS)/SOURCES.json
