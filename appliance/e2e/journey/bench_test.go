//go:build system

package journey

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/netns"
)

// One machine gets Debian 12 in several ways, each on a new rack with the same virtual hardware
// and link. make bench-install runs it.
func BenchmarkInstallBesideOthers(b *testing.B) {
	link := cmp.Or(os.Getenv("LPMOS_LINK"), "1gbit")
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintf(table, "one emulated core, 1 GB of memory, %s\tseconds\tQEMU's processor seconds\tMB received\n", link)
	measured := false
	for _, way := range []struct {
		name, text string
		install    func(*bench) (from, to reading)
	}{
		{"lpmos", "LPMOS, from approval to installed", (*bench).lpmos},
		{"mirror", "LPMOS, the same onto a mirror", (*bench).lpmosOntoMirror},
		{"dd-zstd", "wget | zstd -d | dd, until synced", (*bench).ddZstd},
		{"dd-sparse", "wget | zstd -d --sparse, until synced", (*bench).sparseZstd},
		{"dd-raw", "wget | dd, until synced", (*bench).ddRaw},
		{"installer", "Debian's installer, from init to restart", (*bench).debianInstaller},
	} {
		b.Run(way.name, func(b *testing.B) {
			from, to := way.install(newBench(b, link, lab.Options{}))
			if !b.Failed() {
				measured = true
				fmt.Fprintf(table, "%s\t%.1f\t%.1f\t%d\n", way.text, to.at.Sub(from.at).Seconds(), (to.cpu - from.cpu).Seconds(), (to.received-from.received)/1e6)
			}
		})
	}
	if measured {
		_ = table.Flush()
	}
}

// bench is a rack with one machine, whose agent is waiting.
type bench struct {
	*rack
	machine lab.MachineState
	image   string
}

func newBench(b *testing.B, link string, o lab.Options) *bench {
	image := builtImage(b, "debian-12")
	o.MemoryMB, o.Disks, o.DiskBytes = 1024, 2, 8<<30
	r := emptyRack(b, o)
	r.powerOn("m1")
	m := r.state().Machines[0]
	r.skipSelfTest(m)
	made := &bench{r, m, image}
	made.limitLink(link)
	r.machineOf(m.MAC)
	return made
}

// limitLink sets the rate at which the machine receives.
func (b *bench) limitLink(rate string) {
	b.do(shell(`nsenter -t "$1" -n tc qdisc replace dev "$2" root tbf rate "$3" burst 256kb latency 50ms`,
		strconv.Itoa(b.machine.PID), b.machine.Tap, rate))
}

func (b *bench) lpmos() (from, to reading) {
	b.importImage("debian-12", b.image)
	b.mustCall("PUT", "/api/v1/presets/keys", map[string]any{"default": true, "ssh_keys": []string{teamKey}}, nil)
	b.haltAtRestart(b.machine.Name)
	from = b.read()
	done := b.until(b.approveImage("debian-12", b.machine.MAC, "bench", b.machine.Disks[0].Serial).ID, "completes", completed)
	to = b.read()
	from.at, to.at = done.Approval.At, done.FinishedAt
	sameAsImage(b.t, b.machine.Disks[0].Path, b.image)
	return from, to
}

func (b *bench) lpmosOntoMirror() (from, to reading) {
	b.importImage("debian-12", b.image)
	b.haltAtRestart(b.machine.Name)
	var made task
	b.mustCall("POST", "/api/v1/tasks", map[string]any{"target_mac": b.machine.MAC, "settings": map[string]any{"image": "debian-12", "mirror": true,
		"ssh_keys": []string{teamKey}}}, &made)
	approval := made.approval()
	approval["disks"] = 2
	from = b.read()
	b.mustCall("PUT", "/api/v1/tasks/"+made.ID+"/approve", approval, nil)
	done := b.until(made.ID, "completes", completed)
	to = b.read()
	from.at, to.at = done.Approval.At, done.FinishedAt
	return from, to
}

// reading is what the machine has used so far. On a busy host, processor time says more than the clock.
type reading struct {
	at       time.Time
	cpu      time.Duration
	received int64
}

func (b *bench) read() reading {
	pid := b.state().Machines[0].PID // a power cycle starts a new QEMU process
	// number reads the nth field after a mark in one of QEMU's files in /proc.
	number := func(file, mark string, n int) int64 {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
		b.do(err)
		_, rest, _ := strings.Cut(string(text), mark)
		value, err := strconv.ParseInt(strings.Fields(rest)[n], 10, 64)
		b.do(err)
		return value
	}
	const userTicks, systemTicks, bytesSent, tick = 11, 12, 8, 10 * time.Millisecond
	ticks := number("stat", ")", userTicks) + number("stat", ")", systemTicks)
	return reading{time.Now(), time.Duration(ticks) * tick, number("net/dev", b.machine.Tap+":", bytesSent)}
}

// timeProfile boots the machine into a kernel profile, and takes a reading at each of two lines on its console.
func (b *bench) timeProfile(profile map[string]any, start, end string, limit time.Duration) (from, to reading) {
	profile["name"], profile["kind"] = "bench", "kernel"
	profile["replace"] = true
	if code, text := b.call("POST", "/api/v1/profiles", profile, nil); code != 201 {
		b.t.Fatalf("profile: %d %s", code, text)
	}
	var offer task
	path, disk := "/api/v1/machines/"+b.machineOf(b.machine.MAC).ID+"/boot", b.machine.Disks[0].Serial
	if code, text := b.call("GET", path+"?profile=bench&disk="+disk, nil, &offer); code != 200 {
		b.t.Fatalf("plan: %d %s", code, text)
	}
	before := b.lines(b.machine.Name)
	if code, text := b.call("POST", path, map[string]any{"profile": "bench", "disk": disk, "plan_hash": offer.PlanHash, "confirm_serial": offer.Confirm}, nil); code != 200 {
		b.t.Fatalf("boot: %d %s", code, text)
	}
	b.skipSelfTest(b.machine)
	started := b.waitSerial(b.machine.Name, start, before)
	from = b.read()
	ctx, cancel := context.WithTimeout(b.ctx, limit)
	defer cancel()
	_, err := b.c.WaitSerial(ctx, b.machine.Name, end, started.Line)
	b.do(err)
	return from, b.read()
}

// serve starts a web server beside the node, so that it is reached over the same link, and returns its URL.
func (r *rack) serve(handler http.Handler) string {
	node := r.state().Nodes[0]
	namespace := open(r.t, fmt.Sprintf("/proc/%d/ns/net", node.PID))
	var listener net.Listener
	r.do(netns.Do(namespace, func() (err error) {
		listener, err = net.Listen("tcp", node.IP+":0")
		return err
	}))
	server := &http.Server{Handler: handler}
	go server.Serve(listener)
	r.t.Cleanup(func() { _ = server.Close() })
	return "http://" + listener.Addr().String()
}
