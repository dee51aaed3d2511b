package doctor

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/netboot/lease"
)

func TestTheLeaseFileOfAStoppedNode(t *testing.T) {
	t.Parallel()
	h := &Host{Config: config.Config{DataDir: t.TempDir()}, node: &running{}}
	path := filepath.Join(h.Config.DataDir, lease.FileName)
	runNode := func() error {
		store, err := lease.Open(path, time.Now)
		if err != nil {
			return err
		}
		return store.Close()
	}
	nothing := func() error { return nil }
	for i, step := range []struct {
		do   func() error
		want Verdict
	}{
		{nothing, Skip},
		{runNode, OK},
		{func() error { return os.Truncate(path, 5000) }, Fail},
		{nothing, Fail}, // the check has repaired nothing
		{runNode, Warn},
	} {
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
		if got := h.leaseFile(t.Context()); got.Verdict != step.want {
			t.Errorf("step %d: got %+v, want %v", i, got, step.want)
		}
	}
}
