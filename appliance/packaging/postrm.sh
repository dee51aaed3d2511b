if [ "$1" = purge ] && set_up_by_hand; then
  echo 'Data, configuration and user were kept: /etc/systemd/system/lpmos.service uses them.'
elif [ "$1" = purge ]; then
  # The data directory may be a mount point, which can only be emptied.
  rm -rf --one-file-system /var/lib/lpmos /var/lib/private/lpmos /etc/lpmos \
    /etc/systemd/system/lpmos.service /etc/systemd/system/lpmos.service.d || true
  if getent passwd lpmos >/dev/null; then userdel lpmos || true; fi
  if getent group lpmos >/dev/null; then groupdel lpmos || true; fi
fi
if booted; then systemctl daemon-reload || true; fi
