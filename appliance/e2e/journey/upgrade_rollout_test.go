//go:build system

package journey

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/ui/api/types"
)

// slowRollout is one rolling reinstall that lasts for a whole upgrade. One of its machines is being written
// whenever a node changes its build.
type slowRollout struct {
	*site
	batch   string
	waiting []*restarted // those that have not had their turn
	total   int
	checked sync.Map // the addresses at which a node has tried the health check
}

func (s *site) newSlowRollout(machines int) *slowRollout {
	s.Helper()
	r := &slowRollout{site: s, waiting: s.newLabelled("use=rollout", 20, machines), total: machines}
	first := s.hosts[0]
	first.run(fmt.Sprint("lpmos install --select use=rollout --image tiny --wait --confirm ", machines))
	for _, m := range r.waiting {
		m.writes.hold()
	}
	first.run(fmt.Sprintf("lpmos reinstall --select use=rollout --restart --erase-data --at-a-time 1 --ready %d --confirm %d",
		r.serveHealthChecks(), machines))
	s.await("the rollout is listed", func(ctx context.Context) error {
		all, err := first.Batches(ctx)
		i := slices.IndexFunc(all, func(b types.Batch) bool { return b.Roll != nil })
		if i < 0 {
			return fmt.Errorf("got %+v and %v", all, err)
		}
		r.batch = all[i].ID
		return nil
	})
	return r
}

// serveHealthChecks opens a port on all simulated machines, which share the test's network namespace.
func (r *slowRollout) serveHealthChecks() (port int) {
	listener, err := net.ListenTCP("tcp4", nil)
	r.must(err)
	r.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			r.checked.Store(conn.LocalAddr().String(), true)
			_ = conn.Close()
		}
	}()
	return listener.Addr().(*net.TCPAddr).Port
}

// begin waits until the next machine is about to be written. It stays there until finish is called.
func (r *slowRollout) begin() (finish func()) {
	r.Helper()
	done := r.total - len(r.waiting)
	var down *restarted
	r.await("the rollout takes its next machine", func(context.Context) error {
		i := slices.IndexFunc(r.waiting, func(m *restarted) bool { return m.writes.isHolding() })
		if i < 0 {
			return fmt.Errorf("none of %d machines is being written", len(r.waiting))
		}
		down = r.waiting[i]
		r.waiting = slices.Delete(r.waiting, i, i+1)
		return nil
	})
	return func() {
		r.Helper()
		r.awaitUp(done)
		for _, m := range r.waiting {
			if offs := m.test.powerOffs(); offs != 0 {
				r.Fatalf("%s was shut down %d times before its turn", m.mac, offs)
			}
		}
		down.writes.release()
		r.awaitUp(done + 1)
		if offs := down.test.powerOffs(); offs != 1 {
			r.Fatalf("%s was shut down %d times in the rollout, want once", down.mac, offs)
		}
		r.say("machine %d of the rollout has outlasted the change", done+1)
	}
}

// awaitUp waits until every node counts this many machines as up. With all of them, the rollout has to be over.
func (r *slowRollout) awaitUp(want int) {
	r.Helper()
	for _, h := range r.hosts {
		r.await(fmt.Sprintf("%s has %d machines of the rollout up", h.name, want), func(ctx context.Context) error {
			b, err := h.Batch(ctx, r.batch)
			switch {
			case err != nil:
				return err
			case b.Roll.Paused || b.Failed > 0:
				r.Fatalf("the rollout has stopped: %s: %+v", b.Text, b.Machines)
			case b.Up != want || (b.State == "done") != (want == r.total):
				return fmt.Errorf("it has %d, and the rollout is %s: %s", b.Up, b.State, b.Text)
			}
			return nil
		})
	}
}

// verify checks that the rollout has ended, and that it has tried the health check of each machine.
func (r *slowRollout) verify() {
	r.Helper()
	r.awaitUp(r.total)
	checked := 0
	for range r.checked.Range {
		checked++
	}
	if checked != r.total {
		r.Errorf("got health checks at %d machines, want %d", checked, r.total)
	}
}
