package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// withFilesOn returns the disks with somebody's files on those whose serial is one of the letters.
func withFilesOn(disks []wire.Disk, letters string) []wire.Disk {
	disks = slices.Clone(disks)
	for i := range disks {
		if strings.Contains(letters, disks[i].Serial) {
			disks[i].Contents = wire.Contents{Signatures: []string{"ext4"}, OS: "unknown Linux"}
		}
	}
	return disks
}

func TestARulePassesOverABadDisk(t *testing.T) {
	t.Parallel()
	twins := []wire.Disk{disk("A", 480), disk("B", 480)}
	for _, c := range []struct {
		name        string
		set         settings.Settings
		disks       []wire.Disk
		bad, erases string
	}{
		{"by default", settings.Settings{}, twins, "A", "B"},
		{"the largest", settings.Settings{Disk: "largest"}, twins, "A", "B"},
		{"not if it is named", settings.Settings{Disk: "A"}, twins, "A", "A"},
		{"not for another bad one", settings.Settings{}, twins, "AB", "A"},
		{"not beyond the rule", settings.Settings{Disk: "ssd"}, fourDisks()[:3], "A", "A"},
		{"not at the cost of data", settings.Settings{}, withFilesOn(twins, "B"), "A", "A"},
		{"past data to a blank disk", settings.Settings{}, withFilesOn(fourDisks(), "B"), "A", "C"},
		{"among used twins", settings.Settings{Disk: "ssd"}, withFilesOn(twins, "AB"), "A", "B"},
		{"for a mirror", settings.Settings{Mirror: true}, slices.Concat(twins, []wire.Disk{disk("E", 480), disk("F", 480)}), "AE", "BF"},
		{"not if the mirror needs it", settings.Settings{Mirror: true}, twins, "A", "AB"},
		{"not if a set would shrink", settings.Settings{Disk: "C", Data: dataOf(t, `{"disks":"ssd","mount":"/data/{n}"}`)}, fourDisks(), "A", "ABC"},
		{"for data", settings.Settings{Data: dataOf(t, `{"disks":"hdd","count":1,"mount":"/srv"}`)}, fourDisks(), "AC", "BD"},
	} {
		in := planning.Input{Machine: waitingMachine(currentInventory(c.disks...)), Settings: c.set, Image: readyImage()}
		for _, d := range c.disks {
			if strings.Contains(c.bad, d.Serial) {
				in.Advice.BadDisks = append(in.Advice.BadDisks, d.ID())
			}
		}
		p, err := wordedPlan(in)
		erased := strings.Join(slices.Sorted(slices.Values(p.DiskNames())), "")
		if err != nil || erased != c.erases || strings.Contains(said(&p), "disk A is failing") == strings.Contains(erased, "A") {
			t.Errorf("%s: it erases %q, want %q (%v):\n%s", c.name, erased, c.erases, err, said(&p))
		}
	}
}
