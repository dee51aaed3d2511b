if [ "$1" = purge ] && set_up_by_hand; then
  echo 'Data, configuration and user were kept: /etc/systemd/system/lpmos.service uses them.'
elif [ "$1" = purge ] && [ -d /var/lib/lpmos ] && ! flock -n /var/lib/lpmos true; then
  # The package's service has stopped by now, so this lock is that of lpmos up, another unit or a container.
  echo 'Data, configuration and user were kept: a node is still running in /var/lib/lpmos.'
elif [ "$1" = purge ]; then
  # The data directory may be a mount point, which can only be emptied.
  rm -rf --one-file-system /var/lib/lpmos /var/lib/private/lpmos /etc/lpmos \
    /etc/systemd/system/lpmos.service /etc/systemd/system/lpmos.service.d || true
  if getent passwd lpmos >/dev/null; then userdel lpmos || true; fi
  if getent group lpmos >/dev/null; then groupdel lpmos || true; fi
fi
if booted; then systemctl daemon-reload || true; fi
