#!/bin/sh
# Stands for the tools that need a kernel with md, or root. It is called by their names.
top=$LPMOS_DISKS_ROOT
tool=${0##*/}
for last; do :; done
case $tool in sync | udevadm | sleep) ;; *) printf '%s\n' "$tool $*" >>"$top/log" ;; esac

case $tool:$* in
sleep:3) # the watcher's: the test says when it ends
	echo >"$top/asleep"
	read -r _ <"$top/wake"
	;;
sleep:*)
	read -r now <"$top/proc/uptime"
	echo $((now + 10)) >"$top/proc/uptime"
	;;
udevadm:*) # gives the disk "new" the partitions of its table
	[ -e "$top/dev/new" ] || exit 0
	sfdisk --dump "$top/dev/new" 2>/dev/null | while IFS=' ,=' read -r path _ key _ _ size _; do
		[ "$key" = start ] && [ ! -e "$path" ] || continue
		dir=$top/sys/block/new/${path##*/}
		mkdir "$dir"
		echo "${path##*new}" >"$dir/partition"
		echo "$size" >"$dir/size"
		: >"$path"
	done
	;;
mdadm:--detail*) cat "$top/sys/block/${last##*/}/export" ;;
mdadm:*--add*)
	[ ! -e "$top/interrupt-${1##*/}" ] || { rm "$top/interrupt-${1##*/}" && exit 1; }
	dir=$top/sys/block/${1##*/}/md/dev-${last##*/}
	mkdir -p "$dir/block"
	: >"$dir/block/dev"
	echo 0 >"$dir/slot"
	echo in_sync >"$dir/state"
	;;
mdadm:*--fail\ /*) echo faulty >"$top/sys/block/${1##*/}/md/dev-${last##*/}/state" ;;
mdadm:*--remove*)
	for dir in "$top/sys/block/${1##*/}"/md/dev-*; do
		read -r state <"$dir/state"
		[ "$state" != faulty ] || rm -r "$dir"
	done
	;;
mount:-t*) [ ! -e "$top/power-cut" ] || { rm "$top/power-cut" && kill -9 0; } ;;
mount:*) printf '1 1 0:1 / %s rw - ext4 /dev/sda1 rw\n' "$(printf %s "${1#"$top"}" | sed 's/\\/\\134/g; s/ /\\040/g')" >>"$top/proc/self/mountinfo" ;;
efibootmgr:--verbose) cat "$top/entries" ;;
efibootmgr:--create-only*)
	printf 'Boot0009* %s\tHD(%s,GPT,%s,0x0,0x0)/File(%s)\n' "$7" "$5" "$(sfdisk --part-uuid "$3" "$5" | tr A-F a-f)" "$9" >>"$top/entries"
	;;
efibootmgr:*--delete-bootnum) sed -i "/^Boot$2/d; s/,$2//" "$top/entries" ;;
esac
