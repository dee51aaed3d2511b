package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// sameTalosInstall is sameInstall for a disk to which LPMOS wrote Talos. Talos creates its STATE and EPHEMERAL
// partitions itself, and may encrypt them.
func (s *State) sameTalosInstall(id wire.DiskID, shown, found wire.Contents, m *Machine) bool {
	if s.level < LevelObserved || !m.hasTalosOn(id) {
		return false
	}
	shown.Partitions = withoutTalosVolumes(shown.Partitions)
	found.Partitions = withoutTalosVolumes(found.Partitions)
	if found.OS == "" || found.OS == "unknown Linux" { // the agent guesses from the file systems
		shown.OS = found.OS
	}
	return sameInstall(shown, found, m)
}

func (m *Machine) hasTalosOn(id wire.DiskID) bool {
	return m.Installed != nil && m.Installed.Disk == id && m.Installed.Config.Talos()
}

// withoutTalosVolumes returns a copy without one STATE and one EPHEMERAL partition.
func withoutTalosVolumes(all []wire.Partition) []wire.Partition {
	rest := slices.Clone(all)
	for _, label := range []string{"STATE", "EPHEMERAL"} {
		i := slices.IndexFunc(rest, func(p wire.Partition) bool { return p.Label == label })
		if i >= 0 && slices.Contains([]string{"", "xfs", "ext4", "luks"}, rest[i].Filesystem) {
			rest = slices.Delete(rest, i, i+1)
		}
	}
	return rest
}
