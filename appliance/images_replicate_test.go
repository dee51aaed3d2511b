package appliance

import (
	"bytes"
	"context"
	"encoding/binary"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/internal/imagesync"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/images"
)

// bootable is a raw disk of that many chunks.
func bootable(chunks int) []byte {
	raw := make([]byte, chunks*wire.ChunkBytes)
	for i := range chunks {
		raw[i*wire.ChunkBytes] = byte(i + 1)
	}
	raw[450] = 0x83
	binary.LittleEndian.PutUint32(raw[454:], 1)
	binary.LittleEndian.PutUint32(raw[458:], uint32(len(raw)/512-1))
	raw[510], raw[511] = 0x55, 0xaa
	return raw
}

func TestNodesShareTheImagesOfTheFleet(t *testing.T) {
	testkit.Slow(t)
	consensustest.Bubble(t, func(t *testing.T) {
		log := slog.New(slog.DiscardHandler)
		var stores [3]*images.Store
		var given [3]peerService
		c := consensustest.NewCluster(t, 3, func(i int, cfg *consensus.Config) {
			store, err := images.OpenStore(t.TempDir(), images.StoreOptions{Reserve: 1})
			if err != nil {
				t.Fatal(err)
			}
			stores[i] = store
			cfg.Calls, cfg.Describe = &given[i], given[i].describe
		})
		if d := given[0].describe(); d.Images != nil {
			t.Errorf("a node that starts says that it has %+v", d)
		}
		client, base, err := c.Nodes[1].Call(c.Nodes[0].ID())
		if err != nil {
			t.Fatal(err)
		}
		res, err := client.Get(base + "/x/chunk/" + strings.Repeat("0", 64))
		if err != nil {
			t.Fatal(err)
		}
		_ = res.Body.Close()
		if res.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("a node that starts answers %s", res.Status)
		}
		for i, n := range c.Nodes {
			given[i].node.Store(&node{store: stores[i]})
			r := imagesync.NewReplicator(config.Config{CopyLimit: 100}, n, stores[i], log)
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{}, 2)
			go func() { r.Run(ctx); done <- struct{}{} }()
			go func() {
				if err := imagesync.FeedReplicator(ctx, n, r); err != nil {
					t.Errorf("the feed ended with: %v", err)
				}
				done <- struct{}{}
			}()
			t.Cleanup(func() { cancel(); <-done; <-done })
		}
		imported := func(on int, name string, chunks int) string {
			t.Helper()
			_, digest, err := stores[on].Import(t.Context(), bytes.NewReader(bootable(chunks)), images.ImportOptions{})
			if err != nil {
				t.Fatal(err)
			}
			consensustest.Propose[*fleet.Image](t, c.Nodes[on], fleet.PutImage{Image: fleet.Image{
				Name: name, OSType: name, Digest: digest, SizeBytes: uint64(chunks) * wire.ChunkBytes, Stored: 1000, Sector: 512}})
			return digest
		}
		whole := func(digest string, on ...int) func() bool {
			return func() bool {
				return !slices.ContainsFunc(on, func(i int) bool { return !stores[i].Holdings()[digest].Whole() })
			}
		}

		digest := imported(1, "tiny", 5)
		c.Until("every node has what was imported on one", whole(digest, 0, 1, 2))
		if err := stores[2].Verify(digest); err != nil {
			t.Error(err)
		}
		c.Until("each node knows what the others have", func() bool {
			for _, m := range c.Nodes[0].Status().Members {
				if m.Described.Images[digest] != (roster.Hold{Have: 5, Total: 5}) || m.Described.FreeBytes == 0 {
					return false
				}
			}
			return true
		})

		// A node that is cut off keeps what it has, and catches up when it is back.
		c.Isolate(2)
		other := imported(0, "other", 3)
		consensustest.Propose[*fleet.Image](t, c.Nodes[1], fleet.DeleteImage{Name: "tiny"})
		c.Until("the others have the new image and not the old one", func() bool {
			return whole(other, 0, 1)() && len(stores[0].Manifests()) == 1 && len(stores[1].Manifests()) == 1
		})
		if !whole(digest, 2)() {
			t.Error("the node that is cut off has lost its image")
		}
		c.Net.Heal()
		c.Until("so has the one that was cut off", func() bool { return whole(other, 2)() && len(stores[2].Manifests()) == 1 })
	})
}
