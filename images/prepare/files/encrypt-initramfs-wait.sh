#!/bin/sh
# From lpmos image prepare: wait for every encrypted volume, and let mdadm start degraded arrays meanwhile. cryptroot,
# which runs next, waits only until the root is open, and the time at its prompt counts against the root's timeout.
if [ "${1:-}" = prereqs ]; then
	exit 0
fi

find_missing() {
	while read -r name source _; do
		case $name in
		lpmos-*) blkid -l -t "$source" -o device >/dev/null || return 0 ;;
		esac
	done </cryptroot/crypttab
	return 1
}

seconds=0
while [ $seconds -lt 180 ] && find_missing; do
	[ $seconds != 5 ] || echo "Waiting for the encrypted volume $name ($source)"
	sleep 1
	seconds=$((seconds + 1))
	[ ! -x /scripts/local-block/mdadm ] || /scripts/local-block/mdadm
done

# cryptroot prompts only on the last console, but the kernel log reaches all of them. "quiet" hides all but errors.
level=5
[ "${quiet:-}" != y ] || level=3
read -r consoles </sys/class/tty/console/active
echo "<$level>lpmos: unlocking the disk; if the boot stops here, type the recovery key on console ${consoles##* }" >/dev/kmsg
exit 0
