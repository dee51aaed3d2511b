//go:build system

package journey

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// load is the work that goes on while a site is maintained: writes through every node, and installs.
type load struct {
	*site
	quiet    sync.RWMutex // locked to hold up the writers
	fleets   sync.WaitGroup
	machines []string // the MACs of those whose install has begun

	mu           sync.Mutex
	acknowledged map[*host][]string // task ids
	refusal      map[*host]error    // the latest
}

func (s *site) startLoad() *load {
	l := &load{site: s, acknowledged: map[*host][]string{}, refusal: map[*host]error{}}
	var writers sync.WaitGroup
	for i, h := range s.hosts {
		writers.Go(func() {
			for n := 0; pause(s.Context(), 250*time.Millisecond); n++ {
				l.write(h, net.HardwareAddr{2, 0, 0, byte(i), byte(n >> 8), byte(n)})
			}
		})
	}
	s.Cleanup(writers.Wait)
	s.Cleanup(l.fleets.Wait)
	return l
}

// write creates a task for a machine that never comes.
func (l *load) write(h *host, mac net.HardwareAddr) {
	l.quiet.RLock()
	defer l.quiet.RUnlock()
	made, err := h.CreateTask(l.Context(), types.TaskRequest{TargetMAC: mac.String(), OSType: "tiny"})
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.refusal[h] = err; err == nil {
		l.acknowledged[h] = append(l.acknowledged[h], made.ID)
	}
}

// flows waits until every running node has acknowledged one more write.
func (l *load) flows() {
	l.Helper()
	l.mu.Lock()
	before := maps.Clone(l.acknowledged)
	l.mu.Unlock()
	l.await("every running node takes writes", func(context.Context) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, h := range l.hosts {
			if h.end != nil && len(l.acknowledged[h]) == len(before[h]) {
				return fmt.Errorf("%s does not: %v", h.name, l.refusal[h])
			}
		}
		return nil
	})
}

// interrupt stops a node in the middle of n installs. They would be over in a moment, so they are
// held at their first write until the node is gone.
func (l *load) interrupt(h *host, signal syscall.Signal, n int) {
	l.Helper()
	release := l.holdInstalls(n)
	h.stop(signal)
	release()
	l.flows()
}

// holdInstalls begins n installs, and holds them at their first write until release is called.
func (l *load) holdInstalls(n int) (release func()) {
	l.Helper()
	held, release := context.WithCancel(l.Context())
	var writing sync.Map
	o := sim.Options{Device: "eth0", Dir: l.hosts[0].root + "/disks", First: len(l.machines), Machines: n, Install: n, Short: 64 << 10, Quick: true, Approve: l.approve, Say: l.say,
		BeforeWrite: func(mac string) {
			writing.Store(mac, true)
			<-held.Done()
		}}
	l.fleets.Go(func() {
		ctx, cancel := context.WithTimeout(l.Context(), sitePatience)
		defer cancel()
		if result, err := sim.Run(ctx, o); err != nil {
			l.Errorf("machines from number %d: %v; restarts: %v; trouble: %v", o.First, err, result.Restarts, result.Trouble)
		}
	})
	l.await("the installs begin", func(context.Context) error {
		l.machines = l.machines[:o.First]
		for mac := range writing.Range {
			l.machines = append(l.machines, mac.(string))
		}
		if begun := len(l.machines) - o.First; begun < n {
			return fmt.Errorf("%d of %d have", begun, n)
		}
		return nil
	})
	return release
}

// approve orders an install at any node, which may not have heard of the machine yet.
func (l *load) approve(ctx context.Context, mac, _ string) error {
	for {
		h := l.hosts[rand.IntN(len(l.hosts))]
		wish := types.TaskRequest{TargetMAC: mac, OSType: "tiny"}
		plan, err := h.Plan(ctx, wish)
		if err == nil {
			wish.Approve = &types.TaskApproval{PlanHash: plan.PlanHash, ConfirmSerial: plan.Confirm}
			_, err = h.CreateTask(ctx, wish)
		}
		if err == nil || !pause(ctx, time.Second) {
			return err
		}
		// A request that timed out may have been carried out.
		if all, _ := h.Tasks(ctx, client.TaskFilter{}); slices.ContainsFunc(all, func(t types.Task) bool { return t.TargetMAC == mac }) {
			return nil
		}
	}
}

// verify waits for the installs, and checks that every node knows of them and of every acknowledged
// write.
func (l *load) verify() {
	l.Helper()
	l.fleets.Wait()
	l.quiet.Lock()
	defer l.quiet.Unlock()
	written := slices.Concat(slices.Collect(maps.Values(l.acknowledged))...)
	for _, h := range l.hosts {
		l.await(h.name+" has every write and install", func(ctx context.Context) error {
			all, err := h.Tasks(ctx, client.TaskFilter{})
			if err != nil {
				return err
			}
			has := map[string]bool{}
			for _, t := range all {
				has[t.ID] = true
				has[t.TargetMAC] = t.Status == wire.StatusCompleted && t.Generation == 1
			}
			if lost := slices.DeleteFunc(slices.Concat(written, l.machines), func(key string) bool { return has[key] }); len(lost) > 0 {
				return fmt.Errorf("it lacks %v", lost)
			}
			return nil
		})
	}
	l.say("all nodes have %d acknowledged writes and %d installs", len(written), len(l.machines))
	l.sameAudit()
	l.sameDigest()
}
