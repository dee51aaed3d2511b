package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// TestMain lets the test binary be a machine.
func TestMain(m *testing.M) {
	if len(os.Args) != 3 || os.Args[1] != machineCommand {
		os.Exit(m.Run())
	}
	if err := runWatchedMachine(os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

const (
	testChunks = 16
	noiseBytes = 192 << 10 // in each chunk; the rest is zeros
	testPacked = testChunks * noiseBytes
	testMbit   = 16
)

// droppedSource is what the node logs about a machine that served corrupt data.
const droppedSource = "no longer used as a download source"

// swarm is a cluster with a small image, and machines whose disks are files.
type swarm struct {
	*testing.T
	rack       *rack
	nodes      []*node
	dir, image string
}

func newSwarm(t *testing.T, nodes, machines int) *swarm {
	return newSwarmWith(t, nodes, machines, settings{})
}

func newSwarmWith(t *testing.T, nodes, machines int, with settings) *swarm {
	t.Parallel()
	binary := needRack(t)
	return startSwarm(t, binary, testImage(testChunks, noiseBytes), nodes, machines, link{mbit: testMbit}, with)
}

// needRack returns the node's program.
func needRack(t *testing.T) string {
	testkit.NeedRoot(t)
	testkit.Need(t, "ip", "tc", "nft")
	return testkit.Made(t, "bin/lpmos")
}

func startSwarm(t *testing.T, binary string, image []byte, nodes, machines int, links link, with settings) *swarm {
	s := &swarm{T: t, dir: t.TempDir()}
	s.image = filepath.Join(s.dir, "image.raw")
	s.must(os.WriteFile(s.image, image, 0o600))
	var err error
	s.rack, err = newRack(filepath.Join(s.dir, "logs"), nodes, machines, links)
	s.must(err)
	t.Cleanup(s.close)
	s.nodes, err = startCluster(t.Context(), s.rack, binary, s.dir, s.image, with)
	s.must(err)
	return s
}

// testImage has an MBR with one partition, and no two equal chunks.
func testImage(chunks, noiseEach int) []byte {
	image := make([]byte, chunks*wire.ChunkBytes)
	noise := rand.NewChaCha8([32]byte{})
	for chunk := range slices.Chunk(image, wire.ChunkBytes) {
		_, _ = noise.Read(chunk[len(chunk)-noiseEach:])
	}
	copy(image, "\xeb\xfe") // boot code
	copy(image[446:], "\x80\x00\x00\x00\x83")
	binary.LittleEndian.PutUint32(image[454:], 2048)
	binary.LittleEndian.PutUint32(image[458:], uint32(len(image)/sectorBytes-2048))
	copy(image[510:], "\x55\xaa")
	return image
}

func (s *swarm) close() {
	s.rack.close()
	if s.logged(wrongBytes) > 0 {
		s.Error("a machine wrote or served bytes that are not the image's")
	}
	if !s.Failed() {
		return
	}
	for _, h := range s.rack.hosts() {
		log := s.log(h)
		s.Logf("the end of %s's log:\n%s", h.name, log[max(0, len(log)-2500):])
	}
}

func (s *swarm) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *swarm) log(h *host) string {
	text, _ := os.ReadFile(filepath.Join(s.rack.dir, h.name+".log")) // absent if nothing ran there
	return string(text)
}

// logged counts a text in the logs of all machines.
func (s *swarm) logged(text string) (n int) {
	for _, h := range s.rack.machines {
		n += strings.Count(s.log(h), text)
	}
	return n
}

// boot starts all machines with empty disks. Every other one, from the first, has no room for a chunk in
// memory, so it serves from its disk.
func (s *swarm) boot(at *node, liars ...int) *installs {
	s.Helper()
	in, err := bootAgents(s.Context(), s.rack, at, func(i int) machineSpec {
		spec := machineSpec{Image: s.image, Disk: filepath.Join(s.dir, fmt.Sprint("disk", i)), CacheBytes: []int{1, 64 << 20}[i%2]}
		if slices.Contains(liars, i) {
			spec.Disk += liarSuffix
		}
		s.must(blankDisk(spec.Disk, testChunks*wire.ChunkBytes))
		return spec
	})
	s.must(err)
	return in
}

// approve boots all machines and approves them at a node.
func (s *swarm) approve(at *node) *installs {
	in := s.boot(at)
	s.start(in, upTo(len(in.agents)))
	return in
}

func (s *swarm) start(in *installs, machines []int) {
	_, err := in.start(s.Context(), machines)
	s.must(err)
}

// staggered gives the first machine a head start. The node's link is slow until the condition holds.
func (s *swarm) staggered(in *installs, until func() bool) {
	s.must(s.rack.servers[0].limit(link{mbit: 2}))
	s.start(in, upTo(1))
	s.await("the first machine has a head start", func() bool {
		_, err := in.poll(s.Context(), upTo(1))
		s.must(err)
		return in.agents[0].details().BytesWritten >= 4*wire.ChunkBytes
	})
	s.start(in, upTo(len(in.agents))[1:])
	s.await("it has served the others", until)
	s.must(s.rack.servers[0].limit(link{mbit: testMbit}))
}

func (s *swarm) await(what string, holds func() bool) {
	s.Helper()
	testkit.Wait{Every: 20 * time.Millisecond}.Until(s, what, holds)
}

// finish fails unless the machines complete with disks that equal the image. It returns the bytes
// that they got from neighbours, according to the API.
func (s *swarm) finish(in *installs, machines []int) (fromNeighbours uint64) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), testkit.Patience)
	defer cancel()
	s.must(in.finish(ctx, machines))
	for _, i := range machines {
		fromNeighbours += in.agents[i].details().BytesFromNeighbours
	}
	return fromNeighbours
}
