package api

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// siteMachine leaves out what is not people's to say: an address from a node's configuration, and a BMC
// account that the cluster has made.
func siteMachine(m *fleet.Machine) *site.Machine {
	if m == nil {
		return nil
	}
	out := &site.Machine{Name: m.OwnName(), MACs: cardFirst(m.IDs.MACs, m.AddressCard()), Serial: m.IDs.Serial, DNS: m.DNS,
		DHCP: presentOptions(m), Protected: m.Protected, Labels: m.Labels}
	for _, f := range fleet.RecordFields {
		f.Set(out, f.Get(m))
	}
	out.BondMACs, out.OtherAddresses = fleet.JoinBonds(m.Bonds()), ownFurtherAddresses(m)
	if hasReservedAddress(m) {
		out.Address = ""
	}
	if hasMadeAccount(m) {
		out.BMCUser = ""
	} else {
		out.BMCPassword = secretFile(machineKind, m.OwnName()+".bmc", string(m.Power.Password))
	}
	return out
}

func hasReservedAddress(m *fleet.Machine) bool {
	for _, r := range m.Reserved {
		if r.Address != "" && r.Address == m.IP() {
			return true
		}
	}
	return false
}

// hasMadeAccount reports whether the BMC is reached with a password that only the cluster knows.
func hasMadeAccount(m *fleet.Machine) bool {
	a := m.BMCAccount
	return a != nil && a.Status == fleet.AccountCreated && a.User == m.BMCUser && a.Password == m.Power.Password
}

// putMachines prunes first, so that the names and addresses of those that go are free.
func (p *sitePlan) putMachines() {
	expected := p.server.expectations()
	known := matchMachines(p.before, p.want.Machines)
	p.pruneMachines(known)
	if !p.hasRoomFor(known) {
		return
	}
	edits := make([]fleet.MachineEdit, 0, len(known))
	var rows []int
	listedAs := map[*fleet.Machine]string{}
	for i, want := range p.want.Machines {
		old := known[i]
		if first := listedAs[old]; old != nil && first != "" {
			p.refuse(site.Item(machineKind.key, i)+".macs", "this is the same machine as %s; correct the MACs or serial in one of the entries", clip(first))
			continue
		}
		listedAs[old] = want.Name
		if old != nil && old.Protected && !want.Protected {
			p.protect(i, old.ID, false)
		}
		if e, differs := p.machineEdit(site.Item(machineKind.key, i), want, old); differs {
			edits, rows = append(edits, e), append(rows, i)
		}
	}
	results, err := p.server.edit(p.ctx, edits, false)
	if p.failed(machineKind.key, err) {
		return
	}
	ids := make([]string, len(known))
	for i, old := range known {
		if old != nil {
			ids[i] = old.ID
		}
	}
	for i, r := range results {
		path := site.Item(machineKind.key, rows[i])
		if r.Refusal != nil {
			p.failed(path, r.Refusal)
			continue
		}
		ids[rows[i]] = r.After.ID
		p.warn(path, r.Warnings...)
	}
	for i, id := range ids {
		m := p.trial.state.Machine(id)
		if m == nil {
			continue // it was refused
		}
		if p.want.Machines[i].Protected && !m.Protected {
			p.protect(i, id, true)
		}
		was, is := known[i], p.trial.state.Machine(id)
		if was == is {
			continue
		}
		risks := p.machineRisks(was, is, expected, false)
		noteCautionedChange(p, machineKind, site.Item(machineKind.key, i), is.Name, siteMachine(was), siteMachine(is), risks)
	}
}

// hasRoomFor refuses once what the rules would refuse for each machine too many. New machines are nil.
func (p *sitePlan) hasRoomFor(known []*fleet.Machine) bool {
	total := len(p.trial.state.Machines())
	for _, m := range known {
		if m == nil {
			total++
		}
	}
	if total > fleet.MaxMachines {
		p.refuse(machineKind.key, "this configuration would result in %d machines, which exceeds the limit of %d; forget unused machines, or use --prune", total, fleet.MaxMachines)
	}
	return total <= fleet.MaxMachines
}

// matchMachines finds the cluster's machine for each of the site's, or nil. Hardware counts before names,
// so that machines can be renamed.
func matchMachines(st *fleet.State, listed []site.Machine) []*fleet.Machine {
	known, taken := make([]*fleet.Machine, len(listed)), map[*fleet.Machine]bool{}
	for i, want := range listed {
		known[i] = machineWithIDs(st, want)
		taken[known[i]] = true
	}
	for i, want := range listed {
		named := st.MachinesByName(strings.TrimSpace(want.Name))
		if known[i] != nil || len(named) != 1 || taken[named[0]] {
			continue
		}
		// Other ids correct a machine that has never reported. For one that has, they mean other hardware.
		m := named[0]
		sameSerial := want.Serial != "" && strings.EqualFold(want.Serial, m.IDs.Serial)
		if m.Expected() || sameSerial || len(want.MACs) == 0 && want.Serial == "" {
			known[i] = m
		}
	}
	return known
}

func machineWithIDs(st *fleet.State, want site.Machine) *fleet.Machine {
	for _, text := range want.MACs {
		mac, _ := wire.ParseMAC(text) // the edit refuses a wrong one
		if m := st.MachineByMAC(mac); m != nil {
			return m
		}
	}
	same := st.MachinesBySerial(strings.TrimSpace(want.Serial))
	if len(same) == 1 && (len(want.MACs) == 0 || len(same[0].IDs.MACs) == 0) {
		return same[0]
	}
	return nil
}

func (p *sitePlan) protect(row int, id string, protected bool) {
	path := site.Item(machineKind.key, row) + ".protected"
	if !protected && !p.mayUse("POST /machines/{id}/unprotect") {
		p.forbid(path, "unprotect machine "+p.before.Machine(id).Name)
	}
	p.failed(path, p.propose(fleet.ProtectMachine{MachineID: id, Protected: protected, By: who(p.ctx)}))
}

// machineEdit returns the edit that gives a machine, which may be new, exactly this record.
func (p *sitePlan) machineEdit(path string, want site.Machine, known *fleet.Machine) (e fleet.MachineEdit, differs bool) {
	old := cmp.Or(known, fleet.NoMachine)
	has := siteMachine(old)
	record := types.MachineRecord{Name: listedName(want.Name, old), MACs: want.MACs, Serial: want.Serial, DNS: &want.DNS,
		Labels: replacing(old.Labels, want.Labels), DHCP: replacing(old.DHCP, want.DHCP)}
	for _, f := range fleet.RecordFields {
		if !f.OfBMC { // see machineBMC
			f.Give(&record, new(f.Get(&want)))
		}
	}
	if len(want.OtherAddresses) == 0 { // site files of earlier releases could not list them
		want.OtherAddresses = ownFurtherAddresses(old)
	}
	record.OtherAddresses = replacing(ownFurtherAddresses(old), want.OtherAddresses)
	if want.Address == "" && has.Address == "" { // it may have one from a node's configuration
		record.Address = nil
	}
	if want.Preset != "" && want.Preset != old.Preset && !p.hasPreset(want.Preset) {
		p.refuse(path+".preset", "%s", noPreset(p.trial.state, want.Preset))
	}
	password := p.machineBMC(path, want, old, &record)
	e, err := p.server.editOf(p.ctx, record)
	if p.failed(path, err) {
		return e, false
	}
	e.MachineID, e.BMCPassword, e.OnlyTheseIDs = old.ID, password, true
	if known == nil || password != nil {
		return e, true
	}
	want.Disk = settings.TidyDisk(want.Disk)
	want.Protected, want.BMCPassword = old.Protected, has.BMCPassword
	return e, len(site.Compare(has, &want)) > 0
}

// hasPreset counts one of the site that was refused, whose mistake has been noted.
func (p *sitePlan) hasPreset(name string) bool {
	return p.trial.state.Preset(name) != nil || slices.ContainsFunc(p.want.Presets, func(one site.Preset) bool { return one.Name == name })
}

// replacing returns the changes that turn one map into another. An empty value removes a key.
func replacing(was, want map[string]string) map[string]string {
	changes := map[string]string{}
	for key := range was {
		changes[key] = ""
	}
	maps.Copy(changes, want)
	maps.DeleteFunc(changes, func(key, value string) bool { return value == was[key] })
	return changes
}

// machineBMC puts what changes about the BMC into the record, and returns the password if it has to be stored.
func (p *sitePlan) machineBMC(path string, want site.Machine, old *fleet.Machine, record *types.MachineRecord) *people.Secret {
	if p.partial {
		return nil
	}
	moves := strings.TrimSpace(want.BMC) != old.BMC
	// What was meant for one address never goes to another, but an earlier address gets its own password back.
	moved := old
	if moves {
		moved = fleet.WithBMCAddress(old, strings.TrimSpace(want.BMC))
	}
	hasNoLogin := want.BMCUser == "" && want.BMCPassword == nil
	if moves && hasNoLogin && hasMadeAccount(moved) {
		record.BMC = &want.BMC
		return nil
	}
	if hasNoLogin && hasMadeAccount(old) {
		if moves && p.isAdmin() {
			p.refuse(path+".bmc", "the BMC password for machine %s is stored only in the cluster and is not used at another address; "+
				"set bmc: %s, or change the address with lpmos machine bmc", old.Name, old.BMC)
		}
		return nil
	}
	if moves || want.BMCUser != old.BMCUser {
		record.BMC, record.BMCUser = &want.BMC, &want.BMCUser
	}
	stored := moved.Power.Password
	if moves && stored != "" && want.BMCPassword == nil {
		p.warn(path+".bmc_password", "deletes the BMC password that was kept for this address; to restore it instead, add a bmc_password reference")
	}
	if want.BMCPassword != nil && want.BMC == "" {
		p.refuse(path+".bmc_password", "bmc_password requires a BMC address; specify bmc too")
		return nil
	}
	password := p.password(path+".bmc_password", want.BMCPassword, stored)
	if password == stored {
		return nil
	}
	return &password
}

func (p *sitePlan) pruneMachines(known []*fleet.Machine) {
	listed := map[*fleet.Machine]bool{}
	for _, m := range known {
		listed[m] = true
	}
	others := slices.DeleteFunc(p.before.Machines(), func(m *fleet.Machine) bool { return listed[m] })
	slices.SortStableFunc(others, func(a, b *fleet.Machine) int { return shared.CompareNames(a.Name, b.Name) })
	names := make([]string, len(others))
	for i, m := range others {
		names[i] = m.Name
	}
	p.pruneKind(machineKind, p.want.Machines != nil, names, func(i int) removal {
		m := others[i]
		r := removal{inUse: p.useOfMachine(m), cautions: site.Weakenings(siteMachine(m), nil), remove: p.proposing(fleet.DeleteMachine{MachineID: m.ID})}
		r.cautions = append(r.cautions, bmcRisks(m, fleet.NoMachine)...)
		if addresses := addressesOf(siteMachine(m)); addresses != "" {
			r.cautions = append(r.cautions, "deletes the machine's reserved IP addresses: "+addresses)
		}
		isKept := func(k fleet.KeptBMC) bool { return hasMadeAccount(fleet.WithBMCAddress(m, k.Address)) }
		if hasMadeAccount(m) || slices.ContainsFunc(m.KeptBMCs, isKept) {
			r.cautions = append(r.cautions, "deletes the BMC password, which is stored only in the cluster")
		}
		return r
	})
}

// addressesOf lists the IP addresses in a machine's record, or is empty.
func addressesOf(m *site.Machine) string {
	all := append([]string{m.Address, m.Address6}, slices.Sorted(maps.Values(m.OtherAddresses))...)
	return someOf(slices.DeleteFunc(all, func(address string) bool { return address == "" }))
}

// checkPower refuses a site that would switch a machine in a roundabout way: a task that waits may start
// its machine as soon as that has a working BMC, or is back in service.
func (p *sitePlan) checkPower() {
	paths := map[string]string{}
	for i, want := range p.want.Machines {
		paths[strings.TrimSpace(want.Name)] = site.Item(machineKind.key, i)
	}
	for _, m := range p.trial.state.Machines() {
		old := cmp.Or(p.before.Machine(m.ID), &fleet.Machine{})
		path := cmp.Or(paths[m.Name], bmcNetworkKind.key)
		if p.trial.state.EraseIsDue(m) && !p.before.EraseIsDue(old) {
			p.refuse(path, "this change would cause the pool to reboot and erase machine %s; apply never erases machines, so make the change with a separate command", m.Name)
		}
		switch was, is := old.Power.Request, m.Power.Request; {
		case is.Switches() && is != was:
			p.refuse(path, "this change would cause a pending install or boot to power on or reboot machine %s, but apply never changes the power state; "+
				"cancel the install or boot first, or make the change with a separate command", m.Name)
		case was.Switches() && m.BMC != old.BMC:
			p.refuse(path+".bmc", "machine %s has a power action in progress and could be left powered off; change its BMC after the action finishes", m.Name)
		}
	}
}
