package consensus_test

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAWatchNeverResumesAcrossARestore(t *testing.T) {
	t.Parallel()
	saved := approvedState(t)
	seen := []uint64{saved.Index(), saved.Index() + 1, saved.Index() + 5} // the last two were lost
	for round := range 3 {                                                // of the same backup
		cfg := consensustest.Config(filepath.Join(t.TempDir(), "raft"))
		if _, err := consensus.Restore(restoring(cfg.Dir, saved)); err != nil {
			t.Fatal(err)
		}
		n := consensustest.Open(t, cfg)
		var own []uint64
		for range 10 {
			consensustest.Propose[*fleet.Node](t, n, putNode(n.ID()))
			own = append(own, n.Status().Applied)
		}
		for _, index := range seen {
			if _, err := n.Watch(index); !errors.Is(err, consensus.ErrTooOld) {
				t.Errorf("restore %d: a watch from index %d gets %v", round+1, index, err)
			}
		}
		w, err := n.Watch(own[0])
		if err != nil {
			t.Fatalf("restore %d: a watch of the restored node does not resume: %v", round+1, err)
		}
		w.Close()
		seen = append(seen, own...)
	}
}
