//go:build soak

package chaos

import (
	"os/exec"
	"runtime"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
)

// The real clock and the default timers are the subject here.
func TestNobodyIsElectedBecauseTheMachineIsBusy(t *testing.T) {
	c := consensustest.NewCluster(t, 3, func(_ int, c *consensus.Config) { c.Heartbeat = 0 })
	for range 2 * runtime.NumCPU() {
		hog := exec.Command("sh", "-c", "while :; do :; done")
		if err := hog.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { hog.Process.Kill(); hog.Wait() }) //nolint:errcheck // it is killed
	}
	defer load(func() []*consensus.Node { return c.Nodes }, 50*time.Millisecond, func(err error) { t.Errorf("a write failed: %v", err) })()
	before := terms(c.Nodes)
	began := time.Now()
	term := settled(t, c.Nodes, 4*time.Second, time.Minute)
	t.Logf("settled after %v and %d elections", time.Since(began)-4*time.Second, term-before)
	calm := time.Duration(testkit.Scaled(t, 600)) * time.Second
	time.Sleep(calm)
	if now := terms(c.Nodes); now != term {
		t.Errorf("%d elections in %v with every core hogged", now-term, calm)
	}
}
