package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// checkAllocation validates a request as if all pool members were free. A client that replaces a machine returns the
// old machine first, so it needs the result beforehand, while the pool may still be full.
func (s *Server) checkAllocation(ctx context.Context, in *poolIn[types.AllocationCheck]) (*struct{ Body types.AllocationChecked }, error) {
	req := in.Body
	cmd, err := s.allocation(in.Name, req.AllocationRequest)
	if err != nil {
		return nil, err
	}
	d := s.newDraft()
	pool := d.state.MachinePool(in.Name)
	if pool == nil {
		return nil, fieldProblem("pool", fleet.NoPool(in.Name).Error()) // 404 is what a node without this route says
	}
	holder, err := d.state.HolderFor(req.Group, actorOf(ctx))
	err = cmp.Or(err, pool.CheckExpiry(cmd.Until, s.cfg.Now()))
	if err != nil {
		return nil, err
	}
	members, err := s.matchingOnceFree(d.state, pool, req.Select)
	if err != nil {
		return nil, err
	}
	if len(members) < req.Count {
		return nil, fieldProblem("select", fmt.Sprintf("%d of the %d machines in pool %s match, but you need %d; "+
			"see lpmos pool show %[3]s", len(members), len(pool.Machines), pool.Name, req.Count))
	}
	out := &struct{ Body types.AllocationChecked }{}
	for _, m := range members {
		out.Body.Matching = append(out.Body.Matching, m.ID)
	}
	if req.Install == nil {
		return out, nil
	}
	err = s.checkInstallOn(d, req, members)
	if err != nil {
		return nil, err
	}
	out.Body.Warnings, err = checkNameOnceFree(d.state, req.Install.Settings.Names, holder, out.Body.Matching)
	return out, err
}

// matchingOnceFree returns the members that match a filter now or after a return, each as it would be after a return.
func (s *Server) matchingOnceFree(st *fleet.State, pool *fleet.MachinePool, query string) ([]*fleet.Machine, error) {
	var members []*fleet.Machine
	for _, m := range st.Members(pool) {
		members = append(members, m.AsIfFree())
	}
	picture := view.PictureOf(st)
	selected, _, err := s.matchingAmong(slices.Concat(picture.Machines, members), picture, query)
	matches := map[string]bool{}
	for _, m := range selected {
		matches[m.ID] = true
	}
	return slices.DeleteFunc(members, func(m *fleet.Machine) bool { return !matches[m.ID] }), err
}

// checkInstallOn refuses settings that are invalid, or that fit too few of the members.
func (s *Server) checkInstallOn(d *batchDraft, req types.AllocationCheck, members []*fleet.Machine) error {
	asked := req.Install.Settings
	asked.Network = withStaticImplied(asked.Network, members...)
	d.without = req.Install.Without
	err := asked.CheckWithout(d.without)
	if err != nil {
		return err
	}
	_, err = s.chooseSettings(d, req.Install.Preset, asked, nil)
	if err != nil || req.Partial {
		return err
	}
	if err := refuseProfileInPool(d.settings); err != nil {
		return err
	}
	d.settings.Image, err = s.imageNamed(d.settings.Image)
	if err != nil {
		return err
	}
	files := checkFirstBoot(fleet.SpecOf(d.settings), d.state.Image(d.settings.Image).System())
	failures := s.newFailureCheck()
	fitting := 0
	var firstErr error
	for _, m := range members {
		plan, err := d.checkFit(m, files)
		reasons := failures.find(plan, files.withPlan(plan)).reasons()
		if len(reasons) > 0 && !req.Install.AllowLockout {
			err = errors.New(types.LockoutProblem(reasons))
		}
		err = cmp.Or(err, d.state.CheckAddressesAreFree(m, s.cfg.Now()))
		if err != nil {
			firstErr = cmp.Or(firstErr, err)
			continue
		}
		fitting++
		if fitting == req.Count {
			return nil
		}
	}
	return fieldProblem("install", fmt.Sprintf("these settings work on %d of the %d matching machines: %v",
		fitting, len(members), firstErr))
}

// checkFit plans the draft's install on a machine that is not in the state as given.
func (d *batchDraft) checkFit(m *fleet.Machine, files firstBootCheck) (*wire.Plan, error) {
	batch := fleet.CreateBatch{Settings: d.settings, Preset: d.preset}
	spec, err := d.state.DraftSpec(batch, fleet.BatchPlan{MachineID: m.ID, Hostname: m.Name}, m)
	if err != nil {
		return nil, err
	}
	image := d.state.Image(spec.Image)
	switch {
	case image == nil:
		return nil, fmt.Errorf("image %s was just imported; try again", spec.Image)
	case m.Inventory == nil:
		return nil, fmt.Errorf("machine %s has not reported its hardware yet", m.Name)
	}
	plan, planErr := d.state.MakePlan(m, spec, image)
	_, filesErr := files.on(m, "")
	if err := cmp.Or(planErr, filesErr); err != nil {
		return nil, err
	}
	return &plan, nil
}

// checkNameOnceFree refuses a host name that belongs to another machine. If that is the holder's own, it only warns,
// because the holder may be about to return it.
func checkNameOnceFree(st *fleet.State, name string, holder fleet.Holder, matching []string) (warnings []string, _ error) {
	for _, m := range st.MachinesByName(name) {
		a := m.Allocation()
		switch {
		case a == nil && slices.Contains(matching, m.ID): // it can keep its name
		case a == nil || !a.Holder.Is(holder):
			return nil, fieldProblem("install.settings.names", "another machine is already named "+m.Name+"; choose another name")
		case a.Creation != fleet.CreationProvisional:
			warnings = append(warnings, fmt.Sprintf("machine %s is already in use by %s for %q", m.Name, a.Holder, a.Purpose))
		}
	}
	return warnings, nil
}
