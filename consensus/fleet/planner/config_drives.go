package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A rented server often has its provider's first-boot data on a drive that its owner cannot remove. cloud-init would
// take that drive instead of the seed, so the agent writes the settings into the root filesystem, which comes first.

// overrideConfigDrives reports whether the new OS will ignore the first-boot data on all other drives. Otherwise, it
// warns of those that would win.
func overrideConfigDrives(p *wire.Plan, m *planning.Machine, img *planning.Image) bool {
	drives := remainingConfigDrives(p, m)
	hasOwnData := len(p.FirstBoot.SSHKeys) > 0 || p.FirstBoot.UserData != "" // or the user may rely on the provider's
	if len(drives) == 0 || !hasOwnData {
		return false
	}
	isCloudInit := img.System() == wire.ConfigCloudInit && !p.Layout.NoSeed
	// The agent cannot edit an encrypted root.
	if isCloudInit && m.Inventory.Version >= wire.VersionConfigDrives && p.Encryption == nil {
		p.FirstBoot.Root = writableRoot(img.Facts)
	}
	for _, d := range drives {
		// Among the volumes labeled cidata, cloud-init takes the one whose device name sorts last.
		wins := d.Label == wire.ConfigDriveLabel || d.Name > p.Erase.Name
		switch {
		case p.FirstBoot.Root != nil:
			note(p, found("config_drive_ignored", "drive", d.Name, "label", d.Label))
		case isCloudInit && wins:
			warn(p, found("lockout", "because", found("config_drive_wins", "drive", d.Name, "label", d.Label, "image", img.Name)))
		case img.System() == "" && d.Label == wire.ConfigDriveLabel: // addOldSeeds warns of the others
			warn(p, found("config_drive_may_win", "drive", d.Name, "label", d.Label))
		}
	}
	return p.FirstBoot.Root != nil
}

// remainingConfigDrives are those that the plan neither erases nor relabels.
func remainingConfigDrives(p *wire.Plan, m *planning.Machine) []wire.ConfigDrive {
	storage := m.Inventory.HostStorage()
	if storage == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(storage.ConfigDrives), func(drive wire.ConfigDrive) bool {
		isErased := slices.ContainsFunc(p.Disks(), func(d wire.PlanDisk) bool { return d.DiskID == drive.Disk })
		isRelabeled := slices.ContainsFunc(p.Relabel, func(d wire.SeedDisk) bool { return d.DiskID == drive.Disk })
		return isErased || (isRelabeled && drive.Label != wire.ConfigDriveLabel)
	})
}

// writableRoot returns the image's root partition, or nil if the agent cannot mount it, as with LVM.
func writableRoot(facts *wire.ImageFacts) *wire.IgnitionPlace {
	for _, part := range facts.Partitions {
		isRoot := slices.Contains(facts.Mounts, wire.ImageMount{Partition: part.Number, Path: "/"})
		if isRoot && slices.Contains([]string{"ext4", "btrfs", "xfs"}, part.Filesystem) {
			return &wire.IgnitionPlace{Partition: part.Number, Filesystem: part.Filesystem}
		}
	}
	return nil
}
