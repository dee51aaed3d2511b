# OS images that lpmos image import and lpmos install can download by name. docs/formats.md#catalog-recipes explains each key.
#
# Each recipe has the URL of an upstream build list (index) and a regular expression that matches build numbers (build).
# The highest build number is used. In other values, {version} and {codename} come from the release,
# {arch} is the upstream architecture name, and {build} is the build that was found.
recipes:
  - name: debian-{version}
    title: Debian {version}
    os: debian
    variant: generic
    note: For devices that require firmware files, run lpmos image prepare --for-metal.
    metal: ['linux-image-{arch}', firmware-bnx2, firmware-bnx2x, firmware-qlogic, firmware-realtek, firmware-misc-nonfree]
    metal_amd64: [intel-microcode, amd64-microcode]
    releases:
      - {version: 13, codename: trixie, metal: [firmware-intel-misc]}
      - {version: 12, codename: bookworm}
    arch: {amd64: amd64, arm64: arm64}
    index: https://cloud.debian.org/images/cloud/{codename}/latest/debian-{version}-generic-{arch}.json
    build: '"cloud\.debian\.org/version"\s*:\s*"(\d{8}-\d+)"'
    image: https://cloud.debian.org/images/cloud/{codename}/{build}/debian-{version}-generic-{arch}-{build}.qcow2
    sums: SHA512SUMS

  - name: ubuntu-{version}
    title: Ubuntu {version}
    os: ubuntu
    variant: server-cloudimg
    note: Newer NICs and RAID controllers need lpmos image prepare --for-metal.
    metal: [linux-image-generic, linux-firmware]
    metal_amd64: [intel-microcode, amd64-microcode]
    releases:
      - {version: 26.04, codename: resolute}
      - {version: 24.04, codename: noble}
      - {version: 22.04, codename: jammy}
    arch: {amd64: amd64, arm64: arm64}
    index: https://cloud-images.ubuntu.com/releases/streams/v1/com.ubuntu.cloud:released:download.json
    build: '/release-([\d.]+)/ubuntu-{version}-server-cloudimg-{arch}\.img"'
    image: https://cloud-images.ubuntu.com/releases/{codename}/release-{build}/ubuntu-{version}-server-cloudimg-{arch}.img
    sums: SHA256SUMS
    signature: SHA256SUMS.gpg
    keys: https://keyserver.ubuntu.com/pks/lookup?op=get&search=0xD2EB44626FDDC30B513D5BB71A5D6C4C7DB87C81
    fingerprints: [D2EB44626FDDC30B513D5BB71A5D6C4C7DB87C81]

  - name: rocky-{version}
    title: Rocky Linux {version}
    os: rocky
    variant: GenericCloud-Base
    note: Uses the serial console and does not include linux-firmware. On amd64, version 10 requires an x86-64-v3 CPU.
    metal: [kernel, linux-firmware]
    metal_amd64: [microcode_ctl]
    releases:
      - {version: 10, metal_amd64: [amd-ucode-firmware], fingerprints: [FC226859C0860BF0DDB95B085B106C736FEDFC85]}
      - {version: 9, fingerprints: [21CB256AE16FC54C6E652949702D426D350D275D]}
    arch: {amd64: x86_64, arm64: aarch64}
    index: https://dl.rockylinux.org/pub/rocky/{version}/images/{arch}/
    build: 'Rocky-{version}-GenericCloud-Base-(\d[\d.]*-[\d.]+)\.{arch}\.qcow2'
    image: Rocky-{version}-GenericCloud-Base-{build}.{arch}.qcow2
    sums: CHECKSUM
    signature: CHECKSUM.asc
    keys: https://dl.rockylinux.org/pub/rocky/RPM-GPG-KEY-Rocky-{version}

  - name: alma-{version}
    title: AlmaLinux {version}
    os: almalinux
    variant: GenericCloud
    note: On amd64, version 10 requires an x86-64-v3 CPU. For older CPUs, use alma-10-v2.
    metal: [kernel, linux-firmware]
    metal_amd64: [microcode_ctl]
    releases:
      - {version: 10, metal_amd64: [amd-ucode-firmware], fingerprints: [EE6DB7B98F5BF5EDD9DA0DE5DEE5C11CC2A1E572]}
      - {version: 9, fingerprints: [BF18AC2876178908D6E71267D36CB86CB86B3716]}
    arch: {amd64: x86_64, arm64: aarch64}
    index: https://repo.almalinux.org/almalinux/{version}/cloud/{arch}/images/CHECKSUM
    build: 'AlmaLinux-{version}-GenericCloud-(\d[\d.]*-[\d.]+)\.{arch}\.qcow2'
    image: AlmaLinux-{version}-GenericCloud-{build}.{arch}.qcow2
    sums: CHECKSUM
    signature: CHECKSUM.asc
    keys: https://repo.almalinux.org/almalinux/RPM-GPG-KEY-AlmaLinux-{version}

  - name: alma-{version}-v2
    title: AlmaLinux {version} for x86-64-v2
    os: almalinux
    variant: GenericCloud
    note: For CPUs without AVX2, such as Xeon E5 v1 and v2.
    metal: [kernel, linux-firmware]
    metal_amd64: [microcode_ctl]
    releases:
      - {version: 10, metal_amd64: [amd-ucode-firmware], fingerprints: [EE6DB7B98F5BF5EDD9DA0DE5DEE5C11CC2A1E572]}
    arch: {amd64: x86_64_v2}
    index: https://repo.almalinux.org/almalinux/{version}/cloud/{arch}/images/CHECKSUM
    build: 'AlmaLinux-{version}-GenericCloud-(\d[\d.]*-[\d.]+)\.{arch}\.qcow2'
    image: AlmaLinux-{version}-GenericCloud-{build}.{arch}.qcow2
    sums: CHECKSUM
    signature: CHECKSUM.asc
    keys: https://repo.almalinux.org/almalinux/RPM-GPG-KEY-AlmaLinux-{version}

  - name: fedora-{version}
    title: Fedora {version}
    os: fedora
    variant: Cloud-Base-Generic
    note: Many servers need lpmos image prepare --for-metal.
    metal: [kernel, kernel-modules, linux-firmware, qed-firmware]
    metal_amd64: [microcode_ctl, amd-ucode-firmware]
    releases:
      - {version: 45, fingerprints: [4F50A6114CD5C6976A7F1179655A4B02F577861E]}
      - {version: 44, fingerprints: [36F612DCF27F7D1A48A835E4DBFCF71C6D9F90A6]}
    arch: {amd64: x86_64, arm64: aarch64}
    index: https://fedoraproject.org/releases.json
    build: 'Fedora-Cloud-Base-Generic-{version}-([\d.]+)\.{arch}\.qcow2'
    image: https://download.fedoraproject.org/pub/fedora/linux/releases/{version}/Cloud/{arch}/images/Fedora-Cloud-Base-Generic-{version}-{build}.{arch}.qcow2
    sums: https://dl.fedoraproject.org/pub/fedora/linux/releases/{version}/Cloud/{arch}/images/Fedora-Cloud-{version}-{build}-{arch}-CHECKSUM
    signature: inline
    keys: https://fedoraproject.org/fedora.gpg

  - name: opensuse-{version}
    title: openSUSE Leap {version}
    os: opensuse
    variant: Minimal-VM Cloud
    note: NVMe disks and many NICs need lpmos image prepare --for-metal.
    metal: [kernel-default, kernel-firmware-all]
    metal_amd64: [ucode-intel, ucode-amd]
    releases:
      - {version: 16.1}
      - {version: 16.0}
    arch: {amd64: x86_64, arm64: aarch64}
    index: https://download.opensuse.org/distribution/leap/{version}/appliances/?jsontable
    build: 'Leap-{version}-Minimal-VM\.{arch}-Cloud-Build([\d.]+)\.qcow2"'
    image: Leap-{version}-Minimal-VM.{arch}-Cloud-Build{build}.qcow2
    sums: Leap-{version}-Minimal-VM.{arch}-Cloud-Build{build}.qcow2.sha256
    signature: Leap-{version}-Minimal-VM.{arch}-Cloud-Build{build}.qcow2.sha256.asc
    keys: https://download.opensuse.org/distribution/leap/{version}/repo/oss/repodata/repomd.xml.key
    fingerprints: [AD485664E901B867051AB15F35A2F86E29B700A4]

  - name: flatcar
    title: Flatcar
    os: flatcar
    variant: stable
    arch: {amd64: amd64, arm64: arm64}
    index: https://stable.release.flatcar-linux.net/{arch}-usr/current/version.txt
    build: '(?m)^FLATCAR_VERSION=([\d.]+)\s*$'
    image: https://stable.release.flatcar-linux.net/{arch}-usr/{build}/flatcar_production_image.bin.bz2
    signature: flatcar_production_image.bin.bz2.sig
    keys: https://www.flatcar.org/security/image-signing-key/Flatcar_Image_Signing_Key.asc
    fingerprints: [F88CFEDEFF29A5B4D9523864E25D9AED0593B34A]
    redirects: [flatcar.cdn.cncf.io]

  - name: fedora-coreos
    title: Fedora CoreOS
    os: fedora-coreos
    variant: stable, metal
    note: Requires disks with 512-byte sectors.
    arch: {amd64: x86_64, arm64: aarch64}
    index: https://builds.coreos.fedoraproject.org/streams/stable.json
    build: 'fedora-coreos-([\d.]+)-metal\.{arch}\.raw\.xz"'
    image: https://builds.coreos.fedoraproject.org/prod/streams/stable/builds/{build}/{arch}/fedora-coreos-{build}-metal.{arch}.raw.xz
    signature: fedora-coreos-{build}-metal.{arch}.raw.xz.sig
    keys: https://fedoraproject.org/fedora.gpg
    # Each build is signed with the key of the Fedora release that it is based on: 46, 45, 44.
    fingerprints: [D924B10D3E810DABDD8B56B596E7E91491211FCE, 4F50A6114CD5C6976A7F1179655A4B02F577861E, 36F612DCF27F7D1A48A835E4DBFCF71C6D9F90A6]

  - name: talos
    title: Talos
    os: talos
    variant: nocloud
    note: Includes no system extensions and does not support Secure Boot.
    arch: {amd64: amd64, arm64: arm64}
    index: https://factory.talos.dev/versions
    build: '"(v\d+\.\d+\.\d+)"'
    # The hash is the ID of the Image Factory's default schematic.
    image: https://factory.talos.dev/image/376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba/{build}/nocloud-{arch}.raw.xz
    redirects: [assets.factory.talos.dev]

  - name: talos-secureboot
    title: Talos for Secure Boot
    os: talos
    variant: nocloud
    note: Requires UEFI firmware with the Sidero Labs key enrolled.
    arch: {amd64: amd64, arm64: arm64}
    index: https://factory.talos.dev/versions
    build: '"(v\d+\.\d+\.\d+)"'
    image: https://factory.talos.dev/image/376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba/{build}/nocloud-{arch}-secureboot.raw.xz
    redirects: [assets.factory.talos.dev]
