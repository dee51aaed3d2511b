package install

import (
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// ipv6OnlyHook turns IPv4 off in the NetworkManager profiles that cloud-init has written with IPv6 alone. They have no
// [ipv4] section, which NetworkManager takes for DHCP. On later boots, and without NetworkManager, it finds nothing.
const ipv6OnlyHook = `#cloud-boothook
#!/bin/sh
for file in /etc/NetworkManager/system-connections/cloud-init-*.nmconnection; do
  grep -qsFx '[ipv6]' "$file" || continue
  grep -qFx '[ipv4]' "$file" && continue
  printf '\n[ipv4]\nmethod=disabled\n' >>"$file"
  timeout 20 nmcli connection load "$file" || continue
  device=$(timeout 20 nmcli -g GENERAL.DEVICES connection show uuid "$(sed -n 's/^uuid=//p' "$file")")
  [ -z "$device" ] || timeout 20 nmcli device reapply "$device"
done
exit 0
`

// ipv6OnlyPart is the part of the vendor data with that hook, or "" if no interface needs it.
func ipv6OnlyPart(networkConfig string) string {
	if !strings.Contains(networkConfig, wire.IPv6Only) {
		return ""
	}
	return archivePart("text/cloud-boothook", "lpmos-ipv6-only", ipv6OnlyHook)
}
