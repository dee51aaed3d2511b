package lab

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// TestMain lets the test binary stand in for lpmos: the rack runs it as
// "lab inner" and as a node's "up".
func TestMain(m *testing.M) {
	os.Setenv("GORACE", os.Getenv("GORACE")+" atexit_sleep_ms=0") // or each child takes a second under -race
	args := os.Args[1:]
	switch {
	case slices.Equal(args, []string{"lab", "inner"}):
		exit(Inner(context.Background()))
	case slices.Equal(args, []string{"lab", "fleet"}):
		exit(fleetForTest())
	case len(args) >= 3 && args[0] == "up" && args[1] == "--config":
		exit(runFakeNode(args[2], args[3:]))
	case len(args) == 3 && args[0] == "lab" && args[1] == "up":
		exit(upForTest(args[2]))
	}
	os.Exit(m.Run())
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// upForTest is "lab up": a rack that Ctrl-C ends.
func upForTest(dir string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	r, err := Start(ctx, Options{Dir: dir, Listen: "127.0.0.1:0", Nodes: 2, Machines: 2, MemoryMB: 64, DiskBytes: 1 << 20, ExternalDHCP: true, Out: os.Stdout})
	if err != nil {
		return err
	}
	return r.Wait()
}

// testRack starts a rack for a test and stops it afterwards.
func testRack(t *testing.T, o Options) *Rack {
	t.Helper()
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	o.Listen = "127.0.0.1:0"
	if o.Out == nil {
		o.Out = logWriter{t}
	}
	needRack(t, o)
	r, err := Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := r.Stop(); err != nil {
			t.Errorf("the rack did not end well: %v", err)
		}
	})
	return r
}

// needRack skips where QEMU is not installed or the device is out of reach.
func needRack(t *testing.T, o Options) {
	t.Helper()
	testkit.Slow(t)
	testkit.NeedNamespaces(t)
	o, err := o.withDefaults()
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range needs(o) {
		testkit.Need(t, n.what)
	}
	if err := checkTun(); err != nil {
		t.Skip(err)
	}
}

// logWriter prints the rack's events into the test's log.
type logWriter struct{ t *testing.T }

func (w logWriter) Write(p []byte) (int, error) {
	return w.t.Output().Write(p)
}
