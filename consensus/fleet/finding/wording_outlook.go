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

// aboutOutlook has the sentences of those verdicts, and of their reasons.
var aboutOutlook = Wording{
	WillComeBack:    "the system will come back: its loader, programs and drivers fit this machine",
	WillNotComeBack: "the system will not come back, because {because}",
	CouldNotTell:    "could not tell whether the system will come back: {because}",

	"add_package":           "|use a newer system, or add the package that has it with lpmos image prepare {image} --package NAME",
	"cards_unknown":         "it is not known which network cards it will use",
	"devices_unchecked":     "it is not known which devices the drivers of image {image} take",
	"disk_not_found":        "{because}: it would not find {holds}",
	"driver_too_old":        "the driver {driver} of image {image} ({kernel}) does not know {device} ({id})",
	"driver_unknown":        "it is not known which driver {device} needs",
	"firmware_unchecked":    "image {image} may lack a firmware file for {device} ({driver})",
	"hardware_unknown":      "the machine has not reported its hardware|; netboot it",
	"initramfs_unchecked":   "the initramfs of image {image} could not be read, and has to have the driver for {device} ({driver})",
	"kernel_refuses_device": "the kernel of image {image} ({kernel}) refuses {device} ({id}), which Red Hat has switched off",
	"no_driver":             "the kernel of image {image} ({kernel}) has no driver for {device} ({driver}[, {id}])",
	"no_firmware":           "image {image} lacks the firmware for {device} ({driver} asks for {file})",
	"no_network":            "{because}: the system would have no network",
	"not_in_initramfs":      "the initramfs of image {image} has no driver for {device} ({driver})",
	"prepare_for_metal":     "|add what servers need with lpmos image prepare {image} --for-metal",
	"processor_too_old":     "image {image} needs a processor of level x86-64-v{level}, and this one lacks {flags}|; use a system that is built for older processors[, such as {instead}]",
	"processor_unknown":     "image {image} needs a processor of level x86-64-v{level}, and the features of this one are not known",
	"safe_mode":             "image {image} lacks the firmware for {device} ({driver} asks for {file}), which will run in safe mode, with one queue",
	"subsystem_unknown":     "the driver {driver} of image {image} takes only some boards with the chip of {device} ({id})|; netboot the machine, so that it reports which one it has",
	"switch_vmd_off":        "the disk is behind Intel VMD|, which you can switch off in the machine's setup",
	"use_metal_image":       "|use an image that is made for servers (often called generic or metal), or the system's own installer with a profile",
	"use_newer_kernel":      "|use a newer release of the system",
	"use_other_kernel":      "|use AlmaLinux, which has switched it on again, or a system of another family",
}
