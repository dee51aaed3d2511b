package ignition

import "strings"

const reportScriptPath = "/etc/lpmos/report-up"

// reportUnit does not wait for network-online.target, because an unplugged NIC delays that target for minutes. The unit
// does not block the boot either.
const reportUnit = `[Unit]
Description=Report the first boot to LPMOS
ConditionPathExists=` + reportScriptPath + `
After=network.target sshd-keygen.target sshd-keygen.service

[Service]
ExecStart=/bin/sh ` + reportScriptPath + `

[Install]
WantedBy=multi-user.target
`

// reportScript posts to whichever node answers first, with curl, which both systems have. It then removes
// itself, so that later boots do not report. Without an answer it tries again at the next boot.
func reportScript(homes []string) string {
	var quoted []string
	for _, home := range homes {
		quoted = append(quoted, "'"+strings.ReplaceAll(home, "'", `'\''`)+"'")
	}
	return `tries=0
while [ "$tries" -lt 200 ]; do
	set --
	for kind in ed25519 ecdsa rsa; do
		key=/etc/ssh/ssh_host_${kind}_key.pub
		[ ! -r "$key" ] || set -- "$@" --data-urlencode "pub_key_$kind@$key"
	done
	for home in ` + strings.Join(quoted, " ") + `; do
		if curl --silent --fail --globoff --noproxy '*' --max-time 5 --output /dev/null --data-urlencode "hostname=$(uname -n)" "$@" "$home"; then
			rm -f "$0"
			exit 0
		fi
	done
	tries=$((tries + 1))
	sleep 5
done
echo "no LPMOS node responded" >&2
`
}
