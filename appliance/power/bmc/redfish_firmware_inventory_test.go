package bmc

import (
	"fmt"
	"strings"
	"testing"
)

// firmwareTree has one image for each "ID|Name|Version|State".
func firmwareTree(images ...string) storageTree {
	tree := storageTree{"/redfish/v1": `{"UpdateService":</up>}`, "/up": `{"FirmwareInventory":</fw/>}`,
		"/sys": `{"PowerState":"On","Model":"R1","BiosVersion":" 1.8.2 ","Links":{"ManagedBy":[</bmc>]}}`,
		"/bmc": `{"FirmwareVersion":"iLO 6 v1.66"}`}
	links := []string{"</fw/gone>", "<>"}
	for _, image := range images {
		p := strings.Split(image+"|", "|")
		tree["/fw/"+p[0]] = fmt.Sprintf(`{"Id":%q,"Name":%q,"Version":%q,"Status":{"State":%q}}`, p[0], p[1], p[2], p[3])
		links = append(links, "</fw/"+p[0]+"/>")
	}
	return tree.with("/fw", `{"Members":[`+strings.Join(links, ",")+`]}`)
}

func TestFirmwareInventoryHasOnlyRunningImages(t *testing.T) {
	for want, tree := range map[string]storageTree{
		"[{BIOS 2} {NIC 3}]": firmwareTree("Current-1|BIOS|2", "Installed-1|BIOS|2", "Previous-1|BIOS|1", "Available-1|BIOS|3",
			"Installed-2|NIC - 52:54:00:0A:00:01|3"),
		"[{System ROM 2} {Battery Backup Unit 1}]": firmwareTree("1|System ROM|2", "2|Redundant System ROM|1", "3|NIC|N/A", "4||0",
			"5|Battery Backup Unit|1"),
		"[{BMC 2}]": firmwareTree("BMC-Primary|BMC|2", "BMC-Primary-Pending|BMC|3", "BMC-2|BMC|1|StandbySpare", "UEFI|UEFI|-*",
			"PSU|PSU|0|Absent", "Golden_BMC|BMC Golden|1", "CPLD|CPLD|Not Present"),
		"[{GPU_1 9}]": firmwareTree("GPU_1|Software Inventory|9").with("/fw/null", `{"Version":null}`),
	} {
		inventory, err := tree.driver().FirmwareInventory(t.Context())
		if got := fmt.Sprint(inventory.Components); err != nil || got != want || inventory.Model != "R1" {
			t.Errorf("got %+v (%v), want %s", inventory, err, want)
		}
	}
}

func TestFirmwareInventoryIsNeverPartial(t *testing.T) {
	for name, tree := range map[string]storageTree{
		"a member fails":    firmwareTree("1|BIOS|2", "2|NIC|3").with("/fw/2", "500"),
		"no update service": firmwareTree("1|BIOS|2").with("/redfish/v1", "{}"),
		"no inventory":      firmwareTree("1|BIOS|2").with("/up", "{}"),
		"forbidden":         firmwareTree("1|BIOS|2").with("/fw", "403"),
	} {
		if inventory, err := tree.driver().FirmwareInventory(t.Context()); KindOf(err) == "" || inventory.Components != nil {
			t.Errorf("%s: got %+v (%v), want only a BMC error", name, inventory, err)
		}
	}
}
