package emergency

import (
	"fmt"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/ui/api"
)

// machine returns a machine on which emergency access may be used at all.
func (a *Access) machine(id string) (*fleet.Machine, error) {
	if err := a.cfg.Node.CheckUpgraded(); err != nil { // these actions bypass the log, and so its check
		return nil, err
	}
	var m *fleet.Machine
	a.cfg.Node.View(func(s *fleet.State) { m = a.Show(s).Machine(id) })
	switch {
	case m == nil:
		return nil, refusal.New(refusal.NotFound, "machine %.64s not found", id)
	case fleet.IsUnrecorded(id):
		return nil, conflict("machine %s is new and cannot be registered until this site reconnects", m.Name)
	case !a.cfg.Power.IsLocal(m):
		return nil, conflict("machine %s is at another site (region %s), and this node's site is disconnected; "+
			"use a node at the machine's site", m.Name, m.RegionID)
	}
	return m, nil
}

func conflict(format string, args ...any) error {
	return refusal.New(refusal.Conflict, format, args...)
}

// checkNotWritten looks at the log's state, which moves on if quorum returns during an action.
func (a *Access) checkNotWritten(machineID string, allowQueued bool) error {
	var m *fleet.Machine
	var t *fleet.Task
	a.cfg.Node.View(func(s *fleet.State) {
		m = s.Machine(machineID)
		if m != nil {
			t = s.Task(m.TaskID)
		}
	})
	if m == nil {
		return refusal.New(refusal.NotFound, "machine %.64s not found", machineID)
	}
	if err := a.checkNoNeighborHasQuorum(); err != nil {
		return err
	}
	if t != nil {
		if end, ended := a.cfg.Node.DeferredFor(t.ID); ended && end.Generation == t.Generation {
			t = nil // its agent has finished during the outage
		}
	}
	if allowQueued && a.isOnlyQueued(m, t) {
		t = nil
	}
	return m.CheckNotWritten(t, a.cfg.Now())
}

// checkNoNeighborHasQuorum refuses while the cluster can start installs here of which this node does not learn.
func (a *Access) checkNoNeighborHasQuorum() error {
	name := a.cfg.NeighborWithQuorum()
	if name == "" || !a.isDisconnected() {
		return nil
	}
	a.cfg.Node.View(func(s *fleet.State) {
		if node := s.Node(name); node != nil {
			name = node.Name
		}
	})
	return conflict("node %s on the same network has quorum, and may be installing this machine; "+
		"use that node, or try again in 30 seconds if it also just lost its connection", name)
}

// checkPower says why the machine refuses a power request, apart from the ordinary rule.
func (a *Access) checkPower(m *fleet.Machine, ask fleet.AskPower) error {
	switch {
	case !switches(ask):
		return nil
	case ask.CancelInstall:
		return conflict("cannot cancel an install while this site is disconnected")
	case ask.Netboot && m.BootsByVirtualMedia():
		return conflict("machine %s boots from virtual media, which requires quorum", m.Name)
	}
	return a.checkNotWritten(m.ID, true)
}

func switches(ask fleet.AskPower) bool { return fleet.OfflineAction{Action: ask.Action}.TakesOver() }

// checkOneAtATime keeps a loop in a script from switching a whole rack at once.
func (a *Access) checkOneAtATime(m *fleet.Machine) error {
	other := a.local.switching(m.ID)
	if other == "" {
		return nil
	}
	a.cfg.Node.View(func(s *fleet.State) {
		if busy := s.Machine(other); busy != nil {
			other = busy.Name
		}
	})
	return conflict("emergency access allows one power action at a time, and one is in progress on machine %s; "+
		"wait for it to finish, or force it with --hard", other)
}

// checkRescue says why the machine cannot boot the rescue system.
func (a *Access) checkRescue(m *fleet.Machine) (err error) {
	if err := a.checkNotWritten(m.ID, false); err != nil {
		return err
	}
	if m.BootsByVirtualMedia() {
		return conflict("machine %s boots from virtual media, but the rescue system requires a network boot", m.Name)
	}
	a.cfg.Node.View(func(s *fleet.State) { err = s.CheckEmergencyRescue(m) })
	return err
}

// Check says why the machine refuses an action, which is one of api.EmergencyActions.
func (a *Access) Check(machineID, action string) error {
	m, err := a.machine(machineID)
	if err != nil {
		return err
	}
	switch action {
	case api.EmergencyPowerOn:
		return a.checkPower(m, fleet.AskPower{Action: fleet.PowerOn})
	case api.EmergencyPowerOff, api.EmergencyPowerCycle:
		return a.checkPower(m, fleet.AskPower{Action: fleet.PowerOff})
	case api.EmergencyRescue:
		return a.checkRescue(m)
	}
	return nil
}

// begin puts an action into the journal. Nothing may be done if that fails.
func (a *Access) begin(by fleet.Origin, m *fleet.Machine, action fleet.OfflineAction) (id string, err error) {
	action.By = by.Name
	action.From = by.From
	action.MachineID = m.ID
	action.MachineName = m.Name
	id, err = a.journal.add(action)
	if err != nil {
		a.cfg.Log.Error("emergency action rejected because it could not be recorded on disk", "machine", m.Name, "err", err)
		return "", fmt.Errorf("%w: %w", api.ErrNotJournaled, err)
	}
	a.cfg.Log.Warn("emergency access", "kind", action.Kind, "action", action.Action, "machine", m.Name, "by", by.Name, "from", by.From)
	return id, nil
}
