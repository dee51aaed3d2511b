// Wanbench measures a cluster whose nodes are joined by a WAN: idle traffic, failover, catching up over a thin link,
// and copying an image. Nodes are real processes, each in a network namespace of its own, and tc limits the link. With
// -old, an earlier binary is measured beside this one. It needs root. Run it with "make bench-wan".
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"time"
)

// build is a binary under test.
type build struct{ label, path string }

type options struct {
	builds []build // the new one last

	nodes      int
	idleFor    time.Duration
	rounds     int
	megabytes  float64
	kbit       int
	queue      time.Duration
	loseVoter  bool
	election   time.Duration
	congestion string
	keep       bool

	chunks      int
	roundTrip   time.Duration
	lossPercent float64
	curlFor     time.Duration
	distantNode int // the number of the node whose link has that delay and loss, or 0
}

var parts = map[string]func(context.Context, options) error{
	"idle": idle, "failover": failover, "backlog": backlog, "snapshot": snapshot, "mixed": mixed,
	"image": image, "thin-image": thinImage,
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "bench-wan:", err)
		os.Exit(1)
	}
}

func run() error {
	var o options
	newer := flag.String("new", "bin/lpmos", "the binary to measure")
	older := flag.String("old", "", "an earlier binary to measure beside it")
	chosen := flag.String("parts", "idle,failover,backlog,snapshot,image,thin-image",
		"what to measure; also mixed, for a cluster of both binaries")
	flag.IntVar(&o.nodes, "nodes", 12, "size of the idle cluster")
	flag.DurationVar(&o.idleFor, "idle-for", time.Minute, "how long idle traffic is counted")
	flag.IntVar(&o.rounds, "rounds", 20, "failovers of each kind, for each binary")
	flag.Float64Var(&o.megabytes, "megabytes", 10, "size of the backlog")
	flag.IntVar(&o.kbit, "kbit", 1000, "rate of the thin link, in kbit/s")
	flag.DurationVar(&o.queue, "queue", 200*time.Millisecond, "how long the thin link queues packets before it drops them")
	flag.BoolVar(&o.loseVoter, "lose-voter", false, "kill the third voter, so that quorum depends on the thin link")
	flag.DurationVar(&o.election, "election-timeout", 500*time.Millisecond, "election_timeout of all nodes")
	flag.StringVar(&o.congestion, "congestion", "cubic", "TCP congestion control that the hosts default to; images always use cubic")
	flag.IntVar(&o.chunks, "chunks", 24, "size of the image, in chunks of 4 MiB that compress to a third")
	flag.DurationVar(&o.roundTrip, "round-trip", 170*time.Millisecond, "round-trip time of the link that the image crosses")
	flag.Float64Var(&o.lossPercent, "loss", 1, "percentage of packets that this link drops in each direction")
	flag.DurationVar(&o.curlFor, "curl-for", time.Minute, "time limit for curl's download over this link; 0 skips it")
	flag.BoolVar(&o.keep, "keep", false, "keep the nodes' directories and logs")
	flag.Parse()
	if o.nodes < 2 || o.nodes > 250 || o.rounds < 1 || o.kbit < 1 || o.chunks < 1 || o.megabytes <= 0 || o.idleFor <= 0 {
		return errors.New("-nodes must be from 2 to 250, and all other numbers positive")
	}
	for _, b := range []build{{"old", *older}, {"new", *newer}} {
		if b.path == "" {
			continue
		}
		path, err := filepath.Abs(b.path)
		if err != nil {
			return err
		}
		o.builds = append(o.builds, build{b.label, path})
	}
	names := strings.Split(*chosen, ",")
	for _, name := range names {
		if parts[name] == nil {
			return fmt.Errorf("there is no part %q; see -h", name)
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	for _, name := range names {
		if err := parts[name](ctx, o); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}
