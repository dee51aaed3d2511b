package finding

import "github.com/lpmos/lpmos/agent/wire"

// The kinds that say whether an installed system will come back. A plan has at most one of them.
const (
	WillComeBack    = "will_come_back"
	WillNotComeBack = "will_not_come_back"
	CouldNotTell    = "could_not_tell"
)

// Concerns words what makes a plan likely to go wrong. p may be nil.
func Concerns(p *wire.Plan) (concerns []string) {
	if p == nil {
		return nil
	}
	for _, f := range p.Findings {
		if f.Kind == WillNotComeBack {
			concerns = append(concerns, Text(f))
		}
	}
	return concerns
}

// Reasons words what a finding rests on.
func Reasons(f wire.Finding) string { return current.value("because", f) }

// aboutBootCheck has the sentences of those verdicts, and of their reasons.
var aboutBootCheck = Wording{
	WillComeBack:    "the OS will boot: its bootloader, binaries and drivers are compatible with this machine",
	WillNotComeBack: "the OS will not boot because {because}",
	CouldNotTell:    "boot not verified: {because}",

	"add_package":           "|use a newer OS, or add the missing package with lpmos image prepare {image} --package NAME",
	"cards_unknown":         "cannot determine which NICs the OS will use",
	"devices_unchecked":     "cannot determine which devices the drivers in image {image} support",
	"disk_not_found":        "{because}, so the OS would not find {holds}",
	"driver_too_old":        "the {driver} driver in image {image} ({kernel}) does not support {device} ({id})",
	"driver_unknown":        "cannot determine which driver {device} requires",
	"drivers_may_be_needed": "a machine that has not reported its hardware may also need drivers",
	"firmware_unchecked":    "image {image} may lack a firmware file for {device} ({driver})",
	"hardware_unknown":      "the machine has not reported its hardware|; network boot the machine",
	"initramfs_unchecked":   "could not read the initramfs in image {image}, which must include the driver for {device} ({driver})",
	"kernel_refuses_device": "Red Hat disabled support for {device} ({id}) in the kernel of image {image} ({kernel})",
	"no_driver":             "the kernel in image {image} ({kernel}) has no driver for {device} ({driver}[, {id}])",
	"no_firmware":           "image {image} is missing firmware for {device} ({driver} requires {file})",
	"no_network":            "{because}, so the OS would have no network",
	"not_in_initramfs":      "the initramfs of image {image} has no driver for {device} ({driver})",
	"on_machine":            "on machine {machine}, {because}",
	"prepare_for_metal":     "|add server drivers and firmware with lpmos image prepare {image} --for-metal",
	"processor_too_old":     "image {image} requires an x86-64-v{level} CPU, and this CPU lacks {flags}|; use an OS that supports older CPUs[, such as {instead}]",
	"processor_unknown":     "image {image} requires an x86-64-v{level} CPU, and this machine's CPU features are unknown",
	"safe_mode":             "image {image} is missing firmware for {device} ({driver} requires {file}), so the device will run in safe mode with a single queue",
	"safe_mode_with_lacp":   "{because} and cannot join an 802.3ad (LACP) bond",
	"subsystem_unknown":     "the {driver} driver in image {image} supports only some boards that use the chip in {device} ({id})|; network boot the machine to detect the exact board",
	"switch_vmd_off":        "the disk is behind Intel VMD|; you can disable VMD in the firmware setup",
	"use_metal_image":       "|use a bare-metal image (often called generic or metal), or run the distribution's installer with a boot profile",
	"use_newer_kernel":      "|use a newer OS release",
	"use_other_kernel":      "|use AlmaLinux, which re-enables this device, or a distribution that is not based on RHEL",
}
