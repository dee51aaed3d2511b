package install

import _ "embed" // for the script

//go:embed seed_network.py
var networkRepair string

// networkRepairPart is the part of the vendor data that restores the settings which cloud-init loses when it converts
// the network configuration for NetworkManager. It is "" for plain DHCP, which loses nothing.
func networkRepairPart(networkConfig string) string {
	if networkConfig == "" {
		return ""
	}
	return archivePart("text/cloud-boothook", "lpmos-network", `#cloud-boothook
#!/bin/sh
[ -d /etc/NetworkManager ] || exit 0
python=$(sed -n '1s/^#! *//p' "$(command -v cloud-init)")
exec $python - <<'EOF'
`+networkRepair+"\nrepair("+quote(networkConfig)+")\nEOF\n")
}
