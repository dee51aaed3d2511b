package api

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
)

// warnOfReplacedNIC adds a warning if the machine has lost a NIC that its OS is configured for.
func warnOfReplacedNIC(v *types.Machine, os *loginSource) {
	switch {
	case os == nil:
	case v.Rival != nil:
		v.SameMachineWarning = replacedNICText(v.Name, os, v.BootMAC, v.IDs.MACs, v.Rival.MACs)
	case !v.UnseenSince.IsZero() && os.task != nil && os.task.TargetMAC != "":
		// A new NIC raises no ID conflict if the UUID and the serial number still match.
		text := replacedNICText(v.Name, os, os.task.TargetMAC, []string{os.task.TargetMAC}, v.IDs.MACs)
		if text != "" {
			v.Troubles = append(v.Troubles, text)
		}
	}
}

func replacedNICText(name string, os *loginSource, bootMAC string, oldMACs, newMACs []string) string {
	configured := bootMAC // without network settings, cloud-init configures only the boot NIC
	if os.task != nil && os.task.Plan != nil {
		firstBoot := os.task.Plan.FirstBoot
		if firstBoot.NetworkConfig != "" || firstBoot.System != "" {
			configured = strings.ToLower(fmt.Sprint(firstBoot.NetworkConfig, firstBoot.Links))
		}
	}
	var gone []string
	for _, mac := range oldMACs {
		if strings.Contains(configured, mac) && !slices.Contains(newMACs, mac) {
			gone = append(gone, mac)
		}
	}
	if len(gone) == 0 {
		return ""
	}
	return fmt.Sprintf("the OS on %s selects its NIC by MAC address (%s), so it may have no network with a replacement NIC; "+
		"log in on the console, and put the new MAC address in its network configuration", name, strings.Join(gone, ", "))
}
