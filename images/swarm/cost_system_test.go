//go:build system

package swarm_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/pin/pintest"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/swarm"
)

// BenchmarkRealSpeeds measures what a node spends on dealing, and simulates racks with that cost. It prints
// tables, so run it once:
//
//	go test -tags system ./images/swarm -run '^$' -bench RealSpeeds -benchtime 1x
func BenchmarkRealSpeeds(b *testing.B) {
	store, digest := debianStore(b)
	sizes := []int{40, 1000}
	costs := map[int]swarm.Cost{}
	fmt.Print("\nMeasured: the node's processor time, from the socket through TLS, signature, JSON, tracker and pieces to the socket.\n\n")
	fmt.Printf("%8s %16s %17s %15s %14s %16s\n", "machines", "chunks an answer", "µs a request", "of it in lock", "µs a chunk", "bytes an answer")
	for _, machines := range sizes {
		single, runs := measure(b, store, digest, machines, 1), measure(b, store, digest, machines, wire.MaxRun)
		for _, m := range []measured{single, runs} {
			fmt.Printf("%8d %16.1f %17.0f %15.0f %14.1f %16.0f\n", machines, m.chunks, 1e6*m.all, 1e6*m.locked, 1e6*m.all/m.chunks, m.bytes)
		}
		costs[machines] = costOf(single, runs)
	}
	// Only the large swarm has runs that are long enough to show the cost of a further chunk.
	small := costs[sizes[0]]
	small.Chunk, small.ChunkBytes = costs[sizes[1]].Chunk, costs[sizes[1]].ChunkBytes
	costs[sizes[0]] = small
	fmt.Println()
	for _, machines := range sizes {
		c := costs[machines]
		fmt.Printf("%d machines, outside the lock: %.0f µs and %.0f bytes a request, %.1f µs and %.0f bytes each further chunk\n",
			machines, 1e6*c.Request, c.RequestBytes, 1e6*c.Chunk, c.ChunkBytes)
	}
	fmt.Print(model)
	fmt.Printf("%8s %5s %6s %9s %8s %7s %8s %10s %14s %10s %10s\n",
		"machines", "cores", "Gbit/s", "packed MB", "limit s", "took s", "× limit", "node sent", "requests each", "lock busy", "cores busy")
	row := func(machines, cores int, gbit float64, copies int) {
		cost := costs[machines]
		cost.Cores = cores
		s := swarm.Simulate(b, machines, gbit, copies, cost, 0)
		fmt.Printf("%8d %5d %6.0f %9.0f %8.2f %7.2f %8.2f %8.2f × %14.0f %8.0f %% %8.0f %%\n", machines, cores, gbit, s.Bytes/1e6, s.Limit, s.Took, s.Took/s.Limit,
			s.Sent, float64(s.Requests)/float64(machines), 100*s.Locked/s.Took, 100*s.Shared/s.Took/float64(cores-1))
	}
	for _, copies := range []int{1, 8} {
		for _, gbit := range []float64{1, 10, 25} {
			row(40, 4, gbit, copies)
		}
		for _, gbit := range []float64{10, 25, 1} {
			row(1000, 16, gbit, copies)
		}
		row(1000, 8, 10, copies)
	}
	// Which request comes first depends on the time that the tracker takes, so no two runs are alike.
	cost := costs[1000]
	cost.Cores = 16
	var ratios []float64
	for seed := range uint64(7) {
		s := swarm.Simulate(b, 1000, 10, 8, cost, seed)
		ratios = append(ratios, s.Took/s.Limit)
	}
	slices.Sort(ratios)
	fmt.Printf("\n1000 machines, 16 cores, 10 Gbit/s, the large image: %.3f × the limit, as the median of seven (%.3f to %.3f)\n", ratios[3], ratios[0], ratios[6])
}

const model = `
Simulated: the node's cores are like this host's, and one of them is for the tracker's lock. The tracker's real code runs,
and takes the time that it takes here. Every link, the node's too, has the same speed; answers share the node's with
chunks. A round trip takes 0.2 ms. TCP's headers alone make 1.046 times the limit. The images are Debian's, and eight of it.
Not simulated: the machines' processors and disks, limits of switches, lost packets, and opening connections.

`

// measured is the mean of a request. Times are in seconds.
type measured struct{ chunks, all, locked, bytes float64 }

// costOf tells what a request costs from what its further chunks do.
func costOf(single, runs measured) swarm.Cost {
	further := runs.chunks - single.chunks
	request := single.all - single.locked
	return swarm.Cost{Request: request, RequestBytes: single.bytes,
		Chunk: max(0, runs.all-runs.locked-request) / further, ChunkBytes: (runs.bytes - single.bytes) / further}
}

// debianStore holds an image whose chunks pack like Debian's.
func debianStore(b *testing.B) (*images.Store, string) {
	sizes := swarm.DebianSizes(rand.New(rand.NewPCG(0, 0)))
	raw, noise := make([]byte, len(sizes)*wire.ChunkBytes), rand.NewChaCha8([32]byte{})
	for c, size := range sizes {
		_, _ = noise.Read(raw[c*wire.ChunkBytes:][:size]) // never fails
	}
	clear(raw[:64<<10])
	raw[446], raw[450], raw[510], raw[511] = 0x80, 0x83, 0x55, 0xaa // an MBR with one partition
	binary.LittleEndian.PutUint32(raw[454:], 1)
	binary.LittleEndian.PutUint32(raw[458:], uint32(len(raw)/512-1))
	store, err := images.OpenStore(b.TempDir(), images.StoreOptions{MaxBytes: 1 << 30})
	if err != nil {
		b.Fatal(err)
	}
	_, digest, err := store.Import(b.Context(), bytes.NewReader(raw), images.ImportOptions{})
	if err != nil {
		b.Fatal(err)
	}
	return store, digest
}

// measure lets machines, which are another process, ask a new node for chunks.
func measure(b *testing.B, store *images.Store, digest string, machines, run int) measured {
	log := slog.New(slog.DiscardHandler)
	scheduler := images.NewScheduler(images.NewReplicator(images.ReplicatorOptions{Store: store, Fleet: alone{}}))
	man, err := store.Manifest(digest)
	if err != nil {
		b.Fatal(err)
	}
	for c := range man.Chunks { // has the node hash the pieces, which it does once
		req := wire.NextRequest{Image: digest, Need: []int{c}, Swarm: new(wire.SwarmState)}
		if _, err := scheduler.Next(b.Context(), "", netip.Addr{}, req); err != nil {
			b.Fatal(err)
		}
	}
	lock := scheduler.Share(func(netip.Addr) swarm.Place { return swarm.Place{} }, log).TimeLock()
	node := agents.New(agents.Config{Cluster: installing(b, digest, machines), Scheduler: scheduler, Now: time.Now, Logger: log})
	cluster, server := pintest.New(b), httptest.NewUnstartedServer(node.Handler())
	sent := &countingListener{Listener: server.Listener}
	server.Listener = sent
	cluster.Start(server)
	defer server.Close()
	defer func() {
		for i := range machines {
			scheduler.Forget(taskOf(i))
		}
	}()

	ready, start, wait := startMachines(b, askers{URL: server.URL, Pin: cluster.Pin().String(), Image: digest, Machines: machines, Run: run})
	ready()
	before, locked, written := processorTime(b), lock.Held(), sent.bytes.Load()
	start()
	got := wait()
	n := float64(got.Requests)
	const packetHeaders = 2 * 66 // of the answer, and of the acknowledgement of the request
	return measured{chunks: float64(got.Chunks) / n, all: (processorTime(b) - before).Seconds() / n,
		locked: (lock.Held() - locked).Seconds() / n, bytes: float64(sent.bytes.Load()-written)/n + packetHeaders}
}

// startMachines runs this program again as the machines, so that their processor time is not the node's.
func startMachines(b *testing.B, spec askers) (ready, start func(), wait func() tally) {
	check := func(err error) {
		if err != nil {
			b.Fatalf("the machines: %v", err)
		}
	}
	text, err := json.Marshal(spec)
	check(err)
	cmd := exec.CommandContext(b.Context(), "/proc/self/exe")
	cmd.Env, cmd.Stderr = append(os.Environ(), askersVariable+"="+string(text)), os.Stderr
	in, err := cmd.StdinPipe()
	check(err)
	out, err := cmd.StdoutPipe()
	check(err)
	check(cmd.Start())
	said := json.NewDecoder(out)
	ready = func() { check(said.Decode(new(tally))) }
	start = func() { check(in.Close()) }
	wait = func() (t tally) {
		check(said.Decode(&t))
		b.Cleanup(func() { _ = cmd.Wait() }) // it has said all that matters
		return t
	}
	return ready, start, wait
}

func processorTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// unchanging is a cluster that is only read.
type unchanging struct {
	agents.Cluster
	state *fleet.State
}

func (u unchanging) View(look func(*fleet.State)) { look(u.state) }

// installing returns a cluster whose machines have all begun to install an image.
func installing(b *testing.B, digest string, machines int) unchanging {
	state, index, at := fleet.NewState(), uint64(0), time.Now()
	apply := func(body fleet.Body) {
		index++
		if _, _, err := state.Apply(index, fleet.Command{At: at, Body: body}); err != nil {
			b.Fatalf("%T: %v", body, err)
		}
	}
	apply(fleet.PutImage{Image: fleet.Image{Name: "debian", OSType: "debian", Digest: digest, SizeBytes: 1 << 30, Sector: 512}})
	for i := range machines {
		at = at.Add(time.Hour) // or the policy would cap the approvals
		id, mac, session := taskOf(i), fmt.Sprintf("52:54:00:00:%02x:%02x", i>>8, i&255), sessionOf(i)
		apply(fleet.ReportMachine{NewID: "m" + id, BootID: "boot" + id, SessionHash: session, MAC: mac, Claim: id, ClaimMAC: mac, ClaimExpires: at.Add(time.Minute),
			Inventory: wire.Inventory{Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}}, Disks: []wire.Disk{{Name: "vda", Serial: id, SizeBytes: 8 << 30, LogicalSector: 512}}}})
		apply(fleet.CreateTask{ID: id, TargetMAC: mac, Spec: fleet.Spec{Settings: fleet.Settings{Image: "debian"}}, PhoneToken: id})
		plan := state.Task(id).PlanHash
		apply(fleet.DecideTask{TaskID: id, Approved: true, PlanHash: plan, By: "anna"})
		apply(fleet.StartInstall{TaskID: id, Generation: state.Task(id).Generation, PlanHash: plan, SessionHash: session})
	}
	return unchanging{state: state}
}

// alone is the fleet of a single node.
type alone struct{}

func (alone) Peers() []images.Peer                   { return nil }
func (alone) Wanted() []images.Want                  { return nil }
func (alone) Priorities() map[string]images.Priority { return nil }
func (alone) Confirm(context.Context) error          { return nil }

// countingListener counts the bytes that its connections send.
type countingListener struct {
	net.Listener
	bytes atomic.Int64
}

func (l *countingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return countedConn{conn.(*net.TCPConn), &l.bytes}, nil
}

type countedConn struct {
	*net.TCPConn
	bytes *atomic.Int64
}

func (c countedConn) Write(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return c.TCPConn.Write(p)
}
