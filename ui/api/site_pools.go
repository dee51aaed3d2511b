package api

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

func sitePool(st *fleet.State, name string) *site.Pool {
	p := st.MachinePool(name)
	if p == nil {
		return nil
	}
	out := &site.Pool{Name: p.Name, Erase: string(p.Erase)}
	if p.Longest > 0 {
		out.LongestHours = new(int(p.Longest.Hours()))
	}
	for _, m := range membersByName(st, p) {
		out.Machines = append(out.Machines, m.OwnName())
	}
	return out
}

// sitePools is nil if there are none, so that the export omits the section.
func sitePools(st *fleet.State) (pools []site.Pool) {
	for _, p := range st.MachinePools() {
		pools = append(pools, *sitePool(st, p.Name))
	}
	return pools
}

// emptyPools comes before the machines are applied. It takes out of their pools those that the site moves to
// another pool or forgets, and prunes pools.
func (p *sitePlan) emptyPools() {
	others := unlisted(p.before.MachinePools(), func(one *fleet.MachinePool) string { return one.Name }, p.want.Pools, func(one site.Pool) string { return one.Name })
	p.pruneKind(poolKind, p.want.Pools != nil, others, func(i int) removal {
		return removal{cautions: site.Weakenings(sitePool(p.before, others[i]), nil), remove: p.proposing(fleet.DeleteMachinePool{Name: others[i]})}
	})
	if len(p.want.Pools) == 0 {
		return
	}
	byNewName := map[string]string{}
	for i, m := range matchMachines(p.before, p.want.Machines) {
		if m != nil {
			byNewName[p.want.Machines[i].Name] = m.ID
		}
	}
	for i, want := range p.want.Pools {
		was := p.before.MachinePool(want.Name)
		if was == nil {
			continue
		}
		keys := make([]string, len(want.Machines))
		for j, name := range want.Machines {
			keys[j] = cmp.Or(byNewName[name], name)
		}
		staying, _ := memberIDs(p.before, want.Name, keys) // the others may be about to be added
		smaller := *was
		smaller.Machines = slices.DeleteFunc(slices.Clone(was.Machines), func(id string) bool { return !slices.Contains(staying, id) })
		if len(smaller.Machines) < len(was.Machines) {
			p.failed(site.Item(poolKind.key, i), p.propose(fleet.PutMachinePool{Pool: smaller}))
			p.needPoolsRole(i)
		}
	}
}

// needPoolsRole is for a change that the report may not show, as when another machine takes a member's name.
func (p *sitePlan) needPoolsRole(i int) {
	if !p.mayUse(poolKind.putRoute) {
		p.forbid(site.Item(poolKind.key, i), "change pool "+p.want.Pools[i].Name)
	}
}

func (p *sitePlan) putPools() {
	for i, want := range p.want.Pools {
		path := site.Item(poolKind.key, i)
		change := types.PoolChange{Erase: wire.EraseMethod(want.Erase), LongestHours: *cmp.Or(want.LongestHours, new(0)), Machines: want.Machines}
		pool, err := poolOf(p.trial.state, want.Name, change)
		if p.failed(path, err) {
			continue
		}
		if !reflect.DeepEqual(&pool, p.trial.state.MachinePool(want.Name)) && p.failed(path, p.propose(fleet.PutMachinePool{Pool: pool})) {
			continue
		}
		if !reflect.DeepEqual(&pool, p.before.MachinePool(want.Name)) {
			noteChange(p, poolKind, path, want.Name, sitePool(p.before, want.Name), sitePool(p.trial.state, want.Name))
		}
		if slices.ContainsFunc(p.trial.state.Members(&pool), (*fleet.Machine).NeedsPoolApproval) {
			p.note("some machines in pool %s cannot be allocated until an admin approves their disks with lpmos pool approve %[1]s", want.Name)
		}
	}
}
