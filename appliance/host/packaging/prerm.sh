# During an upgrade the node runs on until the new files are in place.
case $1 in remove | 0) ;; *) exit 0 ;; esac
if set_up_by_hand; then exit 0; fi

# The backups and their passphrase stay. A timer that an admin wrote, or that runs another program, is not the package's.
backup=/etc/systemd/system/lpmos-backup
if grep -qs '^# Written by lpmos setup' $backup.service && grep -q "'/usr/bin/lpmos backup " $backup.service; then
  if booted; then
    systemctl stop lpmos-backup.timer lpmos-backup.service || true
    systemctl reset-failed lpmos-backup.service 2>/dev/null || true
  fi
  systemctl -q disable lpmos-backup.timer 2>/dev/null || true
  rm -f $backup.service $backup.timer /var/lib/systemd/timers/stamp-lpmos-backup.timer
  echo 'Scheduled backups were turned off. Existing backups were kept, and need /etc/lpmos/passphrase, which a purge deletes.'
fi

if booted; then
  systemctl stop lpmos.service
  systemctl reset-failed lpmos.service 2>/dev/null || true
fi
systemctl -q disable lpmos.service 2>/dev/null || true
