case $1 in abort-*) exit 0 ;; esac

getent group lpmos >/dev/null || groupadd --system lpmos
getent passwd lpmos >/dev/null ||
  useradd --system --gid lpmos --home-dir /var/lib/lpmos --no-create-home --shell /usr/sbin/nologin --comment 'LPMOS node' lpmos

# lpmos setup writes to this file. If the package owned it, upgrades would stop to ask about that.
[ -e /etc/lpmos/lpmos.yaml ] || install -D -m 644 /usr/share/lpmos/lpmos.yaml /etc/lpmos/lpmos.yaml

if set_up_by_hand; then
  cat <<'END'
This host has a manually installed node, which was not changed. To switch it to
the package and keep its data and configuration, take a backup and run as root:

  systemctl disable --now lpmos
  rm /etc/systemd/system/lpmos.service /usr/local/bin/lpmos
  /usr/bin/lpmos setup

END
  exit 0
fi

# A version that refuses the configuration would not start, so the old one has to keep running.
if ! refusal=$(/usr/bin/lpmos config check --config /etc/lpmos/lpmos.yaml 2>&1); then
  cat >&2 <<END
The new version of LPMOS refuses /etc/lpmos/lpmos.yaml:

$refusal

The node was not restarted. If it is running, it keeps running the old version.
Correct the file before the next restart or reboot, and then run as root:

  lpmos config check && lpmos setup --upgrade && systemctl try-restart lpmos

END
  exit 0
fi

# The old version is still running, and only its backup allows a rollback. This also updates the backup timer.
timeout -k 20 300 /usr/bin/lpmos setup --upgrade ||
  echo 'Warning: lpmos setup --upgrade failed, so there may be no backup from just before this upgrade. Continuing.' >&2

if booted; then
  systemctl daemon-reload || true
  # A node may wait for its peers for ever, and the package manager must not.
  systemctl is-enabled lpmos.service | grep -q masked || timeout 90 systemctl try-restart lpmos.service ||
    echo 'The LPMOS node is not ready after restarting. Check journalctl -u lpmos before you upgrade the next node.' >&2
fi
if ! systemctl -q is-enabled lpmos.service 2>/dev/null && ! { booted && systemctl -q is-active lpmos.service; }; then
  echo 'LPMOS is installed but not running. To choose a network and start the service, run: sudo lpmos setup'
fi
