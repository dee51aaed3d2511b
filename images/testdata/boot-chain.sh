#!/bin/sh
# Writes ./disk with Debian's shim, GRUB and kernel, after running the commands in $1 on its files. Its initramfs
# prints the Secure Boot variables. The environment names the unpacked packages.
set -eu
# shellcheck disable=SC2034 # the commands use them
first=esp/EFI/BOOT/BOOTX64.EFI second=esp/EFI/BOOT/grubx64.efi kernel=root/boot/vmlinuz-$RELEASE menu=esp/EFI/debian/grub.cfg
initrd=root/boot/initrd.img-$RELEASE args='console=ttyS0 quiet cryptomgr.notests'

unsign() { while sbverify --list "$1" 2>&1 | grep -q '^signature 1'; do sbattach --remove "$1"; done; }
sign() { unsign "$1"; sbsign --key key --cert cert --output "$1" "$1"; }
new_key() { openssl req -x509 -newkey rsa:2048 -nodes -subj "/CN=$1" -keyout key -out cert; }
owner_key() {
  openssl rsa -passin pass:snakeoil -in /usr/share/ovmf/PkKek-1-snakeoil.key -out key
  cp /usr/share/ovmf/PkKek-1-snakeoil.pem cert
}
uki() {
  printf %s "$args" >cmdline
  objcopy --add-section .osrel=root/etc/os-release --change-section-vma .osrel=0x20000 \
    --add-section .cmdline=cmdline --change-section-vma .cmdline=0x30000 \
    --add-section .linux="$kernel" --change-section-vma .linux=0x2000000 \
    --add-section .initrd="$initrd" --change-section-vma .initrd=0x3000000 "$SYSTEMD/linuxx64.efi.stub" "$1"
}
systemd_boot() { cp "$SYSTEMD/systemd-bootx64.efi" "$1"; sign "$1"; }
systemd_entry() {
  cp "$kernel" esp/linux
  cp "$initrd" esp/initrd
  printf '%s\n' 'linux /linux' 'initrd /initrd' "options $args" >esp/loader/entries/test.conf
}

mkdir -p esp/EFI/BOOT esp/EFI/debian esp/EFI/Linux esp/loader/entries root/boot root/etc "root/lib/modules/$RELEASE" early/vars
cp "$SHIM" $first
cp "$GRUB" $second
cp "${KERNEL:?}" "$kernel"
cp "$MODULES/modules.dep" "$MODULES/modules.alias" "$MODULES/modules.builtin" "root/lib/modules/$RELEASE"
printf '%s\n' PRETTY_NAME=Test ID=test VERSION_ID=1 >root/etc/os-release
printf '%s\n' 'set timeout=0' 'menuentry test {' 'search --label --set=root system' \
  "linux ${kernel#root} $args" "initrd ${initrd#root}" '}' >$menu

cp /bin/busybox "$MODULES"/kernel/drivers/nvme/host/nvme.ko* early
xz -dc "$MODULES/kernel/fs/efivarfs/efivarfs.ko.xz" >early/efivarfs.ko
cat >early/init <<'END'
#!/busybox sh
/busybox insmod /efivarfs.ko
/busybox mount -t efivarfs none /vars
cd /vars
for name in SecureBoot-* db* Mok* Sbat*; do echo "variable $name $(/busybox base64 -w0 $name)"; done
echo end of variables
read -r _
END
chmod +x early/init
(cd early && find . | cpio -o -H newc) >"$initrd"

eval "$1"

truncate -s 50M disk
printf '%s\n' 'label: gpt' 'start=1MiB, size=24MiB, type=uefi' 'size=24MiB' | sfdisk -q disk
mkfs.fat --offset 2048 disk 24576
mcopy -s -i disk@@1M esp/* ::
mkfs.ext4 -qF -b 4096 -L system -O ^has_journal -E offset=$((25 << 20)),nodiscard -d root disk 24M
