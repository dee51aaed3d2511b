// Rackbench measures how long a rack takes to install, beside other ways of distributing an image.
// Nodes are real processes, and machines are processes that run the agent's code, each in a network
// namespace behind a capped link. Its tests use the same rack to break a swarm. Run it with
// "make bench-rack".
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// packedName is the file that other tools distribute: the chunks that a node stores, end to end.
const packedName = "image.gz"

type bench struct {
	binary, image, dir string
	link               link // without a rate
	cacheMB            int
	profile            string
	roundTrip          time.Duration // of the relay's link

	cache       string // holds what is made from the image, between runs
	raw, packed []byte
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run() error {
	if len(os.Args) == 3 && os.Args[1] == machineCommand {
		m, err := newMachine(os.Args[2])
		if err != nil {
			return err
		}
		return m.run()
	}
	var b bench
	parts := flag.String("parts", "one,relay,rack", "rack, relay, and one or some of it: wire, large, disk, cpu, reinstall, boot")
	rowNames := flag.String("rows", "1,8,slow,late,killed,loss,32", "numbers of machines, and faults")
	toolNames := flag.String("tools", "lpmos,nginx,udpcast,bittorrent", "what to measure in each row")
	machines := flag.Int("machines", 8, "in the rows with a fault")
	mbit := flag.Float64("rate", 0, "Mbit/s of every link in the rows (default: 200 for one machine, 40 for 8, 12 for 32)")
	flag.StringVar(&b.image, "image", "build/images/debian-12.raw", "a raw disk image")
	flag.StringVar(&b.binary, "node", "bin/lpmos", "the node's binary")
	flag.StringVar(&b.dir, "dir", "build/rackbench", "for logs and the packed image")
	flag.IntVar(&b.cacheMB, "cache", 256, "MiB of chunks that a machine keeps in memory")
	flag.StringVar(&b.profile, "profile", "", "write a CPU profile of the first machine's last install to this `file`")
	flag.IntVar(&b.link.queueKiB, "queue", 0, "KiB that the switch queues for a port (default: 5 ms, at least 32)")
	flag.IntVar(&b.link.burstKiB, "burst", 0, "KiB that an idle link passes at once (default: 2 ms, at least 32)")
	flag.DurationVar(&b.roundTrip, "rtt", 50*time.Millisecond, "round trip of the link in the part relay")
	flag.Parse()

	var rows []row
	for name := range strings.SplitSeq(*rowNames, ",") {
		row, err := newRow(name, *machines, *mbit)
		if err != nil {
			return err
		}
		rows = append(rows, row)
	}
	var chosen []tool
	for name := range strings.SplitSeq(*toolNames, ",") {
		i := slices.IndexFunc(tools, func(t tool) bool { return t.name == name })
		if i < 0 {
			return fmt.Errorf("tool %q: want lpmos, nginx, udpcast or bittorrent", name)
		}
		chosen = append(chosen, tools[i])
	}
	known := map[string]func(context.Context) error{
		"wire": b.alone((*single).wireBound), "disk": b.alone((*single).diskBound),
		"cpu": b.alone((*single).processorTime), "reinstall": b.alone((*single).reinstall),
		"large": b.large, "boot": b.alone((*single).bootFirst), "relay": b.alone((*single).relayed),
		"rack": func(ctx context.Context) error { return b.table(ctx, rows, chosen) },
	}
	steps := []func(context.Context) error{b.prepare}
	for name := range strings.SplitSeq(strings.ReplaceAll(*parts, "one", "wire,large,disk,cpu,reinstall,boot"), ",") {
		if known[name] == nil {
			return fmt.Errorf("parts %q: want rack, relay, one, wire, large, disk, cpu, reinstall or boot", *parts)
		}
		steps = append(steps, known[name])
	}
	if os.Geteuid() != 0 {
		return errors.New("network namespaces and loop devices need root")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
	}
	return nil
}

// prepare packs the image, unless an earlier run has.
func (b *bench) prepare(ctx context.Context) error {
	info, err := os.Stat(b.image)
	if err != nil {
		return fmt.Errorf("%w; \"make image-debian\" builds the default image", err)
	}
	if b.dir, err = filepath.Abs(b.dir); err != nil {
		return err
	}
	b.cache = filepath.Join(b.dir, fmt.Sprintf("%s-%d", info.Name(), info.ModTime().Unix()))
	if err := os.MkdirAll(b.cache, 0o755); err != nil {
		return err
	}
	if err := b.cached(packedName, func(path string) error { return b.pack(ctx, path) }); err != nil {
		return err
	}
	if b.raw, err = mapFile(b.image); err != nil {
		return err
	}
	if b.packed, err = mapFile(filepath.Join(b.cache, packedName)); err != nil {
		return err
	}
	fmt.Printf("%s: %.0f MB, %.1f MB packed; %d processors; logs in %s\n", info.Name(), megabytes(len(b.raw)), megabytes(len(b.packed)), runtime.NumCPU(), filepath.Join(b.dir, "logs"))
	return nil
}

// cached makes a file of the cache if it is missing.
func (b *bench) cached(name string, write func(path string) error) error {
	path := filepath.Join(b.cache, name)
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	if err := write(path + ".new"); err != nil {
		return err
	}
	syscall.Sync() // or the kernel writes it out during a measurement
	return os.Rename(path+".new", path)
}

// pack has a node import the image, and joins its chunks.
func (b *bench) pack(ctx context.Context, path string) error {
	r, err := newRack(filepath.Join(b.dir, "logs", "import"), 1, 0, link{})
	if err != nil {
		return err
	}
	defer r.close()
	dir := filepath.Join(b.cache, "node")
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)); err != nil {
		return err
	}
	nodes, err := startCluster(ctx, r, b.binary, dir, b.image, settings{})
	if err != nil {
		return err
	}
	chunks, err := nodes[0].chunkFiles()
	if err != nil {
		return err
	}
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	cat := exec.CommandContext(ctx, "cat", chunks...)
	cat.Stdout = out
	return errors.Join(cat.Run(), out.Close())
}

func megabytes[N int | int64 | uint64](n N) float64 { return float64(n) / 1e6 }
