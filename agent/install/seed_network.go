package install

import _ "embed" // for the script

//go:embed seed_network.py
var networkRepair string

// networkRepairPart is the part of the vendor data that restores the settings which cloud-init loses when it converts
// the network configuration for NetworkManager. Plain DHCP needs it only if the NIC appeared too late for cloud-init,
// which then names the ifcfg file after the ID in seedFiles.
func networkRepairPart(networkConfig string) string {
	isNeeded := "[ -d /etc/NetworkManager ]"
	if networkConfig == "" {
		isNeeded += " && [ -e /etc/sysconfig/network-scripts/ifcfg-lpmos ]"
		networkConfig = "ethernets: {lpmos: {dhcp4: true}}"
	}
	return mimePart("text/cloud-boothook", "lpmos-network", `#cloud-boothook
#!/bin/sh
`+isNeeded+` || exit 0
python=$(`+cloudInitPython+`)
exec $python - <<'EOF'
`+networkRepair+"\nrepair("+quote(networkConfig)+")\nEOF\n")
}
