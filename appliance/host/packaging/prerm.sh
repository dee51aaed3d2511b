# During an upgrade the node runs on until the new files are in place.
case $1 in remove | 0) ;; *) exit 0 ;; esac
if set_up_by_hand; then exit 0; fi

if booted; then
  systemctl stop lpmos.service
  systemctl reset-failed lpmos.service 2>/dev/null || true
fi
systemctl -q disable lpmos.service 2>/dev/null || true
