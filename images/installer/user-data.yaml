#cloud-config
# Answers for Ubuntu's installer, made by LPMOS for machine {{name}} ({{mac}}).
# What stands in double braces is filled in for each machine; see lpmos profile add --help.
autoinstall:
  version: 1
  locale: en_US.UTF-8
  keyboard: {layout: us}
  timezone: UTC
  network: {{network:netplan}}
  # The disk that was approved, and no other. The installer knows disks by the kernel's
  # names alone, so its own answers are told the one of today. Without the disk, or with one
  # of another size in its place, it ends here and writes nothing.
  early-commands:
    - |
      disk={{disk}}; real=$(readlink -f $disk)
      sectors=$(cat /sys/class/block/${real##*/}/size 2>/dev/null || echo 0)
      if [ "$((sectors * 512))" != {{disk_bytes}} ]; then
        echo "LPMOS: $disk is not there, or not the disk that was approved; nothing was written" >/dev/console
        exit 1
      fi
      sed -i "s,/dev/the-approved-disk,$real," /autoinstall.yaml
  storage:
    layout:
      name: direct
      match: {path: /dev/the-approved-disk}
  apt:
    fallback: offline-install
    geoip: false
  ssh: {install-server: true, allow-pw: false}
  late-commands:
    - - curtin
      - in-target
      - --target=/target
      - --
      - sh
      - -c
      - |
        @BOOT_ORDER@
  # What the installed system does at its first boot.
  user-data:
    hostname: "{{name}}"
    disable_root: false
    users:
      - name: root
        @PASSWORD@
        @KEYS@
    {{keys:cloud-init}}
    phone_home:
      url: "{{up}}"
      post: [hostname, pub_key_ed25519, pub_key_ecdsa, pub_key_rsa]
      tries: 20
  shutdown: reboot
