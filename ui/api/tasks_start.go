package api

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// startOf describes what a request does to start a machine. It is nil if there is nothing to do or to know.
// Call it outside Cluster.View.
func (s *Server) startOf(m *fleet.Machine, restart bool) *types.Start {
	if m == nil {
		return nil
	}
	var open *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) { open = st.OpenTask(m) })
	return s.startWith(m, restart, open != nil && open.OverSSH)
}

// startWith is startOf for a task whose agent is, or is not, started over SSH.
func (s *Server) startWith(m *fleet.Machine, restart, overSSH bool) *types.Start {
	if m == nil {
		return nil
	}
	if m.RunsAgent() {
		return s.startOfSilentAgent(m, restart)
	}
	v := &types.Start{ReportedAt: disksKnownAt(m)}
	s.cfg.Cluster.View(func(st *fleet.State) { v.Later = st.NotInAdvance(m) })
	v.InAdvance = restart && v.Later == ""
	restart = restart && !m.Protected
	on := m.Power.State == fleet.PowerOn
	switch {
	case overSSH && m.UsesRelay():
		v.How, v.Text = types.StartByHand, types.StartOverRelay
	case overSSH:
		v.How, v.Text = types.StartByHand, types.StartOverSSHText
	case m.BMC == "" && m.Expected():
		v.How, v.Text = types.StartByHand, "has no BMC configured and must be powered on manually"
	case m.BMC == "":
		v.How, v.Text = types.StartByHand, "has no BMC configured and must be rebooted or powered on manually"
	case !m.HasBMC():
		v.How, v.Text = types.StartPowerOn, "will be powered on with Wake-on-LAN (reboot it manually if it is already running)"
	case m.IsOff():
		v.How, v.Text = types.StartPowerOn, "is off and will be powered on"
	case on && restart:
		v.How, v.Text = types.StartRestart, "is running and will be rebooted"
	case on:
		v.How, v.Text = types.StartByHand, "is running and must be rebooted manually"
	case restart:
		v.How, v.Text = types.StartRestart, "will be powered on, or rebooted if it is already running"
	default:
		v.How, v.Text = types.StartPowerOn, "will be powered on (reboot it manually if it is already running)"
	}
	if v.How != types.StartByHand {
		addDoubts(v, m)
	}
	return v
}

// disksKnownAt dates what is shown of the disks. An install or an erase changes that without a new report.
func disksKnownAt(m *fleet.Machine) time.Time {
	at := m.ReportedAt
	if m.Installed != nil && m.Installed.At.After(at) {
		at = m.Installed.At
	}
	if m.Erased != nil && m.Erased.At.After(at) {
		at = m.Erased.At
	}
	return at
}

// addDoubts says what is wrong with the BMC that is to start the machine.
func addDoubts(v *types.Start, m *fleet.Machine) {
	if m.BootsByVirtualMedia() && m.HasBMC() {
		v.Text += "; it boots from virtual media"
	} else if m.Inventory != nil && m.Inventory.Uplink != nil {
		v.Text += "; it last booted without PXE and must now boot from the network"
	}
	v.Unverified = m.BMCUnverified()
	v.Unread = m.HasBMC() && m.Power.State == "" && m.Power.Problem == nil
	if p := m.Power.Problem; p != nil {
		v.Text += ", but power control may fail: " + fleet.DisplayText(p.Text)
	} else if v.Unverified {
		v.Text += ", but " + view.UnverifiedText(m)
	}
}

// startOfSilentAgent offers a restart where the agent has hung, or a system has taken its place.
func (s *Server) startOfSilentAgent(m *fleet.Machine, restart bool) *types.Start {
	present := s.Presenter()
	silent := present.Now.Sub(present.LastHeard(m)) > view.Silence
	if !restart || !silent || !m.HasBMC() {
		return nil
	}
	v := &types.Start{How: types.StartRestart, Text: "will be rebooted because its agent is not responding", ReportedAt: m.ReportedAt}
	addDoubts(v, m)
	return v
}

// bootStart is startOf for a one-time boot with a restart, which has a plan only if it erases.
func (s *Server) bootStart(m *fleet.Machine, hasPlan bool) *types.Start {
	v := s.startOf(m, true)
	if v != nil {
		v.InAdvance, v.Later = hasPlan && !m.RunsAgent(), ""
	}
	return v
}
