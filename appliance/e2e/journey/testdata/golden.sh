#!/bin/sh
# The setup script of the golden Debian 13. Its service publishes the kernel release that the script saw.
set -eu
apt-get install -y hello
uname -r >/var/log/audit/golden
cat >/etc/systemd/system/golden.service <<UNIT
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=cp /var/log/audit/golden /run/golden

[Install]
WantedBy=multi-user.target
UNIT
systemctl enable golden
