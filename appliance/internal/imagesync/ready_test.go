package imagesync

import (
	"bytes"
	"context"
	"encoding/binary"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

// branch is a machine with a task at n2, which lacks the images of n1. Both nodes are in dc1, on different networks.
type branch struct {
	t        *testing.T
	c        *consensustest.Cluster
	replicas [2]*images.Replicator
	machine  *fleet.Machine
	task     *fleet.Task
	image    fleet.Content
	other    string // the digest of an image that no task needs
}

func newBranch(t *testing.T) *branch {
	t.Helper()
	b := &branch{t: t}
	var stores [2]*images.Store
	b.c = consensustest.NewCluster(t, 2, func(i int, cfg *consensus.Config) {
		store, err := images.OpenStore(t.TempDir(), images.StoreOptions{Reserve: 1})
		if err != nil {
			t.Fatal(err)
		}
		stores[i] = store
		cfg.Calls = store.PeerHandler()
		cfg.Describe = func() roster.Described {
			d := roster.Described{Images: map[string]roster.Hold{}}
			for digest, h := range store.Holdings() {
				d.Images[digest] = roster.Hold(h)
			}
			d.FreeBytes, _ = store.FreeBytes()
			return d
		}
	})
	for i, network := range []string{"10.1.0.0/24", "10.2.0.0/24"} {
		n := b.c.Nodes[i]
		record := fleet.Node{ID: n.ID(), Name: n.ID(), RegionID: "dc1", Level: fleet.Level, Networks: []string{network}}
		consensustest.Propose[*fleet.Node](t, n, fleet.PutNode{Node: record})
		exhausted := rate.NewLimiter(1, 1<<20) // a byte a second: only what an install waits for gets through
		exhausted.AllowN(time.Now(), 1<<20)
		b.replicas[i] = images.NewReplicator(images.ReplicatorOptions{Store: stores[i], Fleet: replicaAdapter{n}, Self: n.ID(),
			Limiter: exhausted, Log: slog.New(slog.DiscardHandler)})
	}
	imported := func(name string, fill byte) string {
		raw := make([]byte, wire.ChunkBytes) // an MBR with one partition
		raw[0], raw[450], raw[510], raw[511] = fill, 0x83, 0x55, 0xaa
		binary.LittleEndian.PutUint32(raw[454:], 1)
		binary.LittleEndian.PutUint32(raw[458:], uint32(len(raw)/512-1))
		_, digest, err := stores[0].Import(t.Context(), bytes.NewReader(raw), images.ImportOptions{})
		if err != nil {
			t.Fatal(err)
		}
		image := fleet.Image{Name: name, OSType: name, Digest: digest, SizeBytes: wire.ChunkBytes, Stored: 1000, Sector: 512}
		consensustest.Propose[*fleet.Image](t, b.c.Nodes[1], fleet.PutImage{Image: image})
		return digest
	}
	b.other = imported("alpha", 1)
	b.image = fleet.ImageContent("tiny", imported("tiny", 2))
	inv := apitest.Server()
	inv.NICs = []wire.NIC{{Name: "eno1", MAC: "52:54:00:00:00:01"}}
	b.machine = consensustest.Propose[*fleet.Machine](t, b.c.Nodes[1], fleet.ReportMachine{NewID: "m-1", RegionID: "dc1", BootID: "b",
		SessionHash: "s", MAC: inv.NICs[0].MAC, IP: "10.2.0.50", Inventory: inv})
	b.task = consensustest.Propose[*fleet.Task](t, b.c.Nodes[1], fleet.CreateTask{ID: "t-1", RegionID: "dc1", TargetMAC: inv.NICs[0].MAC,
		PhoneToken: "p", Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny"}}})
	time.Sleep(3 * time.Second) // for the nodes to tell each other what they have
	return b
}

func (b *branch) approve() {
	consensustest.Propose[*fleet.Task](b.t, b.c.Nodes[1], fleet.DecideTask{TaskID: "t-1", Approved: true, PlanHash: b.task.PlanHash, By: "ann"})
}

// copy starts n2's replicator.
func (b *branch) copy() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { b.replicas[1].Run(ctx) })
	running.Go(func() { _ = FeedReplicator(ctx, b.c.Nodes[1], b.replicas[1]) })
	b.t.Cleanup(func() { cancel(); running.Wait() })
}

func (b *branch) check(at int) error {
	return ImageCheck(b.c.Nodes[at], b.replicas[at])(b.t.Context(), b.machine, b.image)
}

func TestNoDiskIsErasedBeforeItsSiteHasTheImage(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		b := newBranch(t)
		hold := NewShutdownHold(b.c.Nodes[0], b.replicas[0])
		b.approve()
		for range 2 { // also after the wait for a second copy has timed out
			for at := range b.c.Nodes {
				if err := b.check(at); err == nil || !strings.Contains(err.Error(), "image tiny is copied to n2") {
					t.Errorf("at n%d: got %v, want the wait for n2", at+1, err)
				}
			}
			time.Sleep(61 * time.Second)
		}
		if !hold.HoldsTask("t-1") {
			t.Error("got a shutdown without the image, want the server to keep running")
		}
		b.copy()
		b.c.Until("the install may begin", func() bool { return b.check(0) == nil && b.check(1) == nil && !hold.HoldsTask("t-1") })
		if b.replicas[1].Whole(b.other) {
			t.Error("got the other image too, want the awaited one first")
		}

		hold.now = func() time.Time { return time.Now().Add(50 * time.Minute) }
		if !hold.HoldsTask("t-1") {
			t.Error("got a shutdown after a wait that used up the approval, want the server to keep running")
		}
	})
}

func TestAServerKeepsRunningUntilItsImageIsVerified(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		b := newBranch(t)
		b.approve()
		b.copy()
		hold := NewShutdownHold(b.c.Nodes[0], b.replicas[0])
		b.c.Until("the server may be shut down", func() bool { return !hold.HoldsTask("t-1") })
		hold.images.ask = func(context.Context, string) error { return images.ErrVerifying }
		time.Sleep(2 * intactAge)
		for range 20 {
			if !hold.HoldsTask("t-1") {
				t.Fatal("got a shutdown, want the server to keep running")
			}
			time.Sleep(intactAge / 4)
		}
	})
}

func TestAnApprovalMovesItsImageAhead(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		b := newBranch(t)
		want := func(when string, node int, priority images.Priority) {
			t.Helper()
			got := awaitedImages(b.c.Nodes[node])
			if got[b.image.Digest] != priority || got[b.other] != images.Background {
				t.Errorf("%s: got %v, want priority %d for the task's image only", when, got, priority)
			}
		}
		want("before the approval", 1, images.Planned)
		b.approve()
		want("after it", 1, images.Awaited)
		want("at the other site", 0, images.Background)
	})
}
