package emergency

import (
	"cmp"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

var (
	powerOff = fleet.OfflineAction{Kind: fleet.OfflinePower, Action: fleet.PowerOff, MachineID: "m1"}
	noon     = time.Date(2026, 3, 14, 12, 0, 0, 0, time.UTC)
)

func mustOpen(t *testing.T, dir string, recorded uint64, now time.Time) *journal {
	t.Helper()
	j, err := openJournal(dir, recorded, func() time.Time { return now }, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func mustAdd(t *testing.T, j *journal, action fleet.OfflineAction) string {
	t.Helper()
	id, err := j.add(action)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestAnActionKeepsItsSeqAcrossRestarts(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), Dir)
	j := mustOpen(t, dir, 0, noon)
	interrupted, done := mustAdd(t, j, powerOff), mustAdd(t, j, powerOff)
	j.end(done, result{outcome: fleet.OfflineDone})
	before := j.ended()
	if len(before) != 1 {
		t.Fatalf("got %+v, want only the action that has ended", before)
	}

	first := mustOpen(t, dir, 0, noon.Add(-time.Hour)).ended() // the clock has gone back
	if len(first) != 2 || first[0] != before[0] || first[1].ID != interrupted || first[1].Outcome != fleet.OfflineUnknown {
		t.Fatalf("got %+v, want %+v and then the interrupted action", first, before[0])
	}
	j = mustOpen(t, dir, 0, noon.Add(time.Hour))
	if second := j.ended(); len(second) != 2 || second[0] != first[0] || second[1] != first[1] {
		t.Errorf("after another restart: got %+v, want %+v", second, first)
	}

	j.remove(first)
	j = mustOpen(t, dir, first[1].Seq, noon.Add(-time.Hour))
	j.end(mustAdd(t, j, powerOff), result{outcome: fleet.OfflineDone})
	if got := j.ended(); len(got) != 1 || got[0].Seq <= first[1].Seq {
		t.Errorf("got %+v, want one action with a Seq above %d", got, first[1].Seq)
	}
}

func TestAResultIsReportedOnlyOnceItIsOnDisk(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), Dir)
	j := mustOpen(t, dir, 0, noon)
	id := mustAdd(t, j, powerOff)
	// With a file in place of the directory, even root cannot write.
	if err := cmp.Or(os.Rename(dir, dir+".away"), os.WriteFile(dir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, err := j.add(powerOff); err == nil {
		t.Error("an action was accepted although it cannot be written")
	}
	j.end(id, result{outcome: fleet.OfflineDone})
	if got := j.ended(); len(got) != 0 {
		t.Errorf("got %+v, want nothing to report", got)
	}
	if err := cmp.Or(os.Remove(dir), os.Rename(dir+".away", dir)); err != nil {
		t.Fatal(err)
	}
	j.retryWrites()
	if got := j.ended(); len(got) != 1 || got[0].Outcome != fleet.OfflineDone {
		t.Errorf("got %+v, want the action that is done", got)
	}
}

func TestReadingsCannotUseUpTheJournal(t *testing.T) {
	t.Parallel()
	j := mustOpen(t, filepath.Join(t.TempDir(), Dir), 0, noon)
	reading := fleet.OfflineAction{Kind: fleet.OfflinePower, Action: fleet.PowerStatus}
	for i := range maxPerClass {
		j.actions[time.Duration(i).String()] = reading
	}
	if _, err := j.add(reading); err == nil {
		t.Error("the journal has no limit")
	}
	mustAdd(t, j, powerOff)
}

// FuzzJournal checks that no damaged file keeps a node from starting, or is reported without a Seq.
func FuzzJournal(f *testing.F) {
	f.Add(`{"id":"e-1","seq":7,"kind":"power","action":"off","outcome":"done"}`)
	f.Add(`{"id":"../e-2","kind":"rescue"}`)
	f.Add(`{"id":"e-1","at":`)
	f.Fuzz(func(t *testing.T, text string) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "e-1.json"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, action := range mustOpen(t, dir, 0, noon).ended() {
			if action.ID != "e-1" || action.Seq == 0 {
				t.Errorf("got %+v, want ID e-1 with a Seq", action)
			}
		}
	})
}
