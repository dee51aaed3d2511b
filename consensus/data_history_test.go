package consensus_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
)

func TestANodeRemembersItsLastStartAfterACrash(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 1, nil)
		restart := func(whileStopped func() error) time.Time {
			t.Helper()
			if err := c.Stop(0); err != nil {
				t.Fatal(err)
			}
			if err := whileStopped(); err != nil {
				t.Fatal(err)
			}
			c.Start(0)
			c.Ready(0)
			return c.Nodes[0].Status().Members[0].Described.UncleanStart
		}
		nothing := func() error { return nil }
		if got := restart(nothing); !got.IsZero() {
			t.Errorf("got an unclean start at %s after a clean stop", got)
		}

		file := filepath.Join(c.Dir(0), "history")
		whileRunning, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		afterCrash := restart(func() error { return os.WriteFile(file, whileRunning, 0o600) })
		if afterCrash.IsZero() {
			t.Error("got no unclean start after a crash")
		}
		time.Sleep(time.Minute)
		if got := restart(nothing); !got.Equal(afterCrash) {
			t.Errorf("got %s after a further clean stop, want %s", got, afterCrash)
		}
		if got := restart(func() error { time.Sleep(90 * time.Second); return nil }); !got.After(afterCrash) {
			t.Errorf("got %s after a long clean stop, want a later start than %s", got, afterCrash)
		}
	})
}
