package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// offer is what a pool has for one request.
type offer struct {
	pool     types.MachinePool
	matching []types.PoolMachine // the filter
	// unfit says, by id, why the install that was asked for would not work on a free machine.
	unfit map[string]string
	// suitable counts the machines that could serve the request once they are free, without an admin's help.
	suitable int
}

func (s *Server) allocate(ctx context.Context, in *poolIn[types.AllocationRequest]) (*struct{ Body types.Allocated }, error) {
	ctx = withShown(ctx, fleet.Revision{}) // the install must not be refused because of this very allocation
	req := in.Body
	cmd, err := s.allocation(in.Name, req)
	if err != nil {
		return nil, err
	}
	earlier, err := s.allocated(ctx, cmd)
	if err != nil {
		return nil, err
	}
	if len(earlier) < req.Count {
		o, err := s.offerFor(in.Name, req)
		if err != nil {
			return nil, err
		}
		cmd.Candidates = o.candidates()
	}
	// Only the log knows who was first, and whether another node has served this request already.
	_, err = s.cfg.Cluster.Propose(ctx, cmd)
	if fleet.ErrorCode(err) == fleet.Conflict {
		return nil, s.explainShortage(in.Name, req, req.Count-len(earlier), err)
	}
	if err != nil {
		return nil, err
	}
	held, err := s.allocated(ctx, cmd)
	if err != nil {
		return nil, err
	}
	out := types.Allocated{Earlier: len(earlier)}
	if req.Install != nil {
		s.installAllocated(ctx, *req.Install, held, &out)
	}
	out.Warnings = append(s.siteWarnings(held), out.Warnings...)
	for _, m := range held {
		full, err := s.getMachine(ctx, &machineID{m.ID})
		if err == nil {
			err = checkNotTakenOver(cmd, full.Body)
		}
		if err != nil {
			return nil, err
		}
		out.Machines = append(out.Machines, full.Body)
	}
	return &struct{ Body types.Allocated }{out}, nil
}

// duration matches texts such as 2h, 1d12h and "3 days".
var duration = lazyregexp.New(`^(\d*\.?\d+ *(ms|[smhdw]|(?i:(sec|second|min|minute|hr|hour|day|week|month|year)s?)) *)+$`)

// allocation returns the command for a request, without candidates.
func (s *Server) allocation(pool string, req types.AllocationRequest) (fleet.Allocate, error) {
	purpose := strings.TrimSpace(req.Purpose)
	switch {
	case purpose == "" || strings.ContainsFunc(purpose, unicode.IsControl):
		return fleet.Allocate{}, fieldProblem("purpose", "purpose is required and must be a single line")
	case duration.MatchString(purpose):
		return fleet.Allocate{}, fieldProblem("purpose", fmt.Sprintf("the purpose %q is a duration; say what the machines are for, and set the expiry separately (--until)", purpose))
	case !printable(req.Group, 256):
		return fleet.Allocate{}, fieldProblem("group", "the group name must be a single line of at most 256 bytes")
	case req.Install != nil && req.Install.Settings.OnlyErases():
		return fleet.Allocate{}, fieldProblem("install", "pool machines are already erased; specify install settings instead")
	}
	key := sha256.Sum256([]byte(cmp.Or(req.Key, rand.Text())))
	until, err := s.endOf(req.AllocationEnd)
	return fleet.Allocate{ID: "a-" + strings.TrimPrefix(s.cfg.NewID(), "t-"), Pool: pool, Key: hex.EncodeToString(key[:16]), Purpose: purpose,
		Group: req.Group, Count: req.Count, Until: until, TakeOver: req.TakeOver, Provisional: req.Provisional}, err
}

// allocated returns the machines that the command's holder has under its key, as many as it asks for at most.
func (s *Server) allocated(ctx context.Context, cmd fleet.Allocate) (held []*fleet.Machine, err error) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		p := st.MachinePool(cmd.Pool)
		if p == nil {
			err = fleet.NoPool(cmd.Pool)
			return
		}
		var holder fleet.Holder
		holder, err = st.HolderFor(cmd.Group, actorOf(ctx))
		held = st.Allocated(p, holder, cmd.Key)
	})
	held = held[:min(len(held), cmd.Count)]
	slices.SortStableFunc(held, func(a, b *fleet.Machine) int { return shared.CompareNames(a.OwnName(), b.OwnName()) })
	return held, err
}

func (s *Server) offerFor(pool string, req types.AllocationRequest) (o offer, err error) {
	o.pool, err = s.pool(pool)
	if err != nil {
		return o, err
	}
	selected, _, err := s.matching(s.Picture(), req.Select)
	if err != nil {
		return o, err
	}
	byID := map[string]*fleet.Machine{}
	for _, m := range selected {
		byID[m.ID] = m
	}
	o.matching = slices.DeleteFunc(slices.Clone(o.pool.Machines), func(m types.PoolMachine) bool { return byID[m.ID] == nil })
	slices.SortStableFunc(o.matching, func(a, b types.PoolMachine) int { return slices.Compare(worth(byID[a.ID]), worth(byID[b.ID])) })
	s.preferConnected(o.matching, byID)
	if req.Install != nil {
		o.unfit, err = s.unfitFor(*req.Install, o.candidates())
	}
	for _, m := range o.matching {
		if o.unfit[m.ID] == "" && !m.Unapproved && !byID[m.ID].IsPutAside() {
			o.suitable++
		}
	}
	return o, err
}

// worth orders machines so that those with GPUs or much memory are left for the people who ask for that.
func worth(m *fleet.Machine) []int {
	if m.Expected() {
		return nil
	}
	gpus := 0
	for _, d := range m.Inventory.PCI {
		if quirks.IsGPU(d) {
			gpus++
		}
	}
	return []int{gpus, int(m.Inventory.Memory.TotalBytes >> 30), m.Inventory.CPU.Cores}
}

func (o offer) candidates() (ids []string) {
	for _, m := range o.matching {
		if m.State == types.MemberFree && o.unfit[m.ID] == "" {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// explainShortage says why a pool has too few machines now, and what comes free when.
func (s *Server) explainShortage(pool string, req types.AllocationRequest, wanted int, refusal error) error {
	o, err := s.offerFor(pool, req)
	if err != nil || wanted <= 0 {
		return refusal
	}
	free := len(o.candidates())
	problem := types.NewProblem(http.StatusConflict, refusal.Error())
	problem.Kind = types.ErrorPoolTooSmall
	if o.suitable >= req.Count {
		problem.Kind = types.ErrorPoolBusy
	}
	if free >= wanted {
		return problem // others have been at work meanwhile
	}
	parts := []string{fmt.Sprintf("nothing was allocated: pool %s has %s for this request, but you need %d", pool, plain.Count(free, "free machine"), wanted)}
	if len(o.matching) < len(o.pool.Machines) {
		parts = append(parts, fmt.Sprintf("the filter matches %d of %d machines", len(o.matching), len(o.pool.Machines)))
	}
	problem.Detail = strings.Join(append(parts, o.outlook(s.cfg.Now())...), "; ")
	return problem
}

// outlook returns a phrase for each reason why matching machines are unavailable, starting with the machines that will
// be free soonest.
func (o offer) outlook(now time.Time) (phrases []string) {
	const most = 6
	soonest := slices.SortedStableFunc(slices.Values(o.matching), func(a, b types.PoolMachine) int { return cmp.Compare(waitFor(a, now), waitFor(b, now)) })
	var reasons []string
	names := map[string][]string{}
	for _, m := range soonest {
		why := cmp.Or(o.unfit[m.ID], whyTaken(m, now))
		if why != "" && names[why] == nil {
			reasons = append(reasons, why)
		}
		names[why] = append(names[why], m.Name)
	}
	for _, why := range reasons[:min(len(reasons), most)] {
		phrases = append(phrases, someOf(names[why])+": "+why)
	}
	if len(reasons) > most {
		phrases = append(phrases, "see lpmos pool show "+o.pool.Name+" for the rest")
	}
	return phrases
}

func waitFor(m types.PoolMachine, now time.Time) time.Duration {
	a := m.Held()
	switch {
	case a != nil && !a.Until.IsZero():
		return a.Until.Sub(now)
	case a != nil || m.Problem != "":
		return fleet.MaxAllocation
	}
	return 0
}

func whyTaken(m types.PoolMachine, now time.Time) string {
	a := m.Held()
	switch {
	case a != nil && a.Until.After(now):
		return fmt.Sprintf("allocated to %s, expires in %s", a.Holder, plain.Roughly(a.Until.Sub(now)))
	case a != nil:
		return fmt.Sprintf("allocated to %s with no expiry", a.Holder)
	case m.State == types.MemberReturning:
		return cmp.Or(m.Problem, "available after the erase finishes")
	}
	return m.Problem
}
