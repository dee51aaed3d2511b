package bmcsim

import (
	"net/netip"
	"os/exec"
	"sync"
	"testing"
)

func TestAnUnpluggedAddressCanBePluggedAtOnce(t *testing.T) {
	// Until it reaches exec, each child process holds a copy of the sockets.
	var forks sync.WaitGroup
	t.Cleanup(forks.Wait)
	forks.Go(func() {
		for t.Context().Err() == nil {
			_ = exec.Command("true").Run()
		}
	})

	// The address is this test's own, and the ports are below the range that the kernel hands out.
	addr := netip.MustParseAddr("127.0.11.1")
	b := New(Config{User: "admin", Password: "secret"})
	for round := range 200 {
		unplug, err := b.Plug(t.Context(), addr, 18443, 18623)
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		unplug()
	}
}
