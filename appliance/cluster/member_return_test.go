package cluster

import (
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
)

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// logBuffer is a log that can be read while it is written.
type logBuffer struct{ lines sync.Map }

func (l *logBuffer) Write(b []byte) (int, error) {
	l.lines.Store(string(b), true)
	return len(b), nil
}

func (l *logBuffer) has(text string) bool {
	for line := range l.lines.Range {
		if strings.Contains(line.(string), text) {
			return true
		}
	}
	return false
}

// pair starts a leader and a standby. The standby can restart at its address.
func pair(t *testing.T) (n1, n2 *testMember) {
	t.Helper()
	n1 = mustEnter(t, memberConfig(t.TempDir(), "n1"), Invitation{})
	cfg := memberConfig(t.TempDir(), "n2")
	cfg.ClusterListen = consensustest.Address(t)
	return n1, mustEnter(t, cfg, n1.invite(t))
}

func TestAReplacedDiskCreatesNoSecondCluster(t *testing.T) {
	t.Parallel()
	n1, n2 := pair(t)
	n2.close()
	cfg := n2.cfg
	cfg.DataDir = t.TempDir()
	_, err := enter(t, cfg, Invitation{})
	wantError(t, err, "lpmos node remove n2")
	if left, err := os.ReadDir(cfg.DataDir); err != nil || len(left) > 0 {
		t.Fatalf("the directory holds %v: %v", left, err)
	}
	if err := n1.Remove(t.Context(), n2.ID(), "test"); err != nil {
		t.Fatal(err)
	}
	mustEnter(t, cfg, n1.invite(t))
}

func TestARemovedNodeIsToldHowToReturn(t *testing.T) {
	t.Parallel()
	n1, n2 := pair(t)
	if n2.logged.has("refused a connection") {
		t.Error("the join logged a refusal")
	}
	if err := n1.Remove(t.Context(), n2.ID(), "test"); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "n2 logs its removal", func() bool { return n2.logged.has("was removed from the cluster") })
	n2.close()
	cfg, inv := n2.cfg, n1.invite(t)
	_, err := enter(t, cfg, inv)
	wantError(t, err, "Delete the contents of "+cfg.DataDir)
	cfg.DataDir = t.TempDir()
	mustEnter(t, cfg, inv)
}
