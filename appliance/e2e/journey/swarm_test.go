//go:build system

package journey

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
)

// The large image is 4.2 GB, and packs to twice the small machine's memory.
const (
	largeChunks = 1000
	chunkNoise  = 1 << 20
)

// A machine with 512 MB of memory installs a 4 GB image. A second one starts when the first has
// received more than its memory holds, and so is served from the first one's disk.
func TestASmallMachineServesALargeImage(t *testing.T) {
	const memoryMB = 512
	image := largeImage(t)
	r := emptyRack(t, lab.Options{MemoryMB: memoryMB, DiskBytes: 8 << 30, NodeConfig: map[string]any{"send_limit": 0}})
	m := r.state().Machines[0]
	r.powerOn(m.Name)
	r.importImage("large", image)
	r.machineOf(m.MAC)
	r.haltAtRestart(m.Name)
	first := r.approveImage("large", m.MAC, "small", "").ID
	r.follow(first, "has received more than its memory holds", func(t task) bool { return t.details().BytesDownloaded > memoryMB<<20 })

	// A neighbour that is much slower than the node is not used, and an emulated one is slow.
	r.limitNode(1)
	second, secondDisk := r.installSimulated("large", first)
	r.follow(second, "is served by its neighbour", func(t task) bool { return t.details().BytesFromNeighbours > 50*chunkNoise || completed(t) })
	r.limitNode(0)
	r.follow(first, "completes", completed)
	r.follow(second, "completes", completed)

	r.waitSerial(m.Name, "done: installed", 0)
	console := r.said(m.Name, 0)
	if crash := regexp.MustCompile(`(?i).*(the agent exited|out of memory|allocation failure).*`).FindString(console); crash != "" {
		t.Errorf("the console says: %s", crash)
	}
	served := regexp.MustCompile(`served \d+ chunks to peers \([1-9]\d* from disk\)`).FindString(console)
	if served == "" {
		t.Error("the machine served nothing from its disk")
	}
	t.Log(served)
	sameAsImage(t, m.Disks[0].Path, image)
	sameAsImage(t, secondDisk, image)
}

// largeImage is the tiny image with a further partition, in which every chunk starts with its own noise.
func largeImage(t *testing.T) string {
	t.Helper()
	image := filepath.Join(t.TempDir(), "large.raw")
	tiny, err := os.Stat(tinyImage(t))
	if err != nil {
		t.Fatal(err)
	}
	copyRange(t, image, 0, tinyImage(t), 0, tiny.Size())
	const size int64 = largeChunks * wire.ChunkBytes
	if err := shell(`truncate -s "$2" "$1" && sgdisk --move-second-header --new=0:0:0 "$1"`, image, fmt.Sprint(size)); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(image, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	noise := rand.NewChaCha8([32]byte{})
	for at := tiny.Size(); at < size; at += wire.ChunkBytes {
		if _, err := io.CopyN(io.NewOffsetWriter(f, at), noise, chunkNoise); err != nil {
			t.Fatal(err)
		}
	}
	return image
}

// haltAtRestart makes a machine stop when it restarts, so that the installed system leaves the disk alone.
func (r *rack) haltAtRestart(name string) {
	r.t.Helper()
	_, err := r.c.QMP(r.ctx, name, "set-action", map[string]string{"reboot": "shutdown", "shutdown": "pause"})
	r.do(err)
}

func (t task) details() wire.ProgressDetails {
	if t.Progress == nil {
		return wire.ProgressDetails{}
	}
	return t.Progress.Details
}

// follow is until for a long install: its patience starts anew with every hundred chunks.
func (r *rack) follow(id, what string, holds func(task) bool) {
	r.t.Helper()
	for now := r.task(id); !holds(now); {
		next := now.details().BytesWritten + 100*wire.ChunkBytes
		now = r.until(id, what, func(t task) bool { return holds(t) || t.details().BytesWritten >= next })
		r.t.Logf("%8.1fs  %s: %+v", time.Since(r.Started()).Seconds(), id, now.details())
	}
}

// limitNode changes the send_limit in the first node's configuration, and reloads it.
func (r *rack) limitNode(megabytes int) {
	r.t.Helper()
	node := r.state().Nodes[0]
	r.do(shell(`sed -i "s/^send_limit:.*/send_limit: $1/" "$2"/lpmos.yaml`, strconv.Itoa(megabytes), node.Dir))
	r.do(syscall.Kill(node.PID, syscall.SIGHUP))
}

// plugFleet connects its network namespace to the bridge of the rack with process id $1, and runs a fleet
// there. lpmos lab sim cannot: it takes only racks without virtual machines.
const plugFleet = `
ip link add eth0 type veth peer name fleet0 netns "$1"
nsenter -t "$1" -n ip link set fleet0 master rack0 up
ip addr add 10.77.0.240/24 dev eth0
ip link set eth0 up
exec "$2" lab fleet`

// installSimulated starts an install on a simulated machine, beside one other task. It returns the new
// task and the machine's disk.
func (r *rack) installSimulated(image, other string) (id, disk string) {
	r.t.Helper()
	plan, err := json.Marshal(map[string]any{"dir": r.dir, "machines": 1, "install": 1, "image": image, "short": 1 << 16, "limit": time.Hour})
	r.do(err)
	pid := strconv.Itoa(r.state().PID)
	args := []string{"unshare", "-n", "sh", "-ec", plugFleet, "sh", pid, thisBuild(r.t)}
	if os.Geteuid() != 0 {
		args = append([]string{"nsenter", "-t", pid, "--user", "--preserve-credentials"}, args...)
	}
	fleet := exec.CommandContext(r.t.Context(), args[0], args[1:]...)
	fleet.Stdin, fleet.Stderr = bytes.NewReader(plan), testWriter{r.t}
	r.do(fleet.Start())
	r.t.Cleanup(func() { _ = fleet.Wait() }) // its task says how it went
	r.await("the simulated machine has a task", func() bool {
		var all []task
		r.list("/api/v1/tasks", "tasks", &all)
		for _, t := range all {
			if t.ID != other {
				id = t.ID
			}
		}
		return id != ""
	})
	return id, filepath.Join(r.dir, "machines/sim0.raw")
}
