package chaos

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/lease"
)

func TestOtherCommandsLeaveRoomToDeleteAnImage(t *testing.T) {
	testkit.Slow(t)
	onEach(t, func(t *testing.T, kind string) {
		dir := small(t, kind, filepath.Join(t.TempDir(), "disk"), 16)
		cfg := consensustest.Config(filepath.Join(dir, "node"))
		n := consensustest.Open(t, cfg)
		image := func(i int) fleet.Image {
			return fleet.Image{Name: fmt.Sprint("image-", i), OSType: "tiny", Digest: strings.Repeat("ab", 32), SizeBytes: 64 << 20, Sector: 512}
		}
		for i := range 2 {
			consensustest.Propose[*fleet.Image](t, n, fleet.PutImage{Image: image(i)})
		}
		empty := fill(t, dir)
		for i := range 2 {
			var err error
			for err == nil {
				_, err = n.Propose(t.Context(), large("node"))
			}
			_, ordinary := n.Propose(t.Context(), fleet.PutImage{Image: image(2)})
			if !errors.Is(err, consensus.ErrNoSpace) || !errors.Is(ordinary, consensus.ErrNoSpace) {
				t.Fatalf("got %v and %v, want ErrNoSpace", err, ordinary)
			}
			if got := n.DiskHealth(); got.State != service.Down {
				t.Errorf("got %+v, want the state down", got)
			}
			if _, err := n.Propose(t.Context(), fleet.DeleteImage{Name: image(i).Name}); err != nil {
				t.Fatalf("after %d restarts, an image cannot be deleted: %v", i, err)
			}
			if err := errors.Join(n.Verify(t.Context()), n.Close()); err != nil {
				t.Fatal(err)
			}
			n = consensustest.Open(t, cfg)
		}
		empty()
		testkit.Until(t, "the alarm ends", func() bool { return n.DiskHealth().State == service.OK })
		consensustest.Propose[*fleet.Image](t, n, fleet.PutImage{Image: image(2)})
	})
}

func TestLeasesAreSavedOnAFullDisk(t *testing.T) {
	testkit.Slow(t)
	onEach(t, func(t *testing.T, kind string) {
		dir := small(t, kind, filepath.Join(t.TempDir(), "disk"), 16)
		path := filepath.Join(dir, lease.FileName)
		all := lease.Range{First: netip.MustParseAddr("10.0.0.0"), Last: netip.MustParseAddr("10.0.255.255")}
		terms := lease.Terms{From: []lease.Range{all}, Usable: all.Contains}
		const perStart = 2500
		addr := all.First
		for start := range 2 {
			store, err := lease.Open(path, time.Now)
			if err != nil {
				t.Fatal(err)
			}
			if start == 0 {
				fill(t, dir)
			}
			results := make(chan error, perStart)
			for i := range perStart {
				mac := fmt.Sprintf("02:00:00:%02x:%02x:%02x", i&255, i>>8, start)
				store.Grant(mac, addr, time.Now().Add(time.Hour), terms, func(_ lease.Granted, err error) { results <- err })
				addr = addr.Next()
			}
			if err := store.Close(); err != nil {
				t.Fatal(err)
			}
			for range perStart {
				if err := <-results; err != nil {
					t.Fatal(err)
				}
			}
		}
		if c, err := lease.Read(path); err != nil || len(c.Leases) != 2*perStart {
			t.Errorf("got %d leases (%v), want %d", len(c.Leases), err, 2*perStart)
		}
	})
}
