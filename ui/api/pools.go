package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

type poolName struct {
	Name string `path:"name" maxLength:"64"`
}

// poolIn is a request with a body about one pool.
type poolIn[T any] struct {
	Name string `path:"name" maxLength:"64"`
	Body T
}

type poolOut struct{ Body types.MachinePool }

func (s *Server) poolRoutes() {
	route(s, http.MethodGet, "/pools", 200, auth.Viewer, "List pools", s.listPools)
	route(s, http.MethodGet, "/pools/{name}", 200, auth.Viewer, "Get a pool with its machines", s.getPool)
	route(s, http.MethodPut, "/pools/{name}", 200, auth.Admin, "Add or replace a pool (does not approve its disks)", s.putPool)
	route(s, http.MethodDelete, "/pools/{name}", 204, auth.Admin, "Delete a pool", s.deletePool)
	route(s, http.MethodGet, "/pools/{name}/review", 200, auth.Admin, "Review a pool's unapproved disks; approving them immediately erases machines whose has_data field is true", s.reviewPool)
	route(s, http.MethodPost, "/pools/{name}/approve", 200, auth.Admin, "Approve erasing the reviewed disks whenever a pool's machines are installed or returned", s.approvePool)
	route(s, http.MethodPost, "/pools/{name}/allocate", 200, auth.Holder, "Allocate machines from a pool (all or nothing)", s.allocate)
	route(s, http.MethodPost, "/machines/{id}/extend", 200, auth.Holder, "Change when an allocation expires", s.extendAllocation)
	route(s, http.MethodPost, "/machines/{id}/return", 200, auth.Holder, "Return a machine to its pool to be shut down and erased", s.returnMachine)
	s.poolClientRoutes()
}

func (s *Server) listPools(context.Context, *nothing) (*struct{ Body types.PoolList }, error) {
	var pools []*fleet.MachinePool
	s.cfg.Cluster.View(func(st *fleet.State) { pools = st.MachinePools() })
	list := types.PoolList{Pools: []types.MachinePool{}}
	for _, p := range pools {
		v, err := s.pool(p.Name)
		if err == nil { // or it has just been deleted
			list.Pools = append(list.Pools, v)
		}
	}
	return &struct{ Body types.PoolList }{list}, nil
}

func (s *Server) getPool(_ context.Context, in *poolName) (*poolOut, error) {
	v, err := s.pool(in.Name)
	return &poolOut{v}, err
}

func (s *Server) pool(name string) (types.MachinePool, error) {
	var p *fleet.MachinePool
	var members []*fleet.Machine
	tasks := map[string]*fleet.Task{}
	s.cfg.Cluster.View(func(st *fleet.State) {
		p = st.MachinePool(name)
		if p == nil {
			return
		}
		members = membersByName(st, p)
		for _, m := range members {
			tasks[m.ID] = st.Task(m.TaskID)
		}
	})
	if p == nil {
		return types.MachinePool{}, fleet.NoPool(name)
	}
	v, present := types.MachinePool{Name: p.Name, Erase: p.Erase, LongestHours: int(p.Longest.Hours()), Machines: []types.PoolMachine{}}, s.Presenter()
	v.Version = fleet.VersionOf(p)
	for _, m := range members {
		t := tasks[m.ID]
		v.Machines = append(v.Machines, types.PoolMachine{ID: m.ID, Name: m.Name, PoolMember: *present.Member(m, t, present.Verdict(m, t))})
	}
	return v, nil
}

func membersByName(st *fleet.State, p *fleet.MachinePool) []*fleet.Machine {
	members := st.Members(p)
	slices.SortStableFunc(members, func(a, b *fleet.Machine) int { return shared.CompareNames(a.OwnName(), b.OwnName()) })
	return members
}

func (s *Server) putPool(ctx context.Context, in *poolIn[types.PoolChange]) (_ *poolOut, err error) {
	var p fleet.MachinePool
	s.cfg.Cluster.View(func(st *fleet.State) {
		in.Body.Machines, err = expandRanges(st, in.Body.Machines)
		if err == nil {
			p, err = poolOf(st, in.Name, in.Body)
		}
	})
	if err != nil {
		return nil, err
	}
	if _, err := s.proposeIf(ctx, fleet.PutMachinePool{Pool: p}); err != nil {
		return nil, err
	}
	return s.getPool(ctx, &poolName{in.Name})
}

// poolOf returns a pool as it would be stored.
func poolOf(st *fleet.State, name string, c types.PoolChange) (p fleet.MachinePool, err error) {
	if c.LongestHours < 0 || c.LongestHours > int(fleet.MaxAllocation.Hours()) {
		return p, fieldProblem("longest_hours", "the maximum allocation time must be between 1 hour and 10 years")
	}
	p = fleet.MachinePool{Name: name, Erase: cmp.Or(c.Erase, wire.EraseClear), Longest: time.Duration(c.LongestHours) * time.Hour}
	added, err := poolAdditions(st, c.Selected)
	if err != nil {
		return p, err
	}
	p.Machines, err = memberIDs(st, name, slices.Concat(c.Machines, added))
	return p, cmp.Or(err, st.CheckPoolMethod(p))
}

// memberIDs returns the sorted ids of the machines that it finds, and an error if that is not all. The pool's members
// answer to their own names, whatever their holders call them.
func memberIDs(st *fleet.State, pool string, keys []string) (ids []string, first error) {
	byOwnName := map[string]string{}
	for _, m := range st.Members(cmp.Or(st.MachinePool(pool), &fleet.MachinePool{})) {
		byOwnName[m.OwnName()] = m.ID
	}
	for _, key := range keys {
		m, err := findMachine(st, cmp.Or(byOwnName[key], key))
		if err == nil {
			ids = append(ids, m.ID)
		} else if first == nil {
			first = fieldProblem("machines", err.Error())
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), first
}

func (s *Server) deletePool(ctx context.Context, in *poolName) (*nothing, error) {
	_, err := s.proposeIf(ctx, fleet.DeleteMachinePool{Name: in.Name})
	return nil, err
}

func (s *Server) reviewPool(ctx context.Context, in *poolName) (*reviewOut, error) {
	d := s.newDraft()
	st := d.state
	p := st.MachinePool(in.Name)
	if p == nil {
		return nil, fleet.NoPool(in.Name)
	}
	for _, m := range membersByName(st, p) {
		isStuck := m.Membership.EraseTask != "" && st.OpenTask(m) == nil // more may be out of reach than was approved
		if m.NeedsPoolApproval() || isStuck {
			d.rows = append(d.rows, draftMember(st, m))
		}
	}
	s.checkDraft(d)
	v := types.Review{Erase: p.Erase, Machines: s.reviewRows(ctx, d)}
	var consents []*fleet.Consent
	for i, row := range d.rows {
		s.showAsMember(&v.Machines[i], st, row.machine)
		if row.err == nil {
			consents = append(consents, &row.task.Consent)
		}
	}
	v.Warnings = takeCommonWarnings(v.Machines)
	v.Notices = takeCommonNotices(v.Machines)
	v.Second = s.second(ctx, st, max(len(consents), st.AwaitingSecond(p, s.cfg.Now())), consents...)
	return &reviewOut{v}, nil
}

func draftMember(st *fleet.State, m *fleet.Machine) *draftRow {
	row := &draftRow{machine: m, task: st.DraftMember(m), err: st.CheckMember(m)}
	if row.task.Problem != "" {
		row.err = errors.New(row.task.Problem)
	}
	// Other approvals are cancelled if a blank disk turns out to hold data, but that of a pool erases the disk anyway.
	row.isOutdated = st.IsErasedOnApproval(m) && !m.RunsAgent()
	return row
}

// showAsMember adds to a row what is special about a standing approval.
func (s *Server) showAsMember(row *types.ReviewRow, st *fleet.State, m *fleet.Machine) {
	row.HasData, row.Notes = row.Problem == "" && st.IsErasedOnApproval(m), nil
	if !row.HasData { // nothing is erased now, so the machine is not started
		start := view.StartNotices(m, row.Start)
		row.Notices = slices.DeleteFunc(row.Notices, func(n types.Notice) bool { return slices.Contains(start, n) })
		row.Start = nil
	}
	if m.Allocation() != nil {
		addWarnings(row, view.Warnings("Holder keeps the machine", view.HolderWarnings(m, s.cfg.Now())...))
	}
	if !m.HasBMC() {
		const text = "no BMC is configured, so the machine must be rebooted manually each time it is returned"
		addWarnings(row, view.Warnings("No BMC", text))
	}
	if doubt := view.UnverifiedText(m); doubt != "" {
		addWarnings(row, view.Warnings("BMC may belong to another machine", doubt))
	}
}

func (s *Server) approvePool(ctx context.Context, in *poolIn[types.BatchApproval]) (*poolOut, error) {
	if in.Body.AnyContents {
		return nil, fieldProblem("any_contents", "a pool's approval always covers its disks whatever they hold; omit any_contents")
	}
	plans, err := s.approvedPlans(in.Body)
	if err != nil {
		return nil, err
	}
	var shutdowns shutdownCount
	for _, p := range plans {
		m, _ := s.machine(p.MachineID) // the rule refuses one that is gone
		if p.HasData && s.startOf(m, true).Change() == fleet.ChangeRestart {
			shutdowns.add(m)
		}
	}
	if err := s.checkShutdowns(shutdowns, in.Body.Shutdowns); err != nil {
		return nil, err
	}
	if _, err := s.cfg.Cluster.Propose(ctx, fleet.ApprovePool{Name: in.Name, Plans: plans, Confirm: in.Body.Confirm, OverCap: in.Body.OverCap}); err != nil {
		return nil, err
	}
	return s.getPool(ctx, &poolName{in.Name})
}
