//go:build system

package journey

import (
	"context"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// busyPool has two machines. While a node changes its build, one is installed for a new allocation and the
// other is erased after its return. At the next node they swap.
type busyPool struct {
	*site
	free, held *restarted
	rounds     int
}

func (s *site) newBusyPool() *busyPool {
	s.Helper()
	p := &busyPool{site: s}
	first := s.hosts[0]
	machines := s.newLabelled("use=pool", 10, 2)
	first.run("lpmos pool add lab --select use=pool; lpmos pool approve lab --confirm 2")
	p.allocate(first)
	s.await("the first allocation is installed", func(ctx context.Context) error {
		held, err := first.SelectMachines(ctx, "is:held state=installed")
		if err != nil || len(held) != 1 {
			return fmt.Errorf("got %d such machines and %v, want 1", len(held), err)
		}
		i := slices.IndexFunc(machines, func(m *restarted) bool { return slices.Contains(held[0].IDs.MACs, m.mac) })
		p.held = machines[i]
		p.free = machines[1-i]
		return nil
	})
	p.awaitState(p.free, types.MemberFree)
	return p
}

// allocate asks for this round's machine. A repeat must not take another. It uses the API, because the CLI of the
// previous release has no --request-id.
func (p *busyPool) allocate(h *host) {
	p.Helper()
	_, err := h.Allocate(p.Context(), "lab", types.AllocationRequest{Count: 1, Purpose: "tests", Key: fmt.Sprint("round-", p.rounds),
		Install: &types.AllocationInstall{Settings: fleet.Settings{Image: "tiny"}}})
	p.must(err)
}

// begin has a host allocate one machine and take back the other. Both stay unfinished until finish is called.
func (p *busyPool) begin(h *host) (finish func()) {
	p.Helper()
	p.rounds++
	taken, returned := p.free, p.held
	taken.writes.hold()
	p.allocate(h)
	returned.test.hold()
	h.run("lpmos machine return --confirm 1 " + returned.mac)
	taken.awaitHeldWrite()
	before := p.awaitState(taken, types.MemberHeld)
	p.awaitState(returned, types.MemberReturning)

	return func() {
		p.Helper()
		p.awaitState(returned, types.MemberReturning)
		taken.awaitHeldWrite()
		p.allocate(h)
		taken.writes.release()
		p.must(returned.test.release())
		taken.awaitUp(before.TaskID)
		after := p.awaitState(taken, types.MemberHeld)
		if got, want := after.Pool.Held(), before.Pool.Held(); got.ID != want.ID || after.TaskID != before.TaskID {
			p.Fatalf("got allocation %+v with task %s, want %+v with task %s", got, after.TaskID, want, before.TaskID)
		}
		p.awaitState(returned, types.MemberFree)
		p.checkErases(h)
		p.held = taken
		p.free = returned
		p.say("allocation %d and its return have outlasted the change", p.rounds)
	}
}

// awaitState waits until every node has a machine in this state, and returns the machine.
func (p *busyPool) awaitState(m *restarted, want types.MemberState) (seen types.Machine) {
	p.Helper()
	for _, h := range p.hosts {
		p.await(fmt.Sprintf("%s has %s as %s", h.name, m.mac, want), func(ctx context.Context) error {
			var err error
			seen, err = h.Machine(ctx, m.mac)
			if err == nil && (seen.Pool == nil || seen.Pool.State != want) {
				return fmt.Errorf("got %+v: %s", seen.Pool, seen.PhaseText)
			}
			return err
		})
	}
	return seen
}

// checkErases checks that each return has had exactly one erase.
func (p *busyPool) checkErases(h *host) {
	p.Helper()
	erases := 0
	for _, t := range slices.Concat(p.free.tasks(h), p.held.tasks(h)) {
		if t.Erase != "" {
			erases++
		}
	}
	if erases != p.rounds {
		p.Fatalf("got %d erases in the pool, want %d", erases, p.rounds)
	}
}
