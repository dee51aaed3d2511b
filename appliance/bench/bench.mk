# The benchmarks. The top-level Makefile includes this file, so paths start at the repository's root.

.PHONY: bench bench-raft bench-wan bench-scale bench-images bench-capture bench-netboot bench-install bench-rack

##@ Measure performance

## measure single components, and dashboard updates from 1,000 machines
bench:
	@$(PREPARED) $(GO) test -run '^$$' -bench . -benchtime 2s ./...

## compare three nodes with three etcd nodes: updates per second, latency, CPU time
bench-raft:
	@$(IN_SYSTEM) $(GO) run -C appliance/bench/raft .

## measure idle traffic, failover and image copies over a WAN (40 minutes)
## OLD=BINARY compares with an earlier release; ARGS=-h lists options
bench-wan: build
	$(GO) build -o build/bench-wan ./appliance/bench/wan
	@$(IN_SYSTEM) build/bench-wan -old "$(OLD)" $(ARGS)

## compare TFTP, DHCP, HTTP and boot times with other servers (15 minutes)
## PARTS=dhcp,http selects parts
bench-netboot: build
	$(GO) build -o build/bench-netboot ./netboot/bench
	@$(IN_SYSTEM) build/bench-netboot -parts "$(PARTS)"

## compare image delivery to a rack with nginx, udpcast and BitTorrent (30 minutes)
## ARGS=-parts=relay measures a relayed install over a WAN; ARGS=-h lists options
bench-rack:
	@$(PREPARED) make -s image-debian
	$(GO) build -o build/bench-rack ./appliance/bench/rack
	@$(IN_SYSTEM) build/bench-rack $(ARGS)

## compare an install in QEMU with dd and the Debian installer, up to the login
## PARTS=lpmos,mirror,dd,installer,login,ssh,kexec selects parts
## options: LINK=100mbit, SELF_TEST=120, FIRMWARE=bios,uefi
bench-install:
	@$(PREPARED) env LPMOS_LINK=$(LINK) LPMOS_SELF_TEST=$(SELF_TEST) LPMOS_FIRMWARE=$(FIRMWARE) \
	  $(GO) test -timeout 3h -tags system -v -run '^$$' -benchtime 1x -bench "./$$(tr , '|' <<<'($(PARTS))')" ./appliance/e2e/journey

## measure a node with 10,000 machines, 100,000 finished tasks and 1,000 viewers,
## and every read during a rollout (as root)
## OLD=BINARY compares with an earlier release
## ARGS='-bench Rollout -requests machines' runs a part
bench-scale: build
	$(GO) test -run '^$$' -benchtime 1x -bench '^BenchmarkViewers' ./ui
	$(GO) test -timeout 1h -tags system -v -run '^$$' -benchtime 1x -bench 'Scale|Lists|Rollout' ./appliance/bench/scale -old "$(abspath $(OLD))" $(ARGS)

## measure the CPU time to import and to prepare Debian 12 (10 minutes)
## OLD=BINARY is the 0.5.0 release to compare with
bench-images:
	@$(PREPARED) $(GO) test -timeout 1h -tags system -v -run '^$$' -benchtime 1x -bench Images ./appliance/bench/scale -old "$(abspath $(OLD))" $(ARGS)

## compare lpmos image capture with tar over SSH, prepare and import (10 minutes)
bench-capture:
	@$(PREPARED) $(GO) test -timeout 1h -tags system -v -run '^$$' -benchtime 1x -bench Capture ./appliance/e2e/journey
