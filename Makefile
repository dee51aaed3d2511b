# LPMOS. `make help` lists what can be asked for.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DELETE_ON_ERROR:

GO       ?= go
# Where build-deps puts a Go when the one on the PATH is too old.
export PATH := $(CURDIR)/build/go/bin:$(PATH)
VERSION  := $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS  := -s -w -X main.version=$(VERSION)
# The same source gives the same bytes, wherever it is built.
BUILD    := build -buildvcs=false
# For every command, so that builds, linters and tests share compiled packages.
export GOFLAGS += -trimpath
export CGO_ENABLED ?= 0
ASSETS   := images/bootimage/assets
ARCHES   ?= amd64 arm64
# Every file in a package has the time of the commit.
SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null || echo 1)
PACK      = GO="$(GO)" SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) appliance/host/packaging/pack
FUZZTIME ?= 60s
EXECS    ?= 10000000
KILLS    ?= 20
SEEDS    ?= 200
LAB_DIR  ?= build/rack
LAB_CPU  ?= x86-64-v2
LISTEN   ?= 127.0.0.1:8080
MACHINES ?= 1000
BMC_JUDGES := ipmitool openipmi redfishtool python3-sushy

# $(call sources,PACKAGE) are the files a program is made of: the Go files of its packages in this
# module, for every architecture, and what they embed. Tests and the boot image are not among them.
LIST     := {{with .Module}}{{if .Main}}{{range $$.GoFiles}}{{$$.Dir}}/{{.}} {{end}}{{range $$.IgnoredGoFiles}}{{$$.Dir}}/{{.}} {{end}}{{range $$.EmbedFiles}}{{$$.Dir}}/{{.}} {{end}}{{end}}{{end}}
sources   = $(filter-out %_test.go $(ASSETS)/%,$(patsubst $(CURDIR)/%,%,$(shell cd $(CURDIR) && PATH="$(PATH)" $(GO) list -e -deps -f '$(LIST)' $(1) 2>/dev/null)))

# Listing takes a second, so it is left out where nothing is built.
ifneq ($(filter-out help check lint build-tools deps clean,$(or $(MAKECMDGOALS),help)),)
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

.PHONY: help run demo sim check test test-all test-long test-install test-unit test-journey test-first-boot test-ui test-firefox look test-ignition test-erase test-mirror test-fast-boot test-readings test-renderers test-firmware build agent boot-image images image-debian bench bench-raft bench-scale bench-netboot bench-install bench-rack lint fuzz fuzz-long reproducible sbom vuln supply kill-test test-operators chaos clients bmc-table packages release test-packages build-tools deps clean

help: ## this list
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | sort | column -t -s "$$(printf '\t')"

run: deps build image-debian ## start a node and a virtual rack of two machines, one BIOS and one UEFI
	exec bin/lpmos lab up --dir $(LAB_DIR) --machines 2 --firmware bios,uefi --cpu $(LAB_CPU) --listen $(LISTEN) --image debian-12=build/images/debian-12.raw

demo: deps build image-debian ## the same, unattended: power both on through their BMCs, install Debian 12, then reinstall them while they run
	bin/lpmos lab up --dir $(LAB_DIR) --machines 2 --firmware bios,uefi --cpu $(LAB_CPU) --listen $(LISTEN) --image debian-12=build/images/debian-12.raw --demo

sim: build ## $(MACHINES) simulated machines power on at once against one node, and against three of which one is killed half-way
	bin/lpmos lab sim --dir build/sim --machines $(MACHINES)
	bin/lpmos lab sim --dir build/sim --machines $(MACHINES) --nodes 3 --kill-node 50%

check: ## in two minutes: format, vet, staticcheck, golangci-lint and short tests of what has changed and who imports it; SINCE=REF compares with another commit
	@GO="$(GO)" SINCE="$(SINCE)" .ci/check

test: deps lint test-unit test-ui test-install ## what every change has to pass: rules, packets, a real browser, installs in QEMU
	@skipped=$$(cat build/test-results/{unit,race,install}.json | grep -c '"Action":"skip".*"Test":' || true); \
	echo "all tests passed; $$skipped skipped for want of root or a tool"; \
	[ -z "$(NO_SKIPS)" ] || [ "$$skipped" = 0 ]

test-all: test test-firefox test-long test-journey test-first-boot test-ignition test-erase test-mirror test-fast-boot test-readings test-renderers test-firmware test-packages test-operators chaos bench ## everything, before a release; hours

# These mostly crunch bytes, which the race detector makes ten times slower; test-long runs them with it.
NO_RACE := /(appliance/(bench/rack|e2e/operators)|agent/(disk|erase|inflate|install|inventory)|images|images/.*|ui/certificate|consensus/(fleet|chaos))$$
# But these tests of package images are about goroutines.
IMAGES_RACE := $$(grep -ohP '^func \KTest\w+' images/{replica,scheduler}*_test.go | paste -sd'|')

# Most tests wait, so more of them run at once than there are processors.
test-unit: deps build
	.ci/go-test unit -p 3 -parallel 4 $$($(GO) list ./... | grep -E '$(NO_RACE)')
	CGO_ENABLED=1 .ci/go-test race -race -p 3 -parallel 4 -timeout 20m $$($(GO) list ./... | grep -vE '$(NO_RACE)')
	CGO_ENABLED=1 .ci/go-test images-race -race -parallel 4 -run "^($(IMAGES_RACE))$$" ./images

test-long: deps build ## unit tests of load, huge inputs, and other people's clients and servers; the race detector for the rest
	@./build-deps $(BMC_JUDGES) libreoffice-calc
	.ci/go-test long -tags long -timeout 60m ./...
	CGO_ENABLED=1 .ci/go-test long-race -race -timeout 60m $$($(GO) list ./... | grep -E '$(NO_RACE)')

test-ui: deps build ui/e2e/node_modules/.installed
	node --test ui/static/test/
	npm --prefix ui/e2e test

test-firefox: deps build ui/e2e/node_modules/.installed ## the dashboard's main journeys in Debian's Firefox
	@./build-deps firefox-esr
	LPMOS_BROWSER=firefox $(GO) test -tags browser -count=1 -timeout 30m -run 'InChromium$$/^(overview|machine_page|pages|settings|columns|erase|batch)$$' ./ui
	cd ui/e2e && LPMOS_BROWSER=firefox node --test signin.test.mjs

look: deps ui/e2e/node_modules/.installed ## pictures of every view at three widths in both themes, in build/look, each judged by axe; VIEWS=a,b for some
	$(GO) test -tags browser -count=1 -timeout 30m -v ./ui -run 'DashboardInChromium$$' -script 'look.mjs $(CURDIR)/build/look $(VIEWS)'

test-install: deps build images ui/e2e/node_modules/.installed
	.ci/go-test install -count=1 -timeout 30m -tags journey -run 'TestFromPowerOnToInstalledSystem|TestAFastBoot|TestInTheBrowser|TestARack|TestBMCFaults|TestTheRunbook|TestThePrintedCommand' ./appliance/e2e/journey

test-journey: deps build images ui/e2e/node_modules/.installed ## all installs in QEMU: killed nodes, awkward networks, HTTPS, profiles, wrong clocks
	@./build-deps ipmitool openipmi
	.ci/go-test images -count=1 -timeout 40m -tags journey -run TestImagesBoot ./images/osimage
	.ci/go-test journey -count=1 -timeout 90m -parallel 4 -tags journey -skip '^TestFirstBoot|^TestErasing' ./appliance/e2e/journey

test-first-boot: deps build images build/images/debian-12-lvm.raw ## log in to a real Debian: own users in the user data, an old install on another disk, a root on LVM; needs root
	.ci/go-test first-boot -count=1 -timeout 40m -tags journey -run ^TestFirstBoot ./appliance/e2e/journey

test-ignition: deps build images ## the agent writes Ignition files into ext4 and btrfs, and Debian's ignition carries one out in QEMU; needs root
	@./build-deps ignition
	.ci/go-test ignition-mount -count=1 -tags ignition -run TestIgnition ./agent/install
	.ci/go-test ignition -count=1 -timeout 30m -tags journey,ignition -run 'TestIgnition|TestTalos' ./appliance/e2e/journey

test-readings: deps build ## in one guest, smartctl and nvme-cli judge the agent's readings, lldpd plays the switch, and a check runs; needs root
	@./build-deps lldpd nvme-cli smartmontools
	.ci/go-test readings -count=1 -timeout 20m -tags journey,readings -run ^TestReadings ./appliance/e2e/journey

test-erase: deps build ## NVMe, SATA and SCSI disks are erased in QEMU, also across a killed node and a power cut
	.ci/go-test erase -count=1 -timeout 30m -tags journey -run ^TestErasing ./appliance/e2e/journey

test-mirror: deps build image-debian build/images/cloud-ready.raw build/images/dracut-ready.raw ui/e2e/node_modules/.installed ## mirrors boot in QEMU with either disk pulled, after updates and with a replacement; data disks outlive a reinstall; needs root
	@status=0; .ci/go-test mirror -count=1 -timeout 3h -parallel 4 -tags journey,mirror -run ^TestMirror ./appliance/e2e/journey || status=$$?; \
	echo "$$(grep -c 'BOOT PASSED' build/test-results/mirror.json) boots passed"; exit $$status

test-fast-boot: deps build images image-debian ## a real Debian starts by kexec and then through its firmware, on a mirror and with Secure Boot; a kexec hangs; needs root
	.ci/go-test fast-boot -count=1 -timeout 40m -parallel 3 -tags journey,fastboot -run ^TestFastBoot ./appliance/e2e/journey

# cloud-init is unpacked and not installed, or it would set up this host at its next boot.
test-renderers: ## Debian's cloud-init and netplan convert random network forms
	@./build-deps netplan.io $(addprefix python3-,yaml jinja2 jsonpatch jsonschema configobj requests netifaces oauthlib)
	test -d build/cloud-init || (mkdir -p build && cd build && apt-get download cloud-init && dpkg-deb -x cloud-init_*.deb cloud-init && rm cloud-init_*.deb)
	.ci/go-test renderers -count=1 -tags renderers -run TestRenderers ./consensus/fleet

test-firmware: deps build ## boot SeaBIOS, OVMF, AAVMF and U-Boot in every way against the netboot code alone
	LPMOS_TEST_QEMU=1 LPMOS_TEST_KERNEL=$(CURDIR)/$(ASSETS)/vmlinuz $(GO) test -count=1 -timeout 60m -tags long -v -run TestRealFirmware ./netboot

test-packages: deps build images build/test-packages/root.tar ## install, upgrade, remove and purge the packages in a fresh, booted Debian; go install; needs root
	@command -v systemd-nspawn >/dev/null || ./build-deps systemd-container
	$(PACK) build/test-packages/last v0.0.1 $$($(GO) env GOHOSTARCH)
	$(PACK) build/test-packages/next v0.0.2 $$($(GO) env GOHOSTARCH)
	.ci/go-test packages -count=1 -timeout 60m -tags journey,packages -run 'TestPackages|TestGoInstall' ./appliance/e2e/journey

build/test-packages/root.tar: appliance/host/packaging/testdata/mkroot | deps
	rm -rf $(@D)
	$< $(@D)

clients: deps ## run the DHCP, TFTP and HTTP clients of others against this server, and write netboot/CLIENTS.md
	LPMOS_CLIENT_TABLE=$(CURDIR)/netboot/CLIENTS.md $(GO) test -count=1 -tags long -v -run TestClientTable ./netboot/

bmc-table: ## try the BMC drivers and the simulated BMC with other people's programs, and write the table in docs/bmcs.md
	@./build-deps $(BMC_JUDGES)
	LPMOS_BMC_TABLE=$(CURDIR)/docs/bmcs.md $(GO) test -count=1 -tags long -v -run TestJudges ./appliance/power/bmc/

kill-test: deps build images ## kill -9 the node that serves an install, $(KILLS) times: one alone, and one of three; and any machine or node of a swarm
	LPMOS_KILLS=$(KILLS) $(GO) test -count=1 -timeout 60m -tags long -run TestASwarmSurvivesAnyKill ./appliance/bench/rack -v
	LPMOS_KILLS=$(KILLS) $(GO) test -count=1 -timeout 240m -tags journey -run 'TestNodeKilled|TestServingNodeKilled' ./appliance/e2e/journey -v

test-operators: ## random operators play 10,000 sequences: nothing is erased or shut down unseen, and nothing stays off unnamed
	LPMOS_SEQUENCES=10000 $(GO) test -count=1 -timeout 60m -v ./appliance/e2e/operators

chaos: ## the long runs of consensus/chaos: $(SEEDS) seeds of faults, 1,000 kills, 200 fail-overs, 1,000 flipped bits; hours
	LPMOS_SEEDS=$(SEEDS) LPMOS_SEED_SECONDS=30 LPMOS_KILLS=1000 LPMOS_FAILOVERS=200 LPMOS_CALM_SECONDS=600 LPMOS_FLIPS=1000 LPMOS_FAULTS=200 LPMOS_FULLS=100 \
	  $(GO) test -count=1 -timeout 8h -tags long -v ./consensus/chaos

build: bin/lpmos ## the node's binary, bin/lpmos, with the boot image in it

packages: boot-image ## .deb, .rpm and tarball for amd64 and arm64, with an SBOM and sums, in build/packages
	$(PACK) build/packages $(VERSION) $(ARCHES)

release: ## the packages of the tagged commit, built twice and compared, in build/release
	@test -z "$$(git status --porcelain)" || { echo "error: there are uncommitted changes; commit or remove them" >&2; exit 1; }
	@git tag --points-at HEAD 'v[0-9]*.[0-9]*.[0-9]*' | grep -qxF '$(VERSION)' || { echo "error: this commit has no version; tag it: git tag -a v1.2.3" >&2; exit 1; }
	$(MAKE) --no-print-directory reproducible
	rm -rf build/release && mv build/reproducible build/release
	cd build/release && sha256sum -c SHA256SUMS

agent: bin/lpmos-agent bin/lpmos-agent-arm64 ## the agent's binaries, bin/lpmos-agent and bin/lpmos-agent-arm64

build/agent/lpmos-agent-arm64: export GOARCH := arm64
build/agent/lpmos-agent build/agent/lpmos-agent-arm64: $(AGENT_FILES) go.mod | build-tools
	$(GO) $(BUILD) -tags nethttpomithttp2 -ldflags "-s -w -X main.version=$(AGENT_VERSION)" -o $@ ./cmd/lpmos-agent
	@size=$$(stat -c %s $@); echo "$@: $$size bytes"; test $$size -le 9500000 || { echo "the agent is larger than 9500000 bytes" >&2; exit 1; }

# An agent that came out with the same bytes leaves the old one in place, and so the boot image.
bin/lpmos-agent bin/lpmos-agent-arm64: bin/%: build/agent/%
	@cmp -s $< $@ || install -D $< $@

boot-image: $(ASSETS)/SOURCES.json ## the agent's kernel and initramfs, and the loaders, from Debian packages; for amd64 and arm64

$(ASSETS)/SOURCES.json: bin/lpmos-agent bin/lpmos-agent-arm64 $(BOOT_FILES)
	$(GO) run ./images/bootimage/mkboot -agent bin/lpmos-agent -agent-arm64 bin/lpmos-agent-arm64 -out $(ASSETS)

bin/lpmos: $(ASSETS)/SOURCES.json $(NODE_FILES) go.mod go.sum
	$(GO) $(BUILD) -ldflags "$(LDFLAGS)" -o $@ ./cmd/lpmos

images: build/images/tiny.raw ## the tiny bootable image that tests install

image-debian: build/images/debian-12.raw ## a small, real Debian 12 with cloud-init

build/images/debian-12-lvm.raw: appliance/e2e/journey/testdata/make-lvm-image build/images/debian-12.raw
	$^ $@

build/images/cloud.raw build/images/dracut.raw: build/images/%.raw: appliance/e2e/journey/testdata/make-cloud-image | deps
	@mkdir -p $(@D)
	$< $* $@

build/images/cloud-ready.raw build/images/dracut-ready.raw: %-ready.raw: %.raw $(PREPARE_FILES) | bin/lpmos
	rm -f $@
	bin/lpmos image prepare $< --mirror --out $@

build/images/%.raw: $(IMAGE_FILES) | bin/lpmos
	@mkdir -p $(@D)
	bin/lpmos image build $* --out $@

bench: build ui/e2e/node_modules/.installed ## figures of the parts, and of a browser that 1,000 machines reach through one node and through two
	$(GO) test -run '^$$' -bench . -benchtime 2s ./...

bench-raft: deps ## three nodes beside three etcd on the same disk: updates a second, latency, processor time
	@./build-deps etcd-server
	cd appliance/bench/raft && $(GO) run .

bench-netboot: deps build ## TFTP, DHCP, HTTP and boots beside the servers that others use, in one run; PARTS=dhcp,http for some of it; needs root, a quarter of an hour
	$(GO) build -o build/bench-netboot ./netboot/bench
	GO="$(GO)" build/bench-netboot -parts "$(PARTS)"

bench-rack: deps build image-debian ## one machine and racks of 8 and 32 behind capped links, beside nginx, udpcast and BitTorrent; ARGS=-h lists the options; needs root, half an hour
	@./build-deps nginx udpcast mktorrent python3-libtorrent
	$(GO) build -o build/bench-rack ./appliance/bench/rack
	build/bench-rack $(ARGS)

bench-install: deps build image-debian ## one machine in QEMU, beside dd and Debian's installer, and from approval to login; PARTS=lpmos,mirror,dd,installer,login for some of it; LINK=100mbit, SELF_TEST=120, FIRMWARE=bios,uefi; needs root
	for test in TestInstallBesideOthers TestLoginBesideTheLimit; do \
	  LPMOS_LINK=$(LINK) LPMOS_SELF_TEST=$(SELF_TEST) LPMOS_FIRMWARE=$(FIRMWARE) $(GO) test -count=1 -timeout 3h -tags journey,bench -v \
	    -run "$$test/$$(tr , '|' <<<'($(PARTS))')" ./appliance/e2e/journey | sed -uE '/^( *--- )?PASS|^ok|no tests to run/d'; \
	done

bench-scale: build ## a node that knows 10,000 machines and 100,000 past tasks: restart, memory, backup, restore, lists
	$(GO) test -count=1 -timeout 30m -tags scale -run TestScale -v ./appliance/bench/scale $(ARGS)

lint: deps ui/e2e/node_modules/.installed ## gofmt, vet and staticcheck; golangci-lint on new Go; ESLint and tsc on new JavaScript; generated API clients; alert rules
	@unformatted=$$(find . \( -path ./build -o -name node_modules \) -prune -o -name '*.go' -exec gofmt -l {} +); \
	[ -z "$$unformatted" ] || { echo "$$unformatted"; echo "run gofmt -w on these" >&2; exit 1; }
	$(GO) vet -tags journey,scale,long,browser,packages,bench,ignition,renderers,readings,mirror,fastboot ./...
	$(GO) run honnef.co/go/tools/cmd/staticcheck@v0.8.2 -tags journey,scale,long,browser,packages,bench,ignition,renderers,readings,mirror,fastboot ./...
	cd appliance/bench/raft && $(GO) vet .
	GO="$(GO)" .ci/lint-new
	npm --prefix ui/e2e run lint
	GO="$(GO)" .ci/clients
	.ci/monitoring

reproducible: build-tools ## build everything twice, in two places and without a cache, and compare every byte
	@tmp=$$(mktemp -d); trap 'chmod -R u+w "$$tmp"; rm -rf "$$tmp"' EXIT; \
	for place in "$$tmp/one" "$$tmp/another/place"; do \
	  mkdir -p "$$place"; git ls-files -co --exclude-standard -z | xargs -0 cp --parents -t "$$place"; \
	  GOCACHE="$$tmp/cache-$$(basename "$$place")" $(MAKE) --no-print-directory -C "$$place" packages VERSION=$(VERSION) AGENT_VERSION=$(AGENT_VERSION) SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH); \
	done; \
	for dir in $(ASSETS) build/packages; do diff -rq "$$tmp/one/$$dir" "$$tmp/another/place/$$dir"; done; \
	mkdir -p build; rm -rf build/reproducible; mv "$$tmp/one/build/packages" build/reproducible

sbom: build ## what the node's binary is made of (CycloneDX), in build/sbom.json
	@mkdir -p build
	bin/lpmos sbom > build/sbom.json

vuln: build ## known vulnerabilities in the source and in what is linked in; asks vuln.go.dev
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 ./...
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 -mode=binary bin/lpmos
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.9.0 -mode=binary bin/lpmos-agent

supply: ## modules as they were published, no known vulnerability that is called, the same bytes twice
	$(GO) mod verify
	$(MAKE) --no-print-directory vuln
	$(MAKE) --no-print-directory reproducible

fuzz: ## every fuzz target for $(FUZZTIME) each
	@for pkg in $$($(GO) list ./...); do \
	  for f in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
	    echo "== $$pkg $$f"; $(GO) test -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1s $$pkg; \
	  done; done

fuzz-long: ## every fuzz target until it was executed $(EXECS) times, niced and with one worker; hours, and it can be ended and begun again
	@GO="$(GO)" .ci/fuzz-long $(EXECS)

ui/e2e/node_modules/.installed: ui/e2e/package.json
	npm --prefix ui/e2e install --no-audit --no-fund --no-package-lock
	@touch $@

# Building needs far less than testing: these and Go.
build-tools:
	@ONLY="ca-certificates git kmod" ./build-deps

deps: build-tools ## install the Debian packages that building and testing need
	@./build-deps

clean: ## remove what was built
	rm -rf bin build ui/e2e/node_modules $(ASSETS)/vmlinuz* $(ASSETS)/initrd* $(ASSETS)/*.kpxe $(ASSETS)/*.efi $(ASSETS)/*.modules.gz $(ASSETS)/SOURCES.json
