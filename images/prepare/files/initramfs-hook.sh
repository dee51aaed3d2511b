#!/bin/sh
# From lpmos image prepare. If mdadm.conf names no array, mdadm's hook lists those of every disk that is
# plugged in. A used replacement disk would then add a second array of the same name, which mdadm refuses.
if [ "${1:-}" = prereqs ]; then
	exit 0 # the hooks in /etc run after those of packages
fi
conf=$DESTDIR/etc/mdadm/mdadm.conf
if [ -f "$conf" ] && ! grep -qs '^ARRAY' /etc/mdadm/mdadm.conf; then
	sed -i '/^ARRAY/d; /^[[:space:]]*spares=/d' "$conf"
fi
