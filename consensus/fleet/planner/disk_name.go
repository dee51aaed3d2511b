package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/consensus/fleet/wwn"
)

// isNamed reports whether the words name this disk: by its serial number, its WWN, or
// what udev calls it below /dev/disk.
func isNamed(d wire.Disk, want string) bool {
	if want == "" {
		return false
	}
	if strings.EqualFold(d.Serial, want) || strings.EqualFold(d.WWN, want) || strings.EqualFold(d.Path, want) || wwn.Same(d.WWN, want) {
		return true
	}
	if path, ok := strings.CutPrefix(want, "/dev/disk/by-path/"); ok {
		return d.Path != "" && (path == d.Path || path == d.Path+".0") // udev has two links for an ATA disk
	}
	id, ok := strings.CutPrefix(want, "/dev/disk/by-id/")
	if !ok {
		return false
	}
	if udevName(d) == want {
		return true
	}
	// ata-MODEL_SERIAL, nvme-MODEL_SERIAL, scsi-SVENDOR_MODEL_SERIAL (60-persistent-storage.rules)
	return d.Serial != "" && strings.HasSuffix(id, "_"+strings.ReplaceAll(d.Serial, " ", "_"))
}

// namesKnownDisk reports whether the text, or a part of it between commas, is the serial number of a disk that the
// machine has or was installed with. A serial that looks like a size must not choose another disk once its own is gone.
func namesKnownDisk(m *planning.Machine, text string) bool {
	known := slices.Clone(m.Begun)
	for _, d := range m.Inventory.Disks {
		known = append(known, d.ID())
	}
	if m.Installed != nil {
		known = append(known, disksOfInstall(m.Installed)...)
	}
	for _, name := range append(settings.DiskNames(text), text) {
		if slices.ContainsFunc(known, func(id wire.DiskID) bool { return strings.EqualFold(id.Serial, name) }) {
			return true
		}
	}
	return false
}

func disksOfInstall(installed *planning.Installed) []wire.DiskID {
	ids := []wire.DiskID{installed.Disk}
	if installed.Storage.Mirror != nil {
		ids = append(ids, installed.Storage.Mirror.Second)
	}
	for _, set := range installed.Storage.Data {
		for _, part := range set.Parts {
			ids = append(ids, part.Disk)
		}
	}
	for _, members := range installed.Members {
		ids = append(ids, members...)
	}
	return ids
}

// ListDisksFor is ListDisks for somebody whose text has found no disk. If that looks like a WWN, it adds the WWNs.
func ListDisksFor(want string, disks []wire.Disk) string {
	if len(disks) == 0 || !wwn.Resembles(want) {
		return ListDisks(disks)
	}
	var lines []string
	for _, d := range disks {
		line := ListDisks([]wire.Disk{d})
		switch {
		case d.WWN == "":
			line += ", no WWN"
		case d.Serial != "": // or else it is listed by its WWN
			line += ", WWN " + d.WWN
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}
