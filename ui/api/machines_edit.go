package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

const (
	editBytes       = 1 << 20             // after which a command takes no more edits
	maxLabelChanges = 2 * fleet.MaxLabels // enough to replace every label
)

// edit tries the edits and then, unless this is a dry run, commits those that passed.
func (s *Server) edit(ctx context.Context, edits []fleet.MachineEdit, dryRun bool) ([]fleet.EditResult, error) {
	results, err := s.applyEdits(ctx, edits, dryRun)
	now := s.cfg.Now()
	onlyListed := sync.OnceValue(func() bool {
		return s.cfg.Sightings != nil && slices.ContainsFunc(s.cfg.Sightings.Interfaces(), func(i types.Interface) bool { return i.OnlyListed })
	})
	for i, r := range results {
		if r.After != nil && len(r.After.IDs.MACs) == 0 && onlyListed() {
			results[i].Warnings = append(slices.Clip(r.Warnings), "add a MAC address: without one, the machine cannot netboot on networks with only_listed enabled")
		}
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for i, r := range results {
			if systemKeepsNetwork(st, r) {
				results[i].Warnings = append(slices.Clip(r.Warnings), keptNetwork)
			}
			if getsAddressAsName(r) {
				results[i].Warnings = append(slices.Clip(results[i].Warnings), addressAsName)
			}
			results[i].Warnings = append(slices.Clip(results[i].Warnings), dhcpWarnings(st, r)...)
			results[i].Warnings = append(results[i].Warnings, inServiceWarnings(r, now)...)
		}
	})
	return results, err
}

const addressAsName = "the machine name looks like an IP address, so it is omitted from DHCP exports, DNS exports and known-hosts"

func getsAddressAsName(r fleet.EditResult) bool {
	if r.After == nil || !fleet.LooksLikeAddress(r.After.Name) {
		return false
	}
	return r.Before == nil || r.Before.Name != r.After.Name
}

const keptNetwork = "the record is updated, but the installed OS keeps its static network settings; " +
	"change the settings in the OS too, or reinstall the machine"

// systemKeepsNetwork reports whether an edit changes what a system has written on its own disk.
func systemKeepsNetwork(st *fleet.State, r fleet.EditResult) bool {
	if r.Before == nil || r.After == nil {
		return false
	}
	spec, _ := st.InstalledWith(r.Before)
	moved := r.Before.Address != r.After.Address
	if spec.Network != nil && spec.Network.Static {
		return moved || r.Before.Gateway != r.After.Gateway || !slices.Equal(r.Before.DNS, r.After.DNS)
	}
	file := planner.ReadNetworkTemplate(spec.NetworkConfig)
	if file.HasVariables() {
		return file.For(r.Before.ForPlanner(), spec.Hostname) != file.For(r.After.ForPlanner(), spec.Hostname)
	}
	return moved && cloudinit.NeedsOf(spec.NetworkConfig).Address != ""
}

func (s *Server) applyEdits(ctx context.Context, edits []fleet.MachineEdit, dryRun bool) ([]fleet.EditResult, error) {
	if len(edits) == 0 { // a trial would copy the state
		return nil, nil
	}
	edits, results, err := s.tryEdits(ctx, edits)
	if err != nil || dryRun {
		return results, err
	}
	handsOver := handovers(edits, results)
	// Those that change nothing are sent too, because this node's state may be behind.
	for next := 0; next < len(edits); {
		cmd := fleet.PutMachines{Edits: make([]fleet.MachineEdit, 0, min(len(edits)-next, fleet.MaxEdits))}
		var rows []int
		first := next
		for size := 0; next < len(edits) && len(rows) < fleet.MaxEdits && size < editBytes; next++ {
			if results[next].Refusal == nil {
				raw, _ := json.Marshal(edits[next]) // only strings
				cmd.Edits, rows, size = append(cmd.Edits, edits[next]), append(rows, next), size+len(raw)
			}
		}
		if len(rows) == 0 {
			break
		}
		answer, err := s.cfg.Cluster.Propose(ctx, cmd)
		if err != nil {
			p := s.problem(err)
			if first > 0 {
				p.Detail = fmt.Sprintf("the first %d of %d machines were processed, and it is safe to resend the whole request. The rest failed: %s", first, len(edits), p.Detail)
			}
			if first > 0 && slices.Contains(handsOver, true) {
				p.Detail += ". Until you resend it, machines whose IP address or name is being reassigned have no address or are listed by ID"
			}
			return nil, p
		}
		done, _ := answer.([]fleet.EditResult) // the repeat of a command has none, and the trial's stand
		for i, r := range done {
			// Only the trial has seen the whole list: what an earlier command took from a machine, and how it all ends.
			asTried := handsOver[rows[i]] || r.Before != nil && len(r.Changes) > 0 && slices.Equal(r.Changes, results[rows[i]].Changes)
			if r.Refusal != nil || !asTried {
				results[rows[i]] = r
			}
			if r.Refusal != nil && handsOver[rows[i]] { // somebody has changed a machine since the trial
				refusal := *r.Refusal
				refusal.Message += ". The machine's name or IP address may already have been reassigned, so send the list again"
				results[rows[i]].Refusal = &refusal
			}
		}
	}
	return results, nil
}

// handovers marks the edits that pass a name or an address from one machine to another.
func handovers(edits []fleet.MachineEdit, results []fleet.EditResult) []bool {
	givers := map[string]bool{}
	for _, e := range edits {
		givers[e.NameFrom], givers[e.AddressFrom] = true, true
		for _, id := range e.OthersFrom {
			givers[id] = true
		}
	}
	marks := make([]bool, len(edits))
	for i, e := range edits {
		before := results[i].Before
		takes := e.NameFrom != "" || e.AddressFrom != "" || len(e.OthersFrom) > 0
		marks[i] = takes || (before != nil && givers[before.ID])
	}
	return marks
}

// tryEdits judges the edits together, and returns them as they have to be proposed. It also refuses what
// the rules cannot know: this node's objections.
func (s *Server) tryEdits(ctx context.Context, edits []fleet.MachineEdit) (_ []fleet.MachineEdit, results []fleet.EditResult, err error) {
	now := s.cfg.Now()
	var state *fleet.State
	object := func(e fleet.MachineEdit, r fleet.EditResult) *fleet.Error {
		var leaving []string
		for _, giver := range append([]string{e.AddressFrom}, e.OthersFrom...) {
			if giver != "" {
				leaving = append(leaving, state.Machine(giver).IDs.MACs...)
			}
		}
		return cmp.Or(s.objectToAddress(r, leaving), s.objectToDHCP(ctx, e, r))
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		if len(edits) == 1 { // not worth a copy of the state
			results = append(results, st.PlanEdit(edits[0], now))
		} else {
			state = st.Clone()
		}
	})
	if state != nil {
		edits, results = state.PlanList(edits, now, object)
		return edits, results, nil
	}
	if r := results[0]; r.Refusal == nil {
		if refusal := object(edits[0], r); refusal != nil {
			results[0] = fleet.EditResult{Before: r.Before, Refusal: refusal}
		}
	}
	return edits, results, nil
}

func (s *Server) objectToAddress(r fleet.EditResult, leaving []string) *fleet.Error {
	m := r.After
	before, after := cmp.Or(r.Before, fleet.NoMachine).FurtherAddresses(), m.FurtherAddresses()
	for _, mac := range m.IDs.MACs {
		if after[mac] == "" || after[mac] == before[mac] {
			continue
		}
		nic := &fleet.Machine{IDs: fleet.IDs{MACs: m.BondOf(mac)}} // the reservations of its other NICs are no conflict
		if why := s.objection(parsed(after[mac]), nic, slices.Concat(m.IDs.MACs, leaving)); why != "" {
			return &fleet.Error{Code: fleet.Conflict, Field: "other_addresses", Message: after[mac] + " " + why}
		}
	}
	if m.Address == "" || r.Before != nil && r.Before.IP() == m.IP() {
		return nil
	}
	if why := s.objection(netip.MustParseAddr(m.IP()), m, leaving); why != "" {
		return &fleet.Error{Code: fleet.Conflict, Field: "address", Message: m.IP() + " " + why}
	}
	return nil
}
