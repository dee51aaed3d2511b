package fleet

import (
	"fmt"
	"strings"
	"time"
)

// Tasks and one-time boots do not switch anything themselves. Their requests are derived from the state after
// each command, and end when the reason for them is gone.

// need is a reason for a machine to netboot. The zero value is none.
type need struct {
	id       string // of the one-time boot, or of one run of a task
	approval string // each new approval may start the machine again
	restart  bool   // a person has agreed to restart a running system
	expires  time.Time
}

// key is stored in Power.Served. Without an approval it is a prefix of the key with one, so losing an
// approval is no new need.
func (n need) key() string { return n.id + "/" + n.approval }

func (s *State) needOf(m *Machine) need { return m.need(s.tasks[m.TaskID]) }

// NeedsNetboot reports whether the machine's task or one-time boot waits only for the machine.
func (m *Machine) NeedsNetboot(t *Task) bool { return m.need(t).id != "" && !m.RunsAgent() }

func (m *Machine) need(t *Task) need {
	switch {
	case m.IDConflict != "" || m.Held != nil:
		return need{}
	case m.NextBoot != nil && m.NextBoot.WantsBoot():
		return need{id: m.NextBoot.ID, restart: m.NextBoot.Restart, expires: m.NextBoot.Expires}
	case t == nil || !t.WantsBoot() || m.Protected || m.OutOfService != "":
		return need{}
	}
	// A machine that is already on its way to the agent is not restarted.
	n := need{id: fmt.Sprint(t.ID, "/", t.Generation), restart: t.Restart && m.Netboots == 0, expires: t.UpdatedAt.Add(powerRequestLife)}
	if a := t.Approval; a != nil {
		n.approval, n.expires = fmt.Sprint(a.At.UnixNano()), a.ExpiresAt
	}
	return n
}

// followPower updates the power requests of the machines that a command has touched.
func (s *State) followPower(c Command, events []Event) {
	var followed map[string]bool
	for _, e := range events {
		old := s.machines[e.MachineID]
		if old == nil || old.Power.Seq == 0 || e.Type == EventProgress || followed[old.ID] { // Seq is 0 until it gets a BMC, and so below LevelRacks
			continue
		}
		if followed == nil {
			followed = map[string]bool{}
		}
		followed[old.ID] = true
		m, n := *old, s.needOf(old)
		left := false
		switch c.Body.(type) {
		case ServeBoot, TakeBoot, ReportMachine:
			if m.IDConflict == "" {
				m.noteNetboot(n, c.At)
			}
		case LeaveAgent:
			left = m.NextBoot != nil
		}
		if m.BMC != "" {
			m.Power.follow(n, left, c.At)
		}
		if m.Power.Seq != old.Power.Seq || m.Power.Served != old.Power.Served {
			s.putMachine(&m, EventMachine)
		}
		// The task carries the failure to its batch, which would otherwise wait for ever.
		if t := s.tasks[m.TaskID]; t != nil && t.NotStarted != (t.WantsBoot() && !m.RunsAgent() && m.Power.Failed() != nil) {
			t = t.clone()
			t.NotStarted = !t.NotStarted
			s.putTask(t, EventStatus)
		}
	}
}

// noteNetboot takes in that the machine has netbooted, whoever started it.
func (m *Machine) noteNetboot(n need, at time.Time) {
	p, r := &m.Power, m.Power.Request
	if r != nil && (r.Step == PowerShutDown || r.Step == PowerCut) {
		return // too late: the BMC may have been told
	}
	if r != nil && (r.For != "" || r.Step >= PowerQueue) {
		p.log(at, NetbootBegun)
		r = nil
	}
	p.setRequest(r) // an earlier reading of "off" must not be recorded now
	if n.id != "" {
		p.Served = n.key()
	}
	if p.State == PowerOff {
		p.State, p.CheckedAt = PowerOn, at
	}
	if failed := p.Failed(); failed != nil && failed.Action != PowerOff {
		p.dismiss()
	}
}

// follow ends what was done for another need, and starts a request for a new one. An agent that has
// left for a one-time boot restarts by itself, but its firmware may prefer the disk.
func (p *Power) follow(n need, agentLeft bool, at time.Time) {
	if failed := p.Failed(); failed != nil && failed.For != "" && failed.For != n.id {
		p.dismiss()
	}
	if r := p.Request; r != nil && r.For != "" && r.For != n.id {
		if r.Step > PowerCheck {
			p.log(at, "stopped while "+r.Step.String()+": the network boot is no longer wanted")
		}
		p.setRequest(nil)
	}
	switch r := p.Request; {
	case n.id == "" || !at.Before(n.expires), strings.HasPrefix(p.Served, n.key()) && !agentLeft:
	case r != nil && r.Netboot && r.Step > PowerCheck: // it is on its way already
		p.Served = n.key()
	case r.Switches() && r.For == "": // a person's request goes first
	default:
		r = &PowerRequest{Action: PowerOn, Netboot: true, AgentLeft: agentLeft, For: n.id, Step: PowerCheck, Expires: n.expires}
		if n.restart {
			r.Action = PowerCycle
		}
		p.dismiss()
		p.setRequest(r)
		p.Served = n.key()
	}
}

// dismiss drops a problem that no longer holds anything up. A refused password stays on record, so
// that it is not tried again.
func (p *Power) dismiss() {
	if p.Seq++; !p.Problem.Is(ProblemPassword) {
		p.Problem = nil
		return
	}
	p.Problem = new(*p.Problem)
	p.Problem.Stopped = nil
}

// dropPowerRequests ends all requests after a restore: they may have been carried out since the backup.
func (s *State) dropPowerRequests(c Command) {
	for _, old := range s.Machines() {
		n := s.needOf(old)
		if s.level < LevelRacks || n.id == "" && old.Power.Request == nil {
			continue
		}
		m := *old
		if m.Power.Request != nil {
			m.Power.log(c.At, "the power request was cancelled because the cluster started a new epoch")
		}
		m.Power.dismiss()
		m.Power.setRequest(nil)
		m.Power.Served = n.key()
		s.putMachine(&m, EventMachine)
	}
}
