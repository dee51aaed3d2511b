package installcmd

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAWatchSaysThatSomeDisksWereErased(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]string{"erased": "web-1: the selected disks were erased", "left_out": "web-1: runs debian"} {
		var out strings.Builder
		p := batchProgress{out: &out, printed: map[string]string{}}
		b := types.Batch{Erase: wire.EraseClear, Machines: []types.BatchItem{{MachineID: "m-1", State: state}}}
		p.show(b, []types.Machine{{ID: "m-1", Name: "web-1", Phase: types.PhaseInstalled, PhaseText: "runs debian"}})
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: got %q, want %q", state, out.String(), want)
		}
	}
}

func TestABlankDiskIsNotSaidToHoldTheDataOfAnother(t *testing.T) {
	t.Parallel()
	m := types.ReviewRow{Erase: &wire.PlanDisk{}, Emptied: []types.EmptiedDisk{{}}}
	if got := imageDiskAction(actionEraseData, m); got != actionErase {
		t.Errorf("a blank disk: %q", got)
	}
	m.Erase.Contents.Signatures = []string{"xfs"}
	if got := imageDiskAction(actionEraseData, m); got != actionEraseData {
		t.Errorf("a disk with data: %q", got)
	}
}

func TestAReviewBeginsWithWhatIsNotReached(t *testing.T) {
	t.Parallel()
	disk := wire.PlanDisk{DiskID: wire.DiskID{Serial: "A"}, Emptied: true, Command: wire.CommandFormat, Fallback: wire.CommandOverwrite}
	row := types.ReviewRow{Name: "web-1", PlanHash: "hash", Emptied: []types.EmptiedDisk{{PlanDisk: disk}}, Erasure: &wire.Erasure{NotReached: []string{"a controller"}}}
	var out strings.Builder
	new(reviewFlags).show(&out, types.Review{Erase: wire.EraseClear, Machines: []types.ReviewRow{row}}, choice{})
	text := out.String()
	if !strings.HasPrefix(text, "NOT REACHED") || strings.Count(text, "web-1: a controller") != 1 || !strings.Contains(text, "format with erase, falling back to overwrite") {
		t.Error(text)
	}
}

func TestReviewsOmitVirtualCDs(t *testing.T) {
	t.Parallel()
	row := types.ReviewRow{Name: "web-1", PlanHash: "hash", Erase: &wire.PlanDisk{}}
	for _, d := range []types.DiskContents{
		{DiskID: wire.DiskID{Serial: "VIRTUALCD"}, Text: "iso9660", ReadOnly: true},
		{DiskID: wire.DiskID{Serial: "STICK"}, Text: "iso9660"},
		{DiskID: wire.DiskID{Serial: "WORNOUT"}, Text: "ext4", ReadOnly: true},
	} {
		row.DiskContents = append(row.DiskContents, d)
		row.Untouched = append(row.Untouched, types.DiskSummary{ID: d.String(), ContentsText: d.Text})
	}
	for _, method := range []wire.EraseMethod{"", wire.EraseClear} {
		var out strings.Builder
		new(reviewFlags).show(&out, types.Review{Erase: method, Machines: []types.ReviewRow{row}}, choice{})
		got := out.String()
		if strings.Contains(got, "VIRTUALCD") || !strings.Contains(got, "STICK") || !strings.Contains(got, "WORNOUT") {
			t.Errorf("erase method %q: want only STICK and WORNOUT kept, got:\n%s", method, got)
		}
	}
}
