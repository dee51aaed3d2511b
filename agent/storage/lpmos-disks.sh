#!/bin/sh
# Looks after the arrays and data disks of a system that LPMOS has installed.
#
# A function that finds something out leaves it in the variables that its comment names: the watcher looks
# every few seconds, and should not start a process for that.
# shellcheck disable=SC3043 # dash, bash and busybox all have local

usage() {
	cat <<'EOF'
Usage:
  lpmos-disks status          show RAID arrays and disks with their serial numbers
  lpmos-disks replace DISK    replace a failed disk with DISK (device or serial number)
      --array NAME            array to add the disk to, if more than one is degraded
      --erase SERIAL          confirm erasing the existing data on DISK
  lpmos-disks mount           set up or mount the data disks (runs at every boot)
  lpmos-disks report          report disk status to LPMOS now
  lpmos-disks watch           report every status change (used by lpmos-disks-report.service)
EOF
}

set -u
umask 022
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin" LVM_SUPPRESS_FD_WARNINGS=1
top=${LPMOS_DISKS_ROOT:-} # a directory that stands for / in tests
block=$top/sys/block dev=$top/dev fstab=$top/etc/fstab
config=$top/etc/lpmos/disks.conf state=$top/etc/lpmos/disks run=$top/run/lpmos-disks
mib=1048576
nl='
'

# ---- Helpers

say() { printf '%s\n' "$*"; }

die() {
	printf 'error: %s\n' "$*" >&2
	exit 1
}

have() { command -v "$1" >/dev/null; }

# must runs a command, and shows what it says only if it fails.
must() {
	local said
	said=$("$@" 2>&1) || die "$1 failed: $said"
}

# get FILE: value is its first line, or empty.
get() {
	value=
	{ read -r value <"$1"; } 2>/dev/null || :
}

# among WORD LIST
among() {
	case " $2 " in *" $1 "*) [ -n "$1" ] ;; *) false ;; esac
}

# swap TEXT OLD NEW: text has NEW in the place of each OLD.
swap() {
	local rest="$1"
	text=
	while :; do
		case $rest in *"$2"*) ;; *) break ;; esac
		text=$text${rest%%"$2"*}$3
		rest=${rest#*"$2"}
	done
	text=$text$rest
}

# escape PATH: text is the path as fstab and mountinfo spell it.
escape() {
	swap "$1" "\\" '\134'
	swap "$text" ' ' '\040'
}

unescape() {
	swap "$1" '\040' ' '
	swap "$text" '\134' "\\"
}

# clock: now is the seconds since the boot.
clock() {
	get "$top/proc/uptime"
	now=${value%%.*}
}

settle() { udevadm settle --timeout=120 2>/dev/null || :; }

relabel() { ! have restorecon || restorecon "$1" || :; }

# record FILE TEXT writes a file so that a power cut leaves the old one or the new one.
record() {
	say "$2" >"$1.new" || die "cannot write $1"
	must sync "$1.new"
	must mv "$1.new" "$1"
	must sync "${1%/*}"
}

# read_plan: mirror says who has made it, and system_arrays and sets are lists of names.
read_plan() {
	local kind name
	[ -e "$config" ] || die "$config not found; this OS was not installed with a mirror or data disks"
	[ -r "$config" ] || die "root access is required; run this command with sudo"
	mirror='' system_arrays='' sets=''
	while read -r kind name _; do
		case $kind in
		mirror) mirror=$name ;;
		array) system_arrays="$system_arrays $name" ;;
		set) sets="$sets $name" ;;
		esac
	done <"$config"
	[ -d "$run" ] || must mkdir -p "$run"
	[ -d "$state" ] || must mkdir -p "$state"
}

# each KIND SET COMMAND gives the command the fields of each such line of the plan, until it fails.
each() {
	local kind name a b c d
	while read -r kind name a b c d <&8; do
		[ "$kind $name" = "$1 $2" ] || continue
		case $kind in
		part) "$3" "$a" "$b${c:+ $c}${d:+ $d}" ;;
		*) "$3" "$a" "$b" "$c" "$d" ;;
		esac || return 1
	done 8<"$config"
}

# ---- What the kernel knows

# disk_of DEVICE: disk is the one that has this partition, or else the device itself.
disk_of() {
	local path
	disk=$1
	for path in "$block"/*/"$1"/partition; do
		[ -e "$path" ] || continue
		path=${path#"$block"/}
		disk=${path%%/*}
	done
}

# partitions_of DISK: partitions
partitions_of() {
	local path
	partitions=
	for path in "$block/$1"/*/partition; do
		[ -e "$path" ] || continue
		path=${path%/partition}
		partitions="$partitions ${path##*/}"
	done
}

# partition_at DISK NUMBER: partition
partition_at() {
	partitions_of "$1"
	for partition in $partitions; do
		get "$block/$1/$partition/partition"
		[ "$value" != "$2" ] || return 0
	done
	return 1
}

# holders_of DEVICE: holders are the arrays and volumes that are built on it.
holders_of() {
	local path
	holders=
	for path in "$block/$1"/holders/* "$block"/*/"$1"/holders/*; do
		[ ! -e "$path" ] || holders="$holders ${path##*/}"
	done
}

# list_disks: disks
list_disks() {
	local path
	disks=
	for path in "$block"/*; do
		case ${path##*/} in loop* | ram* | zram* | sr* | fd* | dm-* | md* | nbd*) continue ;; esac
		get "$path/hidden"
		[ "$value" != 1 ] || continue
		get "$path/size"
		[ "${value:-0}" = 0 ] || disks="$disks ${path##*/}"
	done
}

# identify DISK: serial, wwn, bytes, and known_as, which is never empty. They are read where the agent
# reads them, so that a node recognises the disk.
identify() {
	local dir="$block/$1"
	get "$dir/device/serial"
	[ -n "$value" ] || get "$dir/serial"
	if [ -z "$value" ] && [ -r "$dir/device/vpd_pg80" ]; then
		value=$(tail -c +5 "$dir/device/vpd_pg80" 2>/dev/null | tr -c '!-~' ' ')
	fi
	case $value in *[!\ -~]*) value=$(printf %s "$value" | tr -c '!-~' ' ') ;; esac
	set -f
	# shellcheck disable=SC2086 # drops the padding
	set -- $value
	set +f
	serial=$*
	get "$dir/wwid"
	[ -n "$value" ] || get "$dir/device/wwid"
	case $value in naa.*[!0-]* | eui.*[!0-]* | uuid.*[!0-]*) wwn=$value ;; *) wwn= ;; esac
	get "$dir/size"
	bytes=$((${value:-0} * 512))
	known_as=${serial:-${wwn:-${dir##*/}}}
}

# list_arrays: arrays, by the kernel's names, which change from boot to boot.
list_arrays() {
	local path
	arrays=
	for path in "$block"/md*; do
		get "$path/md/array_state"
		[ "${value:-clear}" != clear ] || continue
		get "$path/md/metadata_version"
		case $value in external:[a-z]*) continue ;; esac # a container of firmware RAID
		arrays="$arrays ${path##*/}"
	done
}

# look_at ARRAY: level, slots, running, how many members are in_sync and rebuilding, and members, whose
# words are for take_member.
look_at() {
	local dir="$block/$1/md" path slot condition disk
	get "$dir/level"
	level=$value
	get "$dir/raid_disks"
	slots=${value%% *} # a reshape adds the old number
	slots=${slots:-0}
	get "$dir/array_state"
	case $value in inactive | broken | clear | '') running=false ;; *) running=true ;; esac
	members='' in_sync=0 rebuilding=0
	for path in "$dir"/dev-*; do
		[ -e "$path/block/dev" ] || continue # an idle array does not notice that a disk was pulled
		get "$path/slot"
		case $value in '' | *[!0-9]*) slot=-1 ;; *) slot=$value ;; esac
		get "$path/state"
		case $slot,$value, in
		*,faulty,*) condition=faulty ;;
		-1,*) condition=spare ;;
		*,in_sync,*) condition=in_sync in_sync=$((in_sync + 1)) ;;
		*) condition=rebuilding rebuilding=$((rebuilding + 1)) ;;
		esac
		disk_of "${path##*/dev-}"
		members="$members ${path##*/dev-}:$disk:$slot:$condition"
	done
}

# take_member WORD: part, disk, slot, condition
take_member() {
	local rest="${1#*:}"
	part=${1%%:*} disk=${rest%%:*} condition=${1##*:}
	rest=${rest#*:}
	slot=${rest%:*}
}

# member_on ARRAY DISK is take_member for the member on that disk. Without one, condition is empty.
member_on() {
	local member
	look_at "$1"
	for member in $members; do
		take_member "$member"
		[ "$disk" != "$2" ] || return 0
	done
	condition=
	return 1
}

# field TEXT KEY: value is that of the line KEY=VALUE.
field() {
	value=$nl$1
	case $value in *"$nl$2="*) value=${value#*"$nl$2="} ;; *) value= ;; esac
	value=${value%%"$nl"*}
}

# name_of ARRAY: array_name, without the host, and array_uuid.
name_of() {
	local said path
	said=$(mdadm --detail --export "$dev/$1" 2>/dev/null)
	for path in "$block/$1"/md/dev-*; do # mdadm may not say for an inactive array
		case $said in *MD_UUID=*) break ;; esac
		said=$(mdadm --examine --export "$dev/${path##*/dev-}" 2>/dev/null)
	done
	field "$said" MD_UUID
	array_uuid=$value
	field "$said" MD_NAME
	array_name=${value#*:}
	array_name=${array_name:-$1}
}

# find_array UUID: md, which is the running one if a stale disk has brought a second.
find_array() {
	local one
	md=
	list_arrays
	for one in $arrays; do
		name_of "$one"
		[ "$array_uuid" = "$1" ] || continue
		md=$one
		look_at "$md"
		[ "$running" = false ] || break
	done
	[ -n "$md" ]
}

# array_under DEVICE: md is the array that it is or lies on, or empty.
array_under() {
	local path
	disk_of "$1"
	md=$disk
	[ ! -d "$block/$md/md" ] || return 0
	for path in "$block/$disk"/slaves/*; do
		[ -e "$path" ] || continue
		array_under "${path##*/}"
		[ -z "$md" ] || return 0
	done
	md=
}

# read_mounts: mounts has a line "DEVICE PATH" for each file system on a disk that is still there. The
# path is escaped.
read_mounts() {
	local number inside path rest device line
	mounts=
	while read -r _ _ number inside path rest; do
		rest=${rest#* - }
		case $rest in squashfs* | iso9660*) continue ;; *' /dev/'*) ;; *) continue ;; esac
		# Containers bring hundreds of bind mounts. Systems on OSTree have some in the place of partitions.
		case $inside:$path in /:* | *:/ | *:/var | *:/boot) ;; *) continue ;; esac
		device=
		case $number in
		0:*) device=${rest#* /dev/} device=${device%% *} ;; # btrfs has numbers of its own
		*) { while read -r line; do
			case $line in DEVNAME=*) device=${line#*=} ;; esac
		done <"$top/sys/dev/block/$number/uevent"; } 2>/dev/null ;;
		esac
		case $device in '' | loop*) continue ;; esac
		mounts=$mounts$device\ $path$nl
		[ "$path" != /sysroot ] || mounts=$mounts$device\ /$nl # there, / may be an overlay
	done <"$top/proc/self/mountinfo"
}

# resolve PATH: real is the path without links, such as /var/srv for /srv on Fedora CoreOS.
resolve() {
	local parent="$1"
	real=$1
	while [ -n "$parent" ] && [ ! -L "$top$parent" ]; do
		case $parent in */*) parent=${parent%/*} ;; *) parent= ;; esac
	done
	[ -n "$parent" ] || return 0
	real=$(readlink -m "$top$1")
	real=${real#"$top"}
}

# mounted_at PATH: device is what read_mounts has found there, on top of any other.
mounted_at() {
	resolve "$1"
	escape "$real"
	case $mounts in *" $text$nl"*) ;; *) return 1 ;; esac
	device=${mounts%" $text$nl"*}
	device=${device##*"$nl"}
}

volume_is_mounted() { mounted_at "$4"; }

# set_is_up SET also holds for one that its owner has made anew by hand.
set_is_up() { [ -e "$state/$1.listed" ] && each volume "$1" volume_is_mounted; }

# ---- Reports

# quote TEXT: text is a string of JSON.
quote() {
	text=$1
	case $text in *[!\ -~]*)
		text=$(printf %s "$1" | tr '\000-\037\177' ' ' | iconv -c -f UTF-8 -t UTF-8 2>/dev/null)
		[ -n "$text" ] || text=$(printf %s "$1" | tr -c ' -~' ' ')
		;;
	esac
	swap "$text" "\\" "\\\\"
	swap "$text" '"' '\"'
	text=\"$text\"
}

# is_unfinished DISK holds for a replacement in the system's mirror that cannot boot yet.
is_unfinished() {
	get "$state/root.replacing"
	[ -n "$value" ] && [ "$value" = "$(blkid -p -s PTUUID -o value "$dev/$1")" ]
}

# describe_array ARRAY adds it to json_arrays, and a line "ARRAY NAME" to names.
describe_array() {
	local member list=
	look_at "$1"
	for member in $members; do
		take_member "$member"
		if [ "$condition" = in_sync ] && is_unfinished "$disk"; then
			condition=rebuilding
		fi
		identify "$disk"
		quote "$serial"
		list="$list,{\"slot\":$slot,\"state\":\"$condition\",\"size_bytes\":$bytes,\"serial\":$text"
		quote "$wwn"
		list="$list,\"wwn\":$text}"
	done
	name_of "$1"
	quote "$array_name"
	names="$names$1=$text$nl"
	json_arrays="$json_arrays,{\"name\":$text,\"level\":\"$level\",\"disks\":$slots,\"running\":$running,\"members\":[${list#,}]}"
}

# describe_mount DEVICE PATH adds it to json_mounts.
describe_mount() {
	array_under "$1"
	field "$names" "${md:-none}"
	quote "$2"
	json_mounts="$json_mounts,{\"path\":$text${value:+,\"array\":$value}}"
}

# A node looks for the path that it has planned, even if that is a link.
describe_link() {
	mounted_at "$4" || return 0
	[ "$real" = "$4" ] || describe_mount "$device" "$4"
}

# write_report writes a wire.StorageReport to the file $report.
write_report() {
	local one line rest="$mounts" names='' json_arrays='' json_mounts='' json_failed=''
	list_arrays
	for one in $arrays; do
		describe_array "$one"
	done
	while [ -n "$rest" ]; do
		line=${rest%%"$nl"*} rest=${rest#*"$nl"}
		unescape "${line#* }"
		describe_mount "${line%% *}" "$text"
	done
	for one in $sets; do
		each volume "$one" describe_link
		[ -e "$run/$one.failed" ] || continue
		! set_is_up "$one" || continue
		quote "$one"
		json_failed="$json_failed,{\"name\":$text"
		get "$run/$one.failed"
		quote "$value"
		json_failed="$json_failed,\"reason\":$text}"
	done
	say "{\"arrays\":[${json_arrays#,}],\"mounts\":[${json_mounts#,}],\"failed\":[${json_failed#,}]}" >"$report"
}

# post URL prints the status of the answer. The URL is a secret, so it stays off the command line, which
# every user can read.
post() {
	if have curl; then
		quote "$1"
		say "url = $text" | curl --disable --config - --silent --globoff --noproxy '*' --connect-timeout 3 --max-time 20 \
			--header 'Content-Type: application/json' --data-binary "@$report" --output /dev/null --write-out '%{http_code}'
		return
	fi
	say "$1" | "$(command -v python3 || say /usr/libexec/platform-python)" -I -S -c '
import http.client, sys, urllib.parse
url = urllib.parse.urlsplit(input())
node = (http.client.HTTPSConnection if url.scheme == "https" else http.client.HTTPConnection)(url.netloc, timeout=3)
node.connect()
node.sock.settimeout(20)
node.request("POST", url.path, open(sys.argv[1], "rb").read(), {"Content-Type": "application/json"})
print(node.getresponse().status)' "$report" 2>/dev/null
}

# send offers the report to each node until one takes it: outcome says how that went. It fails if the
# report should be sent again.
send() {
	local kind url answer others=
	while read -r kind url; do
		[ "$kind" = home ] || continue
		answer=$(post "$url")
		case $answer in
		2??)
			outcome="report sent to LPMOS"
			return 0
			;;
		404 | 410) ;;
		'' | 000) others="$others, no response" ;;
		*) others="$others, status $answer" ;;
		esac
	done <"$config"
	if [ -n "$others" ]; then
		outcome="failed to send the report to any node (${others#, })"
		return 1
	fi
	outcome="this install is no longer registered with LPMOS, so disk failures will not be reported"
}

report_once() {
	report=$run/report.$$
	trap 'rm -f "$report"' EXIT
	read_mounts
	write_report
	send
	[ "$outcome" = "report sent to LPMOS" ] || die "$outcome"
	say "$outcome"
}

# glance: sight changes with an array, a replacement, a failure or the list of devices.
glance() {
	local one
	get "$state/root.replacing"
	sight=$value$nl
	list_arrays
	for one in $arrays; do
		look_at "$one"
		sight="$sight$one $level $slots $running$members$nl"
	done
	for one in $sets; do
		get "$run/$one.failed"
		sight="$sight$value$nl"
		# People can log in by now, and may use what a stopped run has left. It is no longer ours to erase.
		[ ! -e "$state/$one.making" ] || flock -n "$run/mount.lock" rm -f "$state/$one.making"
	done
	set -- "$block"/*
	devices=$*
}

# watch polls, because the kernel sends udev no event for a failed member, and SELinux keeps a program
# that mdadm starts off the network. The list of mounts can be long, and is read less often.
watch() {
	local glanced='' described='' mounts_due=0 report_due=0 pause=2 logged=''
	report=$run/report
	while :; do
		clock
		glance
		if [ "$sight$devices" != "$glanced" ] || [ "$now" -ge "$mounts_due" ]; then
			read_mounts
			glanced=$sight$devices mounts_due=$((now + 30))
		fi
		if [ "$sight$mounts" != "$described" ]; then
			described=$sight$mounts report_due=0 pause=2
		fi
		if [ "$now" -ge "$report_due" ]; then
			write_report
			if send; then
				report_due=$((now + 3600)) pause=2
			else
				clock
				report_due=$((now + pause)) pause=$((pause < 30 ? pause * 2 : 60))
			fi
			[ "$outcome" = "$logged" ] || say "$outcome"
			say "$outcome" >"$run/outcome"
			logged=$outcome
		fi
		sleep 3
	done
}

# ---- Data sets
#
# Three files in $state say how far a set has come:
#   NAME.making  its partitions were blank, and nothing on them has been given to the system yet
#   NAME.made    it is never formatted again; the file has its array's UUID, which outlives the disks
#   NAME.listed  its volumes were put into fstab, which is the owner's from then on

# await PATH waits for a device, until the boot has waited long enough for all of them.
await() {
	until [ -e "$1" ]; do
		clock
		[ "$now" -lt "$deadline" ] || return 1
		sleep 1
	done
}

# signatures DEVICE: found has a line "TYPE UUID" for each.
signatures() {
	found=$(wipefs --noheadings --output TYPE,UUID "$1" 2>&1) || die "cannot read $1: $found"
}

# probe DEVICE: kind and uuid of what it holds.
probe() {
	local said
	said=$(blkid -p -o export "$1" 2>/dev/null)
	field "$said" TYPE
	kind=$value
	field "$said" UUID
	uuid=$value
}

take_set() { age=$1 raid=${2#-}; }

take_volume() { [ "$1" = - ] || uses_lvm=true; }

take_part() { guids="$guids $1"; }

need() { have "$1" || die "$1 not found; install it, then run: lpmos-disks mount"; }

need_mkfs() { need "mkfs.$3"; }

need_part() { await "$by_guid/$1" || die "the partition on disk $2 was not found"; }

need_blank() {
	signatures "$by_guid/$1"
	[ -z "$found" ] || die "the partition on disk $2 is not blank (${found%% *}), so it was not modified; to erase it, run: wipefs --all $by_guid/$1 && lpmos-disks mount"
}

# What make_set writes on a partition has the GUID of one of the set's partitions as its UUID.
need_ours() {
	local ours
	signatures "$by_guid/$1"
	swap "$guids" - ''
	ours=$text
	swap "${found##* }" - ''
	[ -z "$found" ] || among "$text" "$ours" || need_blank "$@"
}

# release DEVICE stops what is built on it, which fails for whatever is in use.
release() {
	local holder
	holders_of "$1"
	for holder in $holders; do
		release "$holder"
		settle
		case $holder in
		md*) must mdadm --stop "$dev/$holder" ;;
		*) must dmsetup remove --retry "$dev/$holder" ;;
		esac
	done
}

# unmake_set leaves the partitions as blank as make_set has found them.
unmake_set() {
	local guid node
	umount "$run/new" 2>/dev/null
	each part "$name" need_part
	each part "$name" need_ours
	for guid in $guids; do
		node=$(readlink -f "$by_guid/$guid")
		release "${node##*/}"
	done
	for guid in $guids; do
		must wipefs --all "$by_guid/$guid"
	done
	settle
}

make_array() {
	local guid size bitmap=--bitmap=internal
	set --
	for guid in $guids; do
		# An earlier array may have left a volume group where this one's data begins, within 130 MiB. It
		# would be activated the moment that the array starts.
		size=$(blockdev --getsize64 "$by_guid/$guid")
		must blkdiscard --zeroout --length $((size < 136 * mib ? size : 136 * mib)) "$by_guid/$guid"
		set -- "$@" "$by_guid/$guid"
	done
	[ "$raid" != raid0 ] || bitmap=
	settle
	# Without --force, RAID 5 begins degraded and rebuilds its last disk.
	must mdadm --create "$dev/md/$name" --run --force --metadata=1.2 --homehost=any --name="$name" --uuid="${1##*/}" \
		--level="$raid" $bitmap --raid-devices=$# "$@"
	settle
	must wipefs --all "$dev/md/$name"
}

make_group() {
	local guid
	if [ -n "$raid" ]; then
		set -- "$dev/md/$name"
		must lvm pvcreate --yes "$1"
	else
		set --
		for guid in $guids; do
			must lvm pvcreate --yes --norestorefile --uuid "$guid" "$by_guid/$guid"
			set -- "$@" "$by_guid/$guid"
		done
	fi
	must lvm vgcreate "$name" "$@"
	each volume "$name" make_sized_volume
	each volume "$name" make_last_volume
}

make_sized_volume() { [ "$2" = 0 ] || must lvm lvcreate --yes --name "$1" --size "$2m" "$name"; }

make_last_volume() { [ "$2" != 0 ] || must lvm lvcreate --yes --name "$1" --extents 100%FREE "$name"; }

# device_of VOLUME: device
device_of() {
	device=$base
	[ "$1" = - ] || device=$dev/$name/$1
}

# A new file system gets the files, the owner and the mode of the directory that it will hide. Discarding
# is left out: on a large array it takes hours.
make_filesystem() {
	local id=
	device_of "$1"
	[ "$device" != "$by_guid/${device##*/}" ] || id=${device##*/}
	case $3 in
	xfs) must mkfs.xfs -q -f -K ${id:+-m "uuid=$id"} "$device" ;;
	*) must "mkfs.$3" -q -F -E nodiscard ${id:+-U "$id"} "$device" ;;
	esac
	resolve "$4"
	must mkdir -p "$top$real" "$run/new"
	relabel "$top$real"
	must mount -t "$3" "$device" "$run/new"
	must cp -a --one-file-system "$top$real/." "$run/new"
	must umount "$run/new"
}

build_set() {
	[ -z "$raid" ] || make_array
	[ "$uses_lvm" = false ] || make_group
	each volume "$name" make_filesystem
}

make_set() {
	local undone
	if [ -e "$state/$name.making" ]; then
		say "setup of data set $name was interrupted; starting over"
		(unmake_set)
		undone=$?
		must rm "$state/$name.making"
		[ $undone = 0 ] || exit 1
	fi
	each volume "$name" need_mkfs
	each part "$name" need_part
	each part "$name" need_blank
	say "creating data set $name"
	record "$state/$name.making" ''
	if ! (build_set); then
		(unmake_set) 2>/dev/null # so that the next try meets the same cause, and not a used partition
		rm -f "$state/$name.making"
		exit 1
	fi
}

# note_array GUID DISK: set_uuid is that of the array which the partition belongs to, if it is there.
note_array() {
	await "$by_guid/$1" || return 0
	field "$(mdadm --examine --export "$by_guid/$1" 2>/dev/null)" MD_UUID
	[ -n "$value" ] || return 0
	[ "${set_uuid:-$value}" = "$value" ] || die "disk $2 is not in the same array as the other disks"
	set_uuid=$value
}

# start_array UUID starts it even if it lacks a disk. It never forces one whose data may be wrong.
start_array() {
	base=$dev/disk/by-id/md-uuid-$1
	! await "$base" || return 0
	if ! find_array "$1"; then
		must mdadm --assemble "$dev/md/$name" --run --uuid="$1"
	elif [ "$running" = false ]; then
		mdadm --run "$dev/$md" >/dev/null 2>&1 # fails too if systemd's timer has just done it
	fi
	settle
	if ! find_array "$1" || [ "$running" = false ]; then
		die "cannot start the array: too many disks are missing, or a disk failed during a power outage; see lpmos-disks status"
	fi
	base=$dev/$md
}

# need_group DEVICE checks a kept physical volume, and lets LVM use it where that keeps a list of devices.
need_group() {
	local group
	probe "$1"
	[ "$kind" = LVM2_member ] || die "expected LVM volumes but found ${kind:-nothing}; the device was not modified"
	[ ! -e "$top/etc/lvm/devices/system.devices" ] || must lvm lvmdevices --yes --adddev "$1"
	group=$(lvm pvs --noheadings --options vg_name "$1" 2>/dev/null)
	[ "${group##* }" = "$name" ] || die "expected volume group $name but found '${group##* }'; the volume group was not modified"
}

need_group_on_part() { need_group "$by_guid/$1"; }

volume_is_active() { [ -e "$dev/$name/$1" ]; }

# source_in_fstab PATH: source
source_in_fstab() {
	local path
	escape "$1"
	while read -r source path _ || [ -n "$source" ]; do
		case $source in '#'*) continue ;; esac
		[ "$path" != "$text" ] || return 0
	done <"$fstab"
	return 1
}

# list_volume adds a line to entries, unless fstab has it. With nofail alone, services would start
# before the mount, and write beneath it.
list_volume() {
	local pass=2
	resolve "$4"
	device_of "$1"
	await "$device" || die "device $device for $4 not found"
	probe "$device"
	[ "$kind" = "$3" ] || die "expected $3 on the volume for $4 but found ${kind:-no filesystem}; the volume was not modified"
	if source_in_fstab "$real"; then
		[ "$source" = "UUID=$uuid" ] || die "fstab already has $source at $4; remove that line, then run: lpmos-disks mount"
		return 0
	fi
	if [ "$age" = kept ] && [ -n "$(ls -A "$top$real" 2>/dev/null)" ]; then
		say "the preserved volume mounted at $4 hides the image's files in that directory" | tee -a "$state/notes"
	fi
	# udev misses a mkfs that ends while it is still looking at the device, and systemd waits for its link.
	[ -e "$dev/disk/by-uuid/$uuid" ] || udevadm trigger --action=change "$device" 2>/dev/null
	[ "$3" != xfs ] || pass=0
	escape "$real"
	entries="$entries${nl}UUID=$uuid $text $3 defaults,nofail,x-systemd.before=local-fs.target 0 $pass"
}

# prepare_set NAME takes a set as far as fstab.
prepare_set() {
	local name="$1" by_guid="$dev/disk/by-partuuid" age raid guids='' uses_lvm=false base set_uuid='' entries=''
	each set "$name" take_set
	each part "$name" take_part
	each volume "$name" take_volume
	[ -z "$raid" ] || need mdadm
	[ $uses_lvm = false ] || need lvm
	base=$by_guid/${guids##* }
	[ -z "$raid" ] || base=$dev/md/$name

	if [ ! -e "$state/$name.made" ]; then
		[ "$age" = kept ] || make_set
		if [ -n "$raid" ]; then
			each part "$name" note_array
			[ -n "$set_uuid" ] || die "no array member disks found"
		else
			each part "$name" need_part
		fi
		record "$state/$name.made" "$set_uuid"
		rm -f "$state/$name.making"
	fi

	get "$state/$name.made"
	[ -z "$raid" ] || start_array "$value"
	if [ $uses_lvm = true ]; then
		if [ "$age" = kept ] && [ ! -e "$state/$name.listed" ]; then
			if [ -n "$raid" ]; then need_group "$base"; else each part "$name" need_group_on_part; fi
		fi
		each volume "$name" volume_is_active || must lvm vgchange --activate y "$name"
	fi

	[ ! -e "$state/$name.listed" ] || return 0
	[ -e "$fstab" ] || : >"$fstab"
	each volume "$name" list_volume
	if [ -n "$entries" ]; then
		record "$fstab" "$(cat "$fstab")$entries"
		relabel "$fstab"
		: >"$run/reload"
	fi
	record "$state/$name.listed" ''
}

# mount_volume PATH leaves it to systemd, which may be checking that file system at this moment.
mount_volume() {
	read_mounts
	! mounted_at "$1" || return 0
	if [ -d "$top/run/systemd/system" ]; then
		systemctl start "$(systemd-escape --path --suffix=mount "$real")" 2>/dev/null ||
			die "cannot mount $1: the disk is missing or the filesystem is corrupt; see journalctl -b"
	else
		must mkdir -p "$top$real"
		must mount "$top$real"
	fi
}

# attempt SET COMMAND... notes why the command has failed, for the reports.
attempt() {
	local failed="$run/$1.failed" name="$1" reason
	shift
	{ reason=$("$@" 2>&1 >&7) && return 0; } 7>&1
	swap "${reason#error: }" "$nl" ' '
	say "${text:-$1 failed}" >"$failed"
	say "error: data set $name: $text" >&2
	broken="$broken $name"
	return 1
}

# start_system_arrays starts those that still wait for a disk, such as the ESP's. A stale disk's half of a
# running array is left alone.
start_system_arrays() {
	local one name waiting='' started=''
	list_arrays
	for one in $arrays; do
		look_at "$one"
		[ "$running" = true ] || waiting="$waiting $one"
	done
	[ -n "$waiting" ] || return 0
	for one in $arrays; do
		among "$one" "$waiting" && continue
		name_of "$one"
		started="$started $array_name"
	done
	for one in $waiting; do
		name_of "$one"
		among "$array_name" "$system_arrays" || continue
		! among "$array_name" "$started" || continue
		await "$dev/disk/by-id/md-uuid-$array_uuid" || mdadm --run "$dev/$one"
	done
}

# mdmonitor fails without an address. No ARRAY line is added: Debian's next initramfs would then name
# the data arrays and not the system's.
address_monitor() {
	local conf="$top/etc/mdadm.conf" key
	if [ ! -e "$conf" ]; then
		[ -d "$top/etc/mdadm" ] || return 0
		conf=$top/etc/mdadm/mdadm.conf
	fi
	{ while read -r key _; do
		case $key in MAIL[Aa]* | PROG*) return 0 ;; esac
	done <"$conf"; } 2>/dev/null
	printf '\nMAILADDR root\n' >>"$conf"
	[ ! -d "$top/run/systemd/system" ] || systemctl --no-block restart mdmonitor.service || :
}

volume_is_unlisted() {
	resolve "$4"
	! source_in_fstab "$real"
}

set_is_retired() { [ -e "$state/$1.listed" ] && each volume "$1" volume_is_unlisted; }

queue_volume() { volume_is_unlisted "$@" || queue="$queue$name $4$nl"; }

mount_sets() {
	local name line queue='' broken=''
	exec 9>"$run/mount.lock"
	flock 9
	settle
	clock
	deadline=$((now + 30))
	start_system_arrays
	address_monitor
	for name in $sets; do # in case that this run is stopped
		[ -e "$run/$name.failed" ] || say "lpmos-disks mount has not finished; see journalctl -u lpmos-disks-mount" >"$run/$name.failed"
	done
	for name in $sets; do
		! set_is_retired "$name" || continue
		read_mounts
		set_is_up "$name" || attempt "$name" prepare_set "$name" || continue
		each volume "$name" queue_volume
	done
	if [ -e "$run/reload" ]; then
		settle
		[ ! -d "$top/run/systemd/system" ] || systemctl daemon-reload
		rm "$run/reload"
	fi
	[ -z "$queue" ] || queue=$(printf %s "$queue" | sort -k 2)$nl # a directory before what is mounted in it
	while [ -n "$queue" ]; do
		line=${queue%%"$nl"*} queue=${queue#*"$nl"}
		attempt "${line%% *}" mount_volume "${line#* }"
	done
	for name in $sets; do
		among "$name" "$broken" || rm -f "$run/$name.failed"
	done
	[ -z "$broken" ]
}

# ---- Replacing a disk
#
# A group is the arrays that share their disks: the system's, which is called root, or one data set's. The
# file GROUP.replacing in $state has the id of the new disk's table until that disk is complete.

# find_disk WORD: new is the disk with that path, name, serial or WWN.
find_disk() {
	local one node="$1" matches=
	[ ! -e "$1" ] || node=$(readlink -f "$1")
	list_disks
	for one in $disks; do
		identify "$one"
		case $node in "$dev/$one" | "$one" | "$known_as" | "${wwn:-$one}") matches="$matches $one" ;; esac
	done
	new=${matches# }
	case $new in
	'') die "$1 was not found or is not a whole disk; run lpmos-disks status to list disks" ;;
	*' '*) die "multiple disks match $1 ($new); specify the device path" ;;
	esac
}

# find_system: group_arrays are the system's, with the ESP's last, and esp_array is that one.
# group_names are their names.
find_system() {
	local one member root_disks=
	group_arrays='' esp_array='' group_names=''
	mounted_at / || return 1
	array_under "$device"
	[ -n "$md" ] || return 1
	look_at "$md"
	for member in $members; do
		take_member "$member"
		[ "$condition" != in_sync ] || root_disks="$root_disks $disk"
	done
	list_arrays
	for one in $arrays; do
		look_at "$one"
		[ "$running" = true ] || continue
		for member in $members; do
			take_member "$member"
			among "$disk" "$root_disks" || continue
			name_of "$one"
			group_names="$group_names $array_name"
			if [ "$array_name" = esp ]; then
				esp_array=$one
			elif among "$array_name" "$system_arrays" || [ "$one" = "$md" ]; then
				group_arrays="$group_arrays $one"
			fi
			break
		done
	done
	group_arrays="$group_arrays${esp_array:+ $esp_array}"
}

# find_group NAME: group_arrays, if they run and can be rebuilt.
find_group() {
	if [ -n "$mirror" ] && [ "$1" = root ]; then
		find_system
		return
	fi
	esp_array=
	get "$state/$1.made"
	[ -n "$value" ] && find_array "$value" && [ "$running" = true ] && [ "$level" != raid0 ] && group_arrays=$md
}

# choose_group WANTED: group is the one that the new disk is already in, or else the one that lacks a disk.
choose_group() {
	local name one joined='' lacking=''
	group=$1
	! among "$group" "$system_arrays" || group=root
	[ -z "$group" ] || among "$group" "${mirror:+root}$sets" || die "array $1 is not managed by LPMOS; available arrays:$system_arrays$sets"
	for name in ${group:-${mirror:+root} $sets}; do
		if ! find_group "$name"; then
			[ -z "$group" ] || die "array $1 is not running or cannot be rebuilt; see lpmos-disks status"
			continue
		fi
		get "$state/$name.replacing"
		[ "${value:-none}" != "$table_id" ] || joined=$name
		for one in $group_arrays; do
			! member_on "$one" "$new" || joined=$name
			[ $((in_sync + rebuilding)) -ge "$slots" ] || among "$name" "$lacking" || lacking="$lacking $name"
		done
	done
	group=${joined:-${lacking# }}
	case $group in
	'') die "no array${1:+ named $1} is missing a disk; to replace a working disk, first remove it or mark it with mdadm --fail" ;;
	*' '*) die "multiple arrays are degraded ($group); select the array for $new_name with --array NAME" ;;
	esac
	find_group "$group"
}

# find_model: model is a disk that is whole in all arrays of the group, and that the new one is made after.
# model_part is its member, the smallest if there is a choice.
find_model() {
	local member one least='' candidate size
	model=
	# shellcheck disable=SC2086 # a list
	set -- $group_arrays
	look_at "$1"
	for member in $members; do
		take_member "$member"
		candidate=$disk
		[ "$candidate" != "$new" ] || continue
		for one; do
			member_on "$one" "$candidate"
			[ "$condition" = in_sync ] || continue 2
		done
		get "$block/$candidate/$part/size"
		size=$value
		if [ "$size" -lt "${least:-$((size + 1))}" ]; then
			model=$candidate model_part=$part least=$size
		fi
	done
	[ -n "$model" ] || die "no source disk to copy from: no disk other than $new_name is in sync in every array of $group; see lpmos-disks status"
}

# seed_start DISK: start is the sector at which the first-boot data lies, as in wire.SeedStart.
seed_start() {
	get "$block/$1/size"
	start=$((value * 512))
	[ "$label" != dos ] || start=$((start < sector << 32 ? start : sector << 32))
	start=$(((start / mib - 7) * mib / sector))
}

# take_entry LINE: number, first, count, type and guid of a partition in a dump of sfdisk.
take_entry() {
	number=${1%% : *} number=${number##*[!0-9]}
	first=${1#*start=} first=$((${first%%,*}))
	count=${1#*size=} count=$((${count%%,*}))
	type=${1#*type=} type=${type%%,*}
	case $1 in *", type=$type, uuid="*) guid=${1#*, uuid=} guid=${guid%%,*} ;; *) guid= ;; esac
}

# plan_system_table: table is the model's without its GUIDs, and with the first-boot data at the new
# disk's own end. copies are the numbers of the partitions that booting needs and no array holds.
plan_system_table() {
	local dump line old_seed
	dump=$(sfdisk --dump "$dev/$model" 2>/dev/null)$nl || die "cannot read the partition table of $dev/$model"
	case $dump in 'label: dos'*) label=dos ;; esac
	seed_start "$model"
	old_seed=$start
	seed_start "$new"
	table="label: $label$nl"
	while [ -n "$dump" ]; do
		line=${dump%%"$nl"*} dump=${dump#*"$nl"}
		case $line in
		first-lba:* | table-length:*) table=$table$line$nl ;;
		*' : start='*)
			take_entry "$line"
			[ -z "$guid" ] || line=${line%%, uuid=*}${line#*", uuid=$guid"}
			if [ "$first" = "$old_seed" ]; then
				line="${line%%start=*}start=$start,${line#*,}"
				copies="$copies $number"
			else
				end=$((first + count > end ? first + count : end))
				gap=$((first < gap ? first : gap))
				case $type in
				21686148-6449-6E6F-744E-656564454649) copies="$copies $number" ;; # BIOS boot
				C12A7328-F81F-11D2-BA4B-00A0C93EC93B | ef)
					esp_number=$number
					[ -n "$esp_array" ] || copies="$copies $number"
					;;
				esac
			fi
			table=$table$line$nl
			;;
		esac
	done
}

plan_data_table() {
	get "$block/$model/$model_part/size"
	count=$((value * 512 / sector)) first=$((mib / sector))
	end=$((first + count))
	seed_start "$new"
	table="label: gpt${nl}start=$first, size=$count, type=A19D880F-05FC-4D3B-A006-743F0F84911E, name=\"lpmos-$group\"$nl"
}

# plan_table also checks that the new disk can take it.
plan_table() {
	local end=0
	get "$block/$model/queue/logical_block_size"
	sector=$value label=gpt copies='' esp_number='' gap=$((8 * mib / value))
	get "$block/$new/queue/logical_block_size"
	[ "$value" = "$sector" ] || die "$new_name has $value-byte sectors, but the other disks have $sector-byte sectors; use a disk with the same sector size"
	if [ $is_system = true ]; then plan_system_table; else plan_data_table; fi
	identify "$new"
	[ "$end" -le "$start" ] || die "$new_name is too small: it has $bytes bytes but needs $((((end * sector + mib - 1) / mib + 7) * mib))"
}

# need_idle DEVICE
need_idle() {
	local swapped
	case $nl$mounts in *"$nl$1 "*) die "$new_name is in use: $dev/$1 is mounted" ;; esac
	[ -e "$top/proc/swaps" ] || return 0
	while read -r swapped _; do
		[ "$swapped" != "/dev/$1" ] || die "$new_name is in use: $dev/$1 is swap space"
	done <"$top/proc/swaps"
}

# need_unused: stale are the arrays that consist of nothing but the new disk, as when an old one has come back.
# has_seed says that the encrypted first-boot data is open on it. Each disk of a mirror has a copy of that.
need_unused() {
	local node holder member
	stale='' has_seed=false
	get "$block/$new/ro"
	[ "$value" != 1 ] || die "$new_name is read-only"
	partitions_of "$new"
	for node in "$new" $partitions; do
		need_idle "$node"
		holders_of "$node"
		for holder in $holders; do
			! among "$holder" "$group_arrays" || continue
			get "$block/$holder/dm/name"
			if [ "$value" = lpmos-seed ]; then
				has_seed=true
				continue
			fi
			[ -d "$block/$holder/md" ] || die "$new_name is in use by $dev/$holder; if that is an old volume, deactivate it with vgchange -an"
			look_at "$holder"
			for member in $members; do
				take_member "$member"
				[ "$disk" = "$new" ] || die "$new_name is in use by the array $dev/$holder"
			done
			need_idle "$holder"
			holders_of "$holder"
			[ -z "$holders" ] || die "$new_name is in use by the volumes on $dev/$holder; if they are old, deactivate them with vgchange -an"
			stale="$stale $holder"
		done
	done
}

# need_consent SERIAL
need_consent() {
	local node holds=
	identify "$new"
	[ "$1" != "$known_as" ] || return 0
	[ -z "$1" ] || die "--erase specifies $1, but this disk is $new_name"
	partitions_of "$new"
	for node in "$new" $partitions; do
		signatures "$dev/$node"
		[ -z "$found" ] || holds="$holds, ${found%% *} on $node"
	done
	if [ -z "$holds" ] && [ "$(head -c $mib "$dev/$new" | tr -d '\000' | wc -c)" != 0 ]; then
		holds="unknown data"
	fi
	[ -z "$holds" ] || die "$new_name is not blank (${holds#, }); to erase it, add: --erase '$known_as'"
}

# drop_members takes out the members that are gone or faulty, and those that must make way: the new disk's
# own if it is to be erased, and what is left of the system's old disk.
drop_members() {
	local one member
	for one in $group_arrays; do
		look_at "$one"
		for member in $members; do
			take_member "$member"
			if [ "$disk" = "$new" ]; then
				[ $resumed = false ] || continue
			else
				[ $is_system = true ] || [ "$condition" = faulty ] || continue
				[ "$disk" != "$model" ] || continue
				among "$disk" "$old_disks" || old_disks="$old_disks $disk"
			fi
			[ "$condition" = faulty ] || must mdadm "$dev/$one" --fail "$dev/$part"
		done
		must mdadm "$dev/$one" --fail detached
		if ! mdadm "$dev/$one" --remove failed >/dev/null 2>&1; then
			sleep 3 # the kernel holds a member until its last request has ended
			must mdadm "$dev/$one" --remove failed
		fi
	done
}

write_table() {
	local node said prefix=
	settle
	must wipefs --no-act --all "$dev/$new" # fails if anything else holds a part of the disk
	get "$top/proc/sys/kernel/random/uuid"
	table_id=$value
	[ "$label" = gpt ] || table_id=${value%%-*}
	record "$state/$group.replacing" "$table_id"
	partitions_of "$new"
	for node in $partitions "$new"; do
		must wipefs --all "$dev/$node"
	done
	must dd if=/dev/zero of="$dev/$new" bs=$mib count=1 conv=notrunc,fsync # the old boot code
	settle
	[ "$label" = gpt ] || prefix=0x
	# The lock keeps udev from reading the table at the same time.
	said=$(printf 'label-id: %s\n%s' "$prefix$table_id" "$table" |
		flock "$dev/$new" sfdisk --quiet --no-reread --wipe always --wipe-partitions always "$dev/$new" 2>&1) ||
		die "failed to write the partition table to $new_name: $said"
	settle
}

# twin_of NUMBER: partition is the new disk's with that number, and original the model's.
twin_of() {
	local size
	original=$model_part
	if [ $is_system = true ]; then
		partition_at "$model" "$1"
		original=$partition
	fi
	get "$block/$model/$original/size"
	size=$value
	partition_at "$new" "$1" && get "$block/$new/$partition/size" && [ "$value" = "$size" ] && return 0
	die "the kernel did not detect new partition $1 on $new_name; run blockdev --rereadpt $dev/$new, then run this command again"
}

# join ARRAY always rebuilds in full. A disk that has run by itself may differ where no bitmap says so.
join() {
	! member_on "$1" "$new" || return 0
	if [ $is_system = true ]; then
		member_on "$1" "$model"
		get "$block/$model/$part/partition"
		twin_of "$value"
	else
		twin_of 1
	fi
	must wipefs --all "$dev/$partition"
	settle
	must mdadm "$dev/$1" --add "$dev/$partition"
}

await_rebuild() {
	local shown='' idle=0
	name_of "$1"
	while :; do
		member_on "$1" "$new"
		case $condition in
		in_sync) break ;;
		faulty | '') die "$new_name failed while rebuilding $array_name; check dmesg and use another disk" ;;
		esac
		get "$block/$1/md/sync_action"
		case $value in idle | frozen) idle=$((idle + 1)) ;; *) idle=0 ;; esac
		[ $idle -lt 15 ] || die "$array_name is not rebuilding, possibly because another disk is unreadable; see dmesg"
		progress_of "$1"
		[ "$progress" = "$shown" ] || say "$array_name: $progress"
		shown=$progress
		sleep 2
	done
	say "$array_name: in sync"
}

# progress_of ARRAY: progress
progress_of() {
	get "$block/$1/md/sync_completed"
	case $value in
	*' / '[1-9]*) progress="$((${value% / *} * 100 / ${value#* / }))%" ;;
	*) progress="waiting" ;;
	esac
}

# copy_boot ends with the boot code: a BIOS stops at the first disk that has some, whether it works or not.
copy_boot() {
	local number
	for number in $copies; do
		twin_of "$number"
		must dd if="$dev/$original" of="$dev/$partition" bs=$mib conv=notrunc,fsync
	done
	if [ "$label" = dos ]; then # GRUB lies before the first partition
		must dd if="$dev/$model" of="$dev/$new" bs="$sector" skip=1 seek=1 count=$((gap - 1)) conv=notrunc,fsync
	else # some firmware wants the protective entry marked as active
		must dd if="$dev/$model" of="$dev/$new" bs=1 skip=446 seek=446 count=1 conv=notrunc,fsync
	fi
	must dd if="$dev/$model" of="$dev/$new" bs=440 count=1 conv=notrunc,fsync
}

# esp_id DISK: id is how a boot entry names the disk's ESP.
esp_id() {
	if [ "$label" = dos ]; then
		id=$(printf 'MBR,0x%x,' "0x$(blkid -p -s PTUUID -o value "$dev/$1")")
	else
		id=GPT,$(sfdisk --part-uuid "$dev/$1" "$esp_number" 2>/dev/null | tr A-F a-f),
	fi
}

# read_entries sorts the firmware's entries by their numbers: network, model_entry, new_entry, and the dead
# ones of LPMOS. It also gives order, and the loader and the title for a new one.
read_entries() {
	local said line number
	said=$(efibootmgr --verbose 2>&1)$nl || die "efibootmgr failed: $said"
	order='' network='' model_entry='' new_entry='' dead=''
	while [ -n "$said" ]; do
		line=${said%%"$nl"*} said=${said#*"$nl"}
		number=${line#Boot} number=${number%%[* ]*}
		case $line in
		BootOrder:*) swap "${line#*: }" , ' ' && order=$text ;;
		Boot????[*\ ]\ *MAC\(* | Boot????[*\ ]\ *IPv[46]\(* | Boot????[*\ ]\ *Uri\(*) network="$network $number" ;;
		Boot????[*\ ]\ LPMOS*)
			case $line in
			*"$new_id"*) new_entry=$number ;;
			*"$model_id"*) model_entry=$number ;;
			*) dead="$dead $number" ;;
			esac
			case $line in Boot????[*\ ]\ 'LPMOS 2'*"$model_id"*) title=LPMOS ;; esac
			case $line in *\\*.[Ee][Ff][Ii]*)
				value=\\${line#*\\}
				loader=${value%"${value#*.[Ee][Ff][Ii]}"}
				;;
			esac
			;;
		esac
	done
}

# add_boot_entry leaves the network first, or the machine would never ask a node again.
add_boot_entry() {
	local model_id new_id number before='' after='' title='LPMOS 2' loader='\EFI\BOOT\BOOTX64.EFI'
	[ "$(uname -m)" != aarch64 ] || loader='\EFI\BOOT\BOOTAA64.EFI'
	esp_id "$model"
	model_id=$id
	esp_id "$new"
	new_id=$id
	read_entries
	for number in $dead; do
		must efibootmgr --bootnum "$number" --delete-bootnum
	done
	[ -n "$new_entry" ] || must efibootmgr --create-only --disk "$dev/$new" --part "$esp_number" --label "$title" --loader "$loader"
	read_entries
	[ -n "$new_entry" ] || die "the firmware did not save the boot entry"
	for number in $order; do
		[ "$number" != "$new_entry" ] || continue
		if [ "$number" = "$model_entry" ]; then
			before="$before$after,$number" after=
		elif [ -z "$after" ] && among "$number" "$network" && [ "${before##*,}" != "${model_entry:-none}" ]; then
			before="$before,$number"
		else
			after="$after,$number"
		fi
	done
	order=$before,$new_entry$after
	must efibootmgr --bootorder "${order#,}"
}

make_bootable() {
	copy_boot
	[ -n "$esp_number" ] && [ -d "$top/sys/firmware/efi" ] || return 0
	if ! have efibootmgr || ! (add_boot_entry); then
		say "warning: efibootmgr failed to create a boot entry for $new_name; relying on the firmware to find the bootloader" >&2
	fi
}

# is_member: the new disk has a slot in every array of the group.
is_member() {
	local one
	for one in $group_arrays; do
		member_on "$one" "$new"
		among "$condition" "in_sync rebuilding" || return 1
	done
}

replace() {
	local word='' wanted='' consent='' one resumed=false is_system=false old_disks=''
	while [ $# -gt 0 ]; do
		case $1 in
		--array=*) wanted=${1#*=} ;;
		--erase=*) consent=${1#*=} ;;
		--array | --erase)
			[ $# -gt 1 ] || die "$1 requires a value; see lpmos-disks --help"
			if [ "$1" = --array ]; then wanted=$2; else consent=$2; fi
			shift
			;;
		-*) die "unknown option $1; see lpmos-disks --help" ;;
		*)
			[ -z "$word" ] || die "specify only one disk"
			word=$1
			;;
		esac
		shift
	done
	[ -n "$word" ] || die "specify the new disk by device or serial number; run lpmos-disks status to list disks"
	for one in mdadm sfdisk; do
		have $one || die "$one not found; install it, then run this command again"
	done
	find_disk "$word"
	identify "$new"
	new_name="$known_as ($dev/$new)"
	exec 9>"$run/$new.lock"
	flock -n 9 || die "another lpmos-disks process is using $new_name; run lpmos-disks status to see its progress"
	read_mounts
	table_id=$(blkid -p -s PTUUID -o value "$dev/$new")
	choose_group "$wanted"
	[ -z "$mirror" ] || [ "$group" != root ] || is_system=true
	if [ $is_system = true ] && [ "$mirror" = system ]; then
		die "this mirror was created by the OS and has a separate ESP on each disk; see \"Fedora CoreOS\" in docs/raid.md#replace-a-disk in the LPMOS manual"
	fi
	if [ $is_system = true ]; then
		for one in $system_arrays; do # or the new disk would lack it, and the old one may have the only copy
			among "$one" "$group_names" ||
				die "array $one is not active on the root disk; do not remove any disks. Check lpmos-disks status, and start any stopped array with: lpmos-disks mount"
		done
	fi
	get "$state/$group.replacing"
	[ "${value:-none}" != "$table_id" ] || resumed=true
	if [ $resumed = false ] && is_member; then
		say "$new_name is already a member of $group; nothing was changed"
		return 0
	fi

	find_model
	need_unused
	plan_table
	[ $resumed = true ] || need_consent "$consent"

	say "adding $new_name to $group; if this is interrupted, run the same command again"
	for one in $stale; do
		must mdadm --stop "$dev/$one"
	done
	[ $has_seed = false ] || must cryptsetup close lpmos-seed
	drop_members
	[ $resumed = true ] || write_table
	# The ESP comes last, because firmware would start a loader whose system is not there yet.
	for one in $group_arrays; do
		[ "$one" = "$esp_array" ] || join "$one"
	done
	for one in $group_arrays; do
		join "$one"
		await_rebuild "$one"
	done
	[ $is_system = false ] || make_bootable
	must rm "$state/$group.replacing"
	if [ $is_system = true ]; then
		say "$new_name was added to the mirror and is bootable"
	else
		say "$new_name was added to $group"
	fi
	for one in $old_disks; do
		identify "$one"
		say "remove the old disk $known_as ($dev/$one) before the next boot: it contains stale data"
	done
}

# ---- Status

# show_array ARRAY adds its disks to used, and its UUID to uuids if it runs.
show_array() {
	local member health=whole
	name_of "$1"
	look_at "$1"
	progress_of "$1"
	get "$block/$1/md/sync_action"
	if [ "$running" = false ]; then
		health=stopped
	elif [ "$rebuilding" -gt 0 ]; then
		health="rebuilding, $progress"
	elif [ "$in_sync" -lt "$slots" ]; then
		health="degraded, $in_sync of $slots disks"
	elif [ "$value" = resync ]; then
		health="whole, comparing its disks, $progress"
	fi
	say "array $array_name ($dev/$1${level:+, $level}): $health"
	for member in $members; do
		take_member "$member"
		identify "$disk"
		swap "$condition" _ ' '
		printf '  %-24s %-16s %s\n' "$known_as" "$dev/$part" "$text"
		[ "$running" = false ] || used="$used $disk"
	done
	[ "$running" = false ] || uuids="$uuids $array_uuid"
}

show_disk() {
	local node role="not in an array"
	partitions_of "$1"
	if among "$1" "$used"; then
		role="in an array"
	else
		for node in $partitions; do
			field "$(mdadm --examine --export "$dev/$node" 2>/dev/null)" MD_UUID
			! among "$value" "$uuids" || role="stale: dropped out of its arrays; remove the disk, or add it back with lpmos-disks replace"
		done
	fi
	identify "$1"
	printf '  %-24s %-16s %6s.%s GB  %s\n' "$known_as" "$dev/$1" $((bytes / 1000000000)) $((bytes / 100000000 % 10)) "$role"
}

show_volume() {
	if mounted_at "$4"; then say "  $4 is mounted"; else say "  $4 is not mounted"; fi
}

status() {
	local one used='' uuids=''
	read_mounts
	list_arrays
	for one in $arrays; do
		show_array "$one"
	done
	for one in $sets; do
		get "$run/$one.failed"
		! set_is_up "$one" || value=
		say "data set $one${value:+: $value}"
		each volume "$one" show_volume
	done
	say disks
	list_disks
	for one in $disks; do
		show_disk "$one"
	done
	for one in ${mirror:+root} $sets; do
		[ ! -e "$state/$one.replacing" ] || say "the disk replacement in $one is incomplete; unless lpmos-disks replace is still running, run it again"
	done
	[ ! -e "$state/notes" ] || cat "$state/notes"
	get "$run/outcome"
	say "${value:-no report sent since boot}"
}

case ${1:-}:$# in
status:1) read_plan && status ;;
mount:1) read_plan && mount_sets ;;
report:1) read_plan && report_once ;;
watch:1) read_plan && watch ;;
replace:*) shift && read_plan && replace "$@" ;;
help:1 | -h:1 | --help:1) usage ;;
*)
	usage >&2
	exit 2
	;;
esac
