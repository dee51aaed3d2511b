package view

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
)

// imageFastBoot says whether an image can be started by a fast boot. It is empty if nobody has looked.
func imageFastBoot(f *wire.ImageFacts) string {
	switch {
	case f == nil || (f.Entry == nil && f.NoEntry == ""):
		return ""
	case f.Entry == nil:
		return "not possible: " + f.NoEntry
	case f.Config.Silent() || f.NoSeed != "":
		return "not possible: the OS cannot report its first boot"
	case len(f.Entry.Signers) == 0:
		return "possible without Secure Boot: the kernel is not signed"
	case f.UEFI && len(f.LoaderSigners) == 0:
		return "possible without Secure Boot: the bootloader is not signed"
	}
	return "possible"
}

// mirrorText says whether an image can be installed on a mirror. It is empty if nobody has looked.
func mirrorText(f *wire.ImageFacts) string {
	switch {
	case f == nil:
		return ""
	case f.MirrorReady:
		return "ready"
	case f.Config == wire.ConfigCoreOS:
		return "ready: the OS creates the mirror at first boot"
	case f.Config == wire.ConfigFlatcar:
		return "not possible: Flatcar only boots from a single disk"
	case f.Config.Talos():
		return "not possible from an image: use a boot profile so that Talos installs itself on the mirror"
	case f.Preparation != nil && f.Preparation.NoMirror != "" && f.OS != "":
		return "not ready: the image cannot be mirrored because " + f.Preparation.NoMirror
	case f.NoMirror != "":
		return "not ready: " + f.NoMirror
	}
	return ""
}

func lacksFirmware(f *wire.ImageFacts) (drivers []string) {
	if f == nil {
		return nil
	}
	for _, d := range f.Drivers {
		if d.LacksFirmware != "" {
			drivers = append(drivers, d.Name)
		}
	}
	return drivers
}

func processorText(f *wire.ImageFacts) string {
	if f == nil || planner.CPULevelOf(f) < 2 {
		return ""
	}
	return fmt.Sprint("x86-64-v", planner.CPULevelOf(f))
}
