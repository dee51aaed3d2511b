package inspect

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// configurer notes what sets up the system at its first boot, and as whom one logs in.
func (l *inspector) configurer() {
	f := l.facts
	f.Network = &wire.ImageNetwork{}
	switch {
	case l.has("USR-A") && l.has("OEM"):
		f.Config, f.User, l.setup = wire.ConfigFlatcar, "core", "Ignition"
	case l.setup == "Ignition" && l.has("boot"):
		f.Config, f.User = wire.ConfigCoreOS, "core"
	case l.has("META") && l.system == nil:
		l.setup = "Talos"
		f.Config, f.ConfigNote = talos(l.kernelArg("talos.platform"))
	case l.system == nil && l.windows():
		f.Config = wire.ConfigWindows
	case l.system == nil:
		f.ConfigNote = l.whyNoSystem()
	default:
		l.cloudInit()
	}
}

// has reports whether a partition or its file system has this name.
func (l *inspector) has(name string) bool {
	return slices.ContainsFunc(l.facts.Partitions, func(p wire.Partition) bool { return p.Label == name || p.FSLabel == name })
}

func talos(platform string) (config wire.Configurer, note string) {
	switch platform {
	case "nocloud":
		return wire.ConfigTalos, ""
	case "metal":
		return wire.ConfigTalosMetal, ""
	case "":
		return wire.ConfigTalos, "the Talos platform could not be detected, and LPMOS can configure only the nocloud image"
	}
	return wire.ConfigNone, "this Talos image is for the " + platform + " platform, not nocloud"
}

// windows reports whether the image has the Windows bootloader, or a Windows file system and no Linux file system.
func (l *inspector) windows() bool {
	ntfs := slices.ContainsFunc(l.facts.Partitions, func(p wire.Partition) bool {
		return p.Filesystem == "ntfs" || p.Filesystem == "bitlocker"
	})
	return l.loaders.windows || (ntfs && l.unread == "")
}
