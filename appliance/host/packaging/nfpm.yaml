# The .deb and the .rpm. Paths are relative to the directory that ./pack fills.
name: lpmos
version: ${PACKAGE_VERSION}
version_schema: none
release: "1"
arch: ${PACKAGE_ARCH}
section: admin
maintainer: LPMOS maintainers <maintainers@lpmos.invalid>
homepage: https://github.com/lpmos/lpmos
license: Apache-2.0
description: |-
  Installs operating systems on bare-metal machines
  LPMOS boots machines over the network, inventories their hardware and, after
  approval, writes an OS image to disk. DHCP, TFTP and a dashboard are built in.
recommends: [ca-certificates]
contents:
  - {src: tree/bin/lpmos, dst: /usr/bin/lpmos}
  - {src: lpmos.service, dst: /usr/lib/systemd/system/lpmos.service}
  - {src: tree/share/lpmos, dst: /usr/share/lpmos, type: tree}
  - {src: tree/share/doc/lpmos, dst: /usr/share/doc/lpmos, type: tree}
  - {src: tree/share/man/man1/*, dst: /usr/share/man/man1/}
  - {src: tree/share/bash-completion/completions/lpmos, dst: /usr/share/bash-completion/completions/lpmos}
  - {src: tree/share/fish/vendor_completions.d/lpmos.fish, dst: /usr/share/fish/vendor_completions.d/lpmos.fish}
  - {src: tree/share/zsh/site-functions/_lpmos, dst: /usr/share/zsh/vendor-completions/_lpmos, packager: deb}
  - {src: tree/share/zsh/site-functions/_lpmos, dst: /usr/share/zsh/site-functions/_lpmos, packager: rpm}
scripts:
  postinstall: postinst
  preremove: prerm
  postremove: postrm
overrides:
  deb: {depends: [passwd]}
  rpm: {depends: [/bin/sh, /usr/sbin/useradd, coreutils, grep]}
# Most of the binary is the boot image, which is compressed already.
deb: {compression: gzip}
rpm: {compression: "gzip:1", buildhost: lpmos}
