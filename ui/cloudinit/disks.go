package cloudinit

import (
	"slices"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// diskKeys are the keys by which cloud-init partitions and formats disks.
var diskKeys = []string{"disk_setup", "fs_setup"}

// DiskKeys lists the keys by which the user data partitions or formats disks. They name disks as the installed OS
// does, so nobody can tell beforehand which disks they will hit.
func DiskKeys(userData string) []string { return merge(userData).diskKeys }

// noteDiskKeys looks at each part, because merge_how can keep a key that a later part seems to replace.
func (m *merged) noteDiskKeys(root *pyyaml.Node) {
	for _, e := range pyyaml.Entries(root) {
		if slices.Contains(diskKeys, e.Key) && !holdsNothing(e.Value) {
			m.addDiskKey(e.Key)
		}
	}
}

func holdsNothing(n *pyyaml.Node) bool {
	return len(pyyaml.Entries(n)) == 0 && len(pyyaml.Items(n)) == 0 && slices.Contains([]pyyaml.Kind{pyyaml.IsNothing, pyyaml.IsMapping, pyyaml.IsList}, pyyaml.KindOf(n))
}

var diskKeyAsWord = lazyregexp.New(`(?m)^[^#\n]*?\b(disk_setup|fs_setup)\b`)

// searchDiskKeys is for a part whose keys cannot be read here: a JSON patch, or a template that is no YAML until it
// is rendered.
func (m *merged) searchDiskKeys(text string) {
	for _, found := range diskKeyAsWord.FindAllStringSubmatch(text, -1) {
		m.addDiskKey(found[1])
	}
}

func (m *merged) addDiskKey(key string) {
	if !slices.Contains(m.diskKeys, key) {
		m.diskKeys = append(m.diskKeys, key)
	}
}
