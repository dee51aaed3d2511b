#!/bin/sh
# Process 1 of the guest of TestMirrorToolsOnARealKernel. It has udev, and no systemd.
export PATH=/usr/local/sbin:/usr/bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
mount -t tmpfs run /run
trap 'cat /proc/mdstat; lpmos-disks status; busybox poweroff -f' EXIT
set -e
xargs -n1 busybox insmod </etc/drivers || : # some are for other processors
/usr/lib/systemd/systemd-udevd --daemon --children-max=2
udevadm trigger --action=add --subsystem-match=block
udevadm settle

step() { echo "== $* ($(cut -d. -f1 /proc/uptime) s)"; }
disk() { basename "$(dirname "$(dirname "$(grep -la "$1\$" /sys/block/sd*/device/vpd_pg80)")")"; }
pull() { echo 1 >"/sys/block/$(disk "$1")/device/delete" && udevadm settle; }
plug_all() { echo '- - -' >/sys/class/scsi_host/host0/scan && udevadm settle; }
refused() {
	want=$1
	shift
	if "$@" >/run/said 2>&1; then echo "not refused: $*" && exit 1; fi
	cat /run/said
	grep -q "$want" /run/said
}
switch_off() {
	mdadm --wait /dev/md?* 2>/dev/null || :
	umount /srv/db /srv /r0 /r1 /r5 /r6 /plain /pool
	lvm vgchange -qq -an
	udevadm settle
	mdadm --quiet --stop --scan
	rm -r /run/lpmos-disks
}
mounts='/r0 /r1 /r5 /r6 /srv /srv/db /plain /pool'

step a power cut while the third set is formatted
mkdir -p /srv /cut
echo from the image >/srv/old
# shellcheck disable=SC2016 # for the other shell
printf '#!/bin/sh\n/usr/bin/mkfs.ext4 "$@"\ncase $* in */r5) kill -9 0 ;; esac\n' >/cut/mkfs.ext4
chmod +x /cut/mkfs.ext4
PATH=/cut:$PATH setsid --wait lpmos-disks mount || :
test -e /etc/lpmos/disks/r5.making

step the next boot finishes
lpmos-disks mount
lpmos-disks report
grep -q 'from the image' /srv/old
for path in $mounts; do echo "$path" >"$path/file"; done

step a reinstall keeps the sets, with a disk less in two of them
switch_off
pull R1-0
pull R6-2
rm -r /etc/lpmos/disks /etc/fstab
sed -i 's/ new / kept /' /etc/lpmos/disks.conf
udevadm trigger --action=add --subsystem-match=block
lpmos-disks mount
lpmos-disks report
for path in $mounts; do grep -qx "$path" "$path/file"; done

step replacements for data disks
refused 'multiple arrays' lpmos-disks replace NEW-4K
refused 'has 4096-byte sectors' lpmos-disks replace NEW-4K --array r6
refused 'in use' lpmos-disks replace PLAIN-0 --array r6
lpmos-disks replace NEW-4K --array r1
plug_all
lpmos-disks status
refused 'not blank' lpmos-disks replace R6-2
lpmos-disks replace R6-2 --erase R6-2
lpmos-disks report

step a mirror loses a disk while it is watched
for serial in SYS-0 SYS-1; do
	sfdisk --quiet "/dev/$(disk $serial)" <<-END
		label: gpt
		14 : start=2048, size=2048, type=21686148-6449-6E6F-744E-656564454649
		15 : start=4096, size=16384, type=U
		1 : start=20480, size=65536, type=R
		2 : start=$(($(blockdev --getsz "/dev/$(disk $serial)") - 14336)), size=8192, name=cidata
	END
done
udevadm settle
a=/dev/$(disk SYS-0) b=/dev/$(disk SYS-1)
for target in "${b}14" "${b}2"; do dd status=none if=/dev/urandom of="$target" bs=64k count=1; done
dd status=none if=/dev/urandom of="$b" bs=440 count=1
udevadm settle
for array in root:1 esp:15; do
	mdadm --quiet --create "/dev/md/${array%:*}" --run --metadata=1.0 --homehost=any --bitmap=internal -l1 -n2 "$a${array#*:}" "$b${array#*:}"
done
mkfs.ext4 -q /dev/md/root
mkdir /mnt
mount /dev/md/root /mnt
mkdir -p /mnt/etc/lpmos
cp -P /bin /sbin /lib /lib64 /mnt
for path in usr proc sys dev run; do mkdir /mnt/$path && mount --bind /$path /mnt/$path; done
printf 'home http://node/\nmirror agent\narray root\narray esp\n' >/mnt/etc/lpmos/disks.conf
mdadm --wait /dev/md/root /dev/md/esp || :
mkfifo /run/heard
chroot /mnt lpmos-disks watch &
cat /run/heard
kill -STOP $! # or it might report when only one array has lost the disk
pull SYS-0
kill -CONT $!
cat /run/heard
kill $!
rm /run/heard

step a smaller replacement for it
chroot /mnt lpmos-disks replace NEW-SYS
c=/dev/$(disk NEW-SYS)
cmp -n 440 "$b" "$c"
cmp "${b}14" "${c}14"
cmp "${b}2" "${c}2"
sfdisk --dump "$c"
chroot /mnt lpmos-disks report

step the old disk comes back stale, and takes the place of a faulty one
plug_all
mdadm /dev/md/root --fail "${c}1"
chroot /mnt lpmos-disks status
refused 'not blank' chroot /mnt lpmos-disks replace SYS-0
chroot /mnt lpmos-disks replace SYS-0 --erase SYS-0
chroot /mnt lpmos-disks report
step all has passed
trap 'busybox poweroff -f' EXIT
