package finding

import "github.com/lpmos/lpmos/agent/wire"

// relayedArg marks a finding that takes its next step from relayedSteps.
const relayedArg = "relayed"

const restartAgent = "; reboot the server into its old OS or a rescue system, and run the command again"

// relayedSteps replace the next steps that need a network boot, such as lpmos erase and boot profiles. The server of
// a relayed install cannot reach a node.
var relayedSteps = map[string]string{
	"agent_without_ipv6":            restartAgent,
	"agent_without_network_repair":  restartAgent,
	"bios_may_start_other_disk":     "; do not reorder the disks in the BIOS; to erase the old OS too, add --erase-others",
	"disk_locked":                   "; unlock it, or omit --erase-others",
	"disk_locked_by_tcg":            "; unlock it, or omit --erase-others",
	"erase_first":                   "select a disk with --disk, or wipe the disks from a rescue system first",
	"no_ignition_partition":         "; use the distribution's bare-metal image",
	"no_tpm":                        "; enable TPM 2.0 in the firmware setup and run the command again, or use an image without encryption",
	"old_agent":                     restartAgent,
	"offer_unknown":                 restartAgent,
	"old_half_stays":                "; add --erase-others to erase all other disks too",
	"old_half_stays_without_mirror": "; add --mirror to use both disks, or --erase-others to erase all other disks too",
	"same_uuids":                    "; remove the affected disks, or add --erase-others, which destroys the data on all other disks",
	"talos_cannot_mirror":           "; install without a mirror",
	"unidentified":                  "; give the disk a serial number, or attach it to another controller",
	"use_4096_byte_image":           "use an image for 4096-byte sectors, or switch the disk to 512-byte sectors (nvme format, or in its RAID controller)",
	"use_metal_image":               "use a bare-metal image (often called generic or metal)",
}

// MarkRelayed gives a finding, its reasons and its hints the next steps for a relayed install.
func MarkRelayed(f *wire.Finding) {
	if relayedSteps[f.Kind] != "" {
		if f.Args == nil {
			f.Args = map[string]string{}
		}
		f.Args[relayedArg] = "true"
	}
	for _, list := range [][]wire.Finding{f.Because, f.Hints} {
		for i := range list {
			MarkRelayed(&list[i])
		}
	}
}
