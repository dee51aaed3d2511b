#!/bin/sh
# From lpmos image prepare. If /boot is on an array, this installs GRUB on each of its disks, whichever
# device is named: package scripts derive a wrong one from the array's name, or know of only one.
real=/usr/sbin/grub-install.distrib

array=/sys/dev/block/$(findmnt -nro MAJ:MIN -T /boot | tail -n 1)/md
[ -d "$array" ] || exec "$real" "$@"

target=i386-pc
if [ -d /sys/firmware/efi ] && ls -d /usr/lib/grub/*-efi >/dev/null 2>&1; then
	target=efi
fi
previous=
for argument; do
	case $argument in
	--boot-directory=/boot | --boot-directory=/boot/) ;;
	--boot-directory* | --root-directory* | --help | --usage | --version | -V | '-?') exec "$real" "$@" ;;
	--target=*) target=${argument#*=} ;;
	esac
	[ "$previous" != --target ] || target=$argument
	previous=$argument
done

# Firmware knows no arrays, so no boot entry can be made for one. Each disk has its entry already.
[ "$target" = i386-pc ] || exec "$real" "$@" --no-nvram

for argument; do
	shift
	case $argument in
	/dev/* | '('*) ;;
	*) set -- "$@" "$argument" ;;
	esac
done
installed=no
status=0
for member in "$array"/dev-*; do
	if [ ! -e "$member/block/partition" ] || grep -q faulty "$member/state"; then
		continue
	fi
	disk=/dev/$(basename "$(readlink -f "$member/block/..")")
	echo "grub-install: /boot is mirrored; installing on $disk" >&2
	"$real" "$@" "$disk" || status=$?
	installed=yes
done
if [ $installed = no ]; then
	echo "grub-install: the /boot array has no working member; see /proc/mdstat" >&2
	exit 1
fi
exit $status
