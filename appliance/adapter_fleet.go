package appliance

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

// fleetAdapter is what netboot asks of the fleet.
type fleetAdapter struct {
	cluster *consensus.Node
	now     func() time.Time
}

func (f fleetAdapter) Decide(_ context.Context, m netboot.Machine) netboot.Decision {
	var d fleet.BootDecision
	var t *fleet.Task
	var machine *fleet.Machine
	look := func() {
		f.cluster.View(func(s *fleet.State) {
			d = s.BootAt(m.MAC, f.now())
			if t = s.TaskForMAC(m.MAC); t != nil {
				machine = s.Machine(t.MachineID)
			}
		})
	}
	look()
	if t != nil && t.Status == wire.StatusInstalling {
		// An install that has ended while the others could not be told: they still
		// take it to be under way, and this node knows better. What is kept may be on
		// its way to the disk, so the state is not held for it.
		if end, kept := f.cluster.DeferredFor(t.ID); kept && end.Error == nil && end.Generation == t.Generation {
			d.Action, d.Reason = fleet.BootLocal, "task "+t.ID+" has installed it, which the other nodes are told when they can be reached"
			d.LocalDrive = driveOf(machine, t.Plan.Erase.DiskID)
		} else {
			look() // it may have been told just now
		}
	}
	out := netboot.Decision{Action: netboot.Action(d.Action), MachineID: d.MachineID, Name: d.Name,
		Reason: d.Reason, LocalDrive: d.LocalDrive, SecureBoot: d.SecureBoot, Counted: d.MachineID != "" || t != nil}
	if d.Once != nil {
		out.Wish = &netboot.BootRequest{ID: d.Once.ID, Profile: d.Once.Profile}
	}
	return out
}

// driveOf is the BIOS number of a disk, counted as State.Boot does for one that is
// known to be installed.
func driveOf(m *fleet.Machine, disk wire.DiskID) int {
	if m == nil || m.Inventory == nil {
		return 0
	}
	n := 0
	for _, d := range m.Inventory.Disks {
		switch {
		case d.Removable:
		case d.ID() == disk:
			return n
		default:
			n++
		}
	}
	return 0
}

// BootServed counts that a machine that is known or wanted was told to start the
// agent, and moves the task that waits for it; of an unknown client nothing is written. A
// machine that is held asks for as long as it is, which is written once.
func (f fleetAdapter) BootServed(ctx context.Context, m netboot.Machine, d netboot.Decision) error {
	if !d.Counted || d.Action != netboot.BootAgent && d.Action != netboot.BootHold {
		return nil
	}
	held := false
	f.cluster.View(func(s *fleet.State) { held = s.IsHeld(m.MAC) })
	if held {
		return nil
	}
	_, err := f.cluster.Propose(ctx, fleet.ServeBoot{MAC: m.MAC})
	return err
}

func (f fleetAdapter) Address(mac string) (netip.Addr, bool) {
	var text string
	f.cluster.View(func(s *fleet.State) {
		if m := s.MachineByMAC(mac); m != nil {
			text = m.AddressOf(mac)
		}
	})
	addr, err := netip.ParseAddr(text)
	return addr, err == nil
}

// owners are the machines known by the ids, which are in small letters.
func (f fleetAdapter) owners(ids []string) map[string][]netboot.Owner {
	out := map[string][]netboot.Owner{}
	f.cluster.View(func(s *fleet.State) {
		for _, m := range s.Machines() {
			for _, id := range []string{m.IDs.UUID, strings.ToLower(m.IDs.Serial)} {
				if id != "" && slices.Contains(ids, id) && len(m.IDs.MACs) > 0 {
					out[id] = append(out[id], netboot.Owner{Name: m.Name, Card: cmp.Or(m.AgentMAC, m.IDs.MACs[0])})
				}
			}
		}
	})
	return out
}

func (f fleetAdapter) Taken(addr netip.Addr) bool {
	taken := false
	f.cluster.View(func(s *fleet.State) { taken = s.MachineByAddress(addr.String()) != nil })
	return taken
}

// machineStates is what netboot cannot see of a machine on the wire.
type machineStates struct {
	cluster *consensus.Node
	agents  *agents.Server
}

func (j machineStates) of(mac string) netboot.MachineState {
	var m *fleet.Machine
	var t *fleet.Task
	var before []*fleet.Evidence
	toDisk := false
	j.cluster.View(func(s *fleet.State) {
		if m = s.MachineByMAC(mac); m != nil {
			t = s.Task(m.TaskID)
			toDisk = s.Boot(mac).Action == fleet.BootLocal
		}
		if t != nil && t.Status == wire.StatusCompleted && t.CameUp == nil {
			before = s.Evidence(m.ID)
		}
	})
	if m == nil {
		return netboot.MachineState{}
	}
	out := machineStateOf(m, t, j.agents.LastContact(m.ID))
	out.UpTook, out.ToDisk = upTook(before), toDisk
	return out
}

// upTook is the longest that a machine's systems took from the end of the install to
// their first word, as far as that is known.
func upTook(installs []*fleet.Evidence) (longest time.Duration) {
	for _, e := range installs {
		if e.CameUp != nil && !e.EndedAt.IsZero() {
			longest = max(longest, e.CameUp.At.Sub(e.EndedAt))
		}
	}
	return longest
}

// machineStateOf is the journey of a machine whose latest task is t, or nil.
func machineStateOf(m *fleet.Machine, t *fleet.Task, contact time.Time) netboot.MachineState {
	out := netboot.MachineState{AgentSpoke: m.ReportedAt, Question: m.Question}
	if contact.After(out.AgentSpoke) {
		out.AgentSpoke = contact
	}
	if t == nil {
		return out
	}
	switch t.Status {
	case wire.StatusPendingApproval, wire.StatusNeedsReview, wire.StatusApproved, wire.StatusInstalling:
		out.AgentDue = m.Held == nil && !m.AgentDone
	case wire.StatusCompleted:
		out.Installed = t.FinishedAt
		if t.CameUp != nil {
			out.CameUp = t.CameUp.At
		}
	}
	return out
}
