package api

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// listedHost is a readable row of a list, on its way into the state.
type listedHost struct {
	row    *hostlist.Row
	target *fleet.Machine // nil if the row declares a machine
	record types.MachineRecord
	takes  []string // the cautions for the addresses that other machines lose to it

	outcome  types.Outcome
	cautions []string
}

// maxLeaveOutRounds ends a chain in which each row that is left out makes another risky.
const maxLeaveOutRounds = 10

// putListed saves or previews a list's hosts, and gives each its outcome. It needs a trial first only if some of the
// machines exist. Unless the risks are confirmed, a file is refused whole, because one mistyped MAC may have shifted
// all of its rows. A timer imports NetBox's API, where one doubtful device must not hold up the others.
func (s *Server) putListed(ctx context.Context, in *importHostsIn, hosts []*listedHost, hasKnown bool) error {
	if !hasKnown {
		return s.putHosts(ctx, hosts, in.DryRun)
	}
	isRisky := func(h *listedHost) bool { return len(h.cautions) > 0 }
	for round := 0; ; round++ {
		if err := s.tryHosts(ctx, hosts); err != nil {
			return err
		}
		if in.DryRun {
			return nil
		}
		if in.Rename || !slices.ContainsFunc(hosts, isRisky) {
			break
		}
		if !hosts[0].row.IsFromNetBoxAPI() || round == maxLeaveOutRounds {
			return refuseUnconfirmed(hosts)
		}
		for _, h := range hosts {
			if isRisky(h) {
				h.leaveOut()
			}
		}
		hosts = slices.DeleteFunc(slices.Clone(hosts), isRisky) // the others may now match other machines
	}
	isStored := func(h *listedHost) bool { return h.outcome.Edit.IsStored() }
	if in.SkipUnchanged && !slices.ContainsFunc(hosts, isStored) {
		return nil
	}
	return s.putHosts(ctx, hosts, false)
}

func (s *Server) putHosts(ctx context.Context, hosts []*listedHost, dryRun bool) error {
	outcomes, err := s.putMachines(ctx, recordsOf(hosts), dryRun)
	for i, outcome := range outcomes {
		hosts[i].outcome = outcome
	}
	return err
}

func recordsOf(hosts []*listedHost) []types.MachineRecord {
	records := make([]types.MachineRecord, len(hosts))
	for i, h := range hosts {
		records[i] = h.record
	}
	return records
}

// tryHosts gives each host the outcome that it would have, and its cautions.
func (s *Server) tryHosts(ctx context.Context, hosts []*listedHost) error {
	if err := s.putHosts(ctx, hosts, true); err != nil {
		return err
	}
	isFinal, changesKnown := true, false
	for _, h := range hosts {
		// A row that matched a machine is new after all if an earlier row has taken the matching MAC off that machine.
		if h.outcome.Result == "added" && h.row.MayBeInUse() && h.record.BootsBy == nil {
			h.record.BootsBy = new("disk")
			isFinal = false
		}
		changesKnown = changesKnown || h.outcome.Result == "changed"
	}
	if !isFinal {
		return s.tryHosts(ctx, hosts)
	}
	if !changesKnown {
		return nil
	}
	return s.findCautions(ctx, hosts)
}

// findCautions applies the list to a copy of the state, because only that shows what becomes of open tasks.
func (s *Server) findCautions(ctx context.Context, hosts []*listedHost) error {
	var before *fleet.State
	s.cfg.Cluster.View(func(st *fleet.State) { before = st.Clone() })
	r := s.rehearse(before)
	outcomes, err := r.server.putMachines(ctx, recordsOf(hosts), false)
	if err != nil {
		return err
	}
	expected := s.expectations()
	for i, o := range outcomes {
		h := hosts[i]
		if o.Result == "added" || o.Result == "changed" {
			h.cautions = h.takes
		}
		if o.Result != "changed" || before.Machine(o.MachineID) == nil {
			continue
		}
		old, m := *before.Machine(o.MachineID), r.trial.state.Machine(o.MachineID)
		if h.row.Reservations != nil {
			old.DHCP = m.DHCP // the machine already gets these options, from the DHCP server whose file this is
		}
		h.cautions = slices.Concat(r.machineRisks(&old, m, expected, h.row.IsFromNetBox()), h.takes)
	}
	return nil
}

func (h *listedHost) leaveOut() {
	h.outcome = types.Outcome{Name: h.outcome.Name, MachineID: h.outcome.MachineID, Result: "refused",
		Problem: "left out as risky: " + strings.Join(h.cautions, "; ")}
}

func refuseUnconfirmed(hosts []*listedHost) error {
	var changes []string
	for _, h := range hosts {
		if len(h.cautions) > 0 {
			changes = append(changes, h.outcome.Name+" ("+strings.Join(h.cautions, "; ")+")")
		}
	}
	return types.NewProblem(http.StatusConflict, "nothing was imported, because the list has risky changes: "+someOf(changes)+
		"; check the MAC addresses and serial numbers, or confirm with --yes (rename in the API)")
}
