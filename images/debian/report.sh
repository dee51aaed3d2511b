cat >/etc/lpmos-up.sh <<"END"
form=hostname=$(uname -n)
for kind in ed25519 ecdsa rsa; do
  form="$form&pub_key_$kind=$(cut -d " " -f 1,2 /etc/ssh/ssh_host_${kind}_key.pub | sed s/+/%2B/g)"
done
for try in $(seq 5760); do
  if command -v curl >/dev/null; then
    curl -sf -m 10 -o /dev/null -d "$form" {{up}} && break
  else
    wget -q -t 1 -T 10 -O /dev/null --post-data="$form" {{up}} && break
  fi
  sleep 5
done
systemctl disable lpmos-up
rm /etc/systemd/system/lpmos-up.service /etc/lpmos-up.sh
END
chmod 600 /etc/lpmos-up.sh
cat >/etc/systemd/system/lpmos-up.service <<"END"
[Unit]
Description=Report the first boot to LPMOS
After=network-online.target ssh.service sshd.service
Wants=network-online.target
[Service]
Type=oneshot
ExecStart=/bin/sh /etc/lpmos-up.sh
[Install]
WantedBy=multi-user.target
END
systemctl enable lpmos-up
