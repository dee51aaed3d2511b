package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// seedName is the GPT name of the partition with the first-boot data.
const seedName = "LPMOS-SEED"

// IsEncrypted reports whether LPMOS has encrypted the machine's OS. Without a record of an install, its disks tell.
// Safeguards use it, so that no report can lift them. Views use AppearsEncrypted.
func IsEncrypted(m *Machine) bool {
	if m.Installed != nil {
		return m.Installed.Encrypted
	}
	isEncrypted := func(d wire.Disk) bool { return planning.IsEncrypted(d.Contents) }
	return m.Inventory != nil && slices.ContainsFunc(m.Inventory.Disks, isEncrypted)
}

// asEncrypted returns the contents of an image as the agent finds them after an encrypted install. Each encrypted
// partition has taken in the placeholder before it.
func asEncrypted(c wire.Contents, e *wire.Encryption) wire.Contents {
	isPlaceholder := func(p wire.Partition) bool { return p.Label == wire.HeaderLabel }
	c.Partitions = slices.DeleteFunc(slices.Clone(c.Partitions), isPlaceholder)
	for i, p := range c.Partitions {
		if slices.Contains(e.Partitions, p.Number) {
			p.StartBytes -= wire.HeaderBytes
			p.SizeBytes += wire.HeaderBytes
			p.Filesystem, p.FSLabel = "luks", ""
			c.Partitions[i] = p
		}
	}
	c.Local = []string{"luks"}
	return c
}

// sameEncryptedInstall is sameInstall for a disk on which the agent can read neither the OS's name nor the seed's label.
func (s *State) sameEncryptedInstall(shown, found wire.Contents, m *Machine) bool {
	if s.level < LevelVerified || !planning.IsEncrypted(found) {
		return false
	}
	shown.Partitions = withoutEncryptedSeed(shown.Partitions)
	found.Partitions = withoutEncryptedSeed(found.Partitions)
	shown.OS = found.OS
	return sameInstall(shown, found, m)
}

func withoutEncryptedSeed(all []wire.Partition) []wire.Partition {
	isSeed := func(p wire.Partition) bool { return p.Label == seedName && p.SizeBytes <= planning.SeedBytes }
	return slices.DeleteFunc(slices.Clone(all), isSeed)
}
