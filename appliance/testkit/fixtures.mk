# The images, packages and tools that only tests need. Tests ask for them with testkit.Made.
# The top-level Makefile includes this file, so paths start at the repository's root.

# Debian has no OpenTofu, and one system test needs it. Without it, only that test fails.
build/tools/tofu:
	@mkdir -p $(@D)
	@if command -v tofu >/dev/null; then cp -L "$$(command -v tofu)" $@; \
	elif command -v micromamba >/dev/null; then micromamba create -qy -p $(CURDIR)/$@.env -c conda-forge opentofu && cp $@.env/bin/tofu $@; fi

# The renderers' tests also run Debian 13's cloud-init. It is pure Python, so it works with Debian 12's libraries.
build/cloud-init-13: | build/tools/mkroot
	rm -rf $@.new
	build/tools/mkroot trixie $@.new --variant=extract --include=cloud-init
	mkdir $@.new/only && mv $@.new/usr/lib/python3/dist-packages/cloudinit $@.new/only
	mv $@.new/only $@ && rm -rf $@.new

# Containers that boot a Debian release with its own systemd and cloud-init. Their setuid programs get no updates.
# The targets are named, or make would prefer the rule for build/images/%.raw to the next one while they are missing.
build/first-boot/bookworm build/first-boot/trixie: build/first-boot/%: | build/tools/mkroot
	install -d -m 700 $(@D)
	rm -rf $@.new
	build/tools/mkroot $* $@.new --format=directory --variant=apt --dpkgopt=force-unsafe-io \
	  --include=systemd-sysv,dbus,cloud-init,iproute2,openssh-server,sudo
	mv $@.new $@

# RELEASE/PACKAGE+PACKAGE.raw is such a container on a disk, to which image prepare has added a network backend.
build/images/backends/%.raw: $(PREPARE_FILES) | bin/lpmos build/first-boot/bookworm build/first-boot/trixie
	mkdir -p $(@D) && rm -f $@ $@.base
	truncate -s 1G $@.base && sgdisk -n 1:2048:+1000M $@.base
	mke2fs -qF -t ext4 -E offset=1048576,nodiscard -d build/first-boot/$(*D) $@.base 1000M
	bin/lpmos image prepare $@.base --package $$(echo $(*F) | tr + ,) --out $@
	rm $@.base

build/test-packages/root.tar: appliance/host/packaging/testdata/mkroot | build/tools/mkroot
	$< $(@D)

# Two versions, for an upgrade.
build/test-packages/last/SHA256SUMS: TEST_VERSION := v0.0.1
build/test-packages/next/SHA256SUMS: TEST_VERSION := v0.0.2
build/test-packages/%/SHA256SUMS: bin/lpmos $(wildcard appliance/host/packaging/* appliance/host/packaging/packtool/*)
	$(PACK) $(@D) $(TEST_VERSION) linux/$$($(GO) env GOHOSTARCH)

build/images/debian-12-lvm.raw: appliance/e2e/journey/testdata/make-lvm-image build/images/debian-12.raw
	$^ $@

build/images/cloud.raw build/images/dracut.raw build/images/trixie.raw build/images/arm64.raw build/images/nm.raw: build/images/%.raw: appliance/e2e/journey/testdata/make-cloud-image | build/tools/mkroot
	@mkdir -p $(@D)
	$< $* $@

build/images/golden/done: appliance/e2e/journey/testdata/make-golden-machine | build/tools/mkroot
	$< $(@D)

build/images/fai/root.squashfs: appliance/e2e/journey/testdata/make-fai-root | build/tools/mkroot
	$< $(@D)

# A small mirror and a DVD for Debian's installer. The scripts run in a chroot, which keeps the udebs that they built.
INSTALLER_SCRIPTS := appliance/e2e/journey/testdata/debian-installer
INSTALLER_ROOT    := build/debian-installer/builder
IN_INSTALLER_ROOT := unshare --pid --fork --kill-child --root=$(INSTALLER_ROOT) --mount-proc

$(INSTALLER_ROOT): | build/tools/mkroot
	install -d -m 700 $(@D)
	rm -rf $@.new
	build/tools/mkroot bookworm $@.new --format=directory --variant=apt --dpkgopt=force-unsafe-io \
	  --aptopt='APT::Install-Recommends "false"' --include=apt-utils,dpkg-dev,gpg,gpg-agent,xorriso,cpio,kmod
	mv $@.new $@

build/debian-installer/udebs.done: $(INSTALLER_SCRIPTS)/make-udebs | $(INSTALLER_ROOT)
	cp $< $(INSTALLER_ROOT) && $(IN_INSTALLER_ROOT) /make-udebs
	touch $@

build/debian-installer/media: $(INSTALLER_SCRIPTS)/make-media build/debian-installer/udebs.done
	cp $< $(INSTALLER_ROOT) && $(IN_INSTALLER_ROOT) /make-media
	rm -rf $@ && mv $(INSTALLER_ROOT)/media/out $@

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
