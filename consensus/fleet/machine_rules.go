package fleet

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// apply finds or creates the reporting machine. Conflicting ids raise a question and overwrite
// nothing.
func (b ReportMachine) apply(s *State, c Command) (any, error) {
	if s.level < LevelRacks {
		b.Inventory = inventoryLevel0(b.Inventory)
	}
	ids := IDsOf(b.Inventory)
	b.MAC = strings.ToLower(b.MAC)
	b.ClaimMAC = strings.ToLower(b.ClaimMAC)
	for _, mac := range []string{b.MAC, strings.ToLower(b.BootMAC), b.ClaimMAC} {
		if mac != "" && !slices.Contains(ids.MACs, mac) {
			ids.MACs = append(ids.MACs, mac)
			slices.Sort(ids.MACs)
		}
	}
	if len(ids.MACs) == 0 {
		return nil, invalid("inventory.nics", "a report needs the MAC it came from")
	}
	if err := s.checkClaim(b, c); err != nil {
		return nil, err
	}
	known, question := s.identify(&ids, b)
	if err := s.checkRenewal(b, known); err != nil {
		return nil, err
	}
	if question != "" {
		return nil, s.raiseIDConflict(known.ID, question, ids, b, c)
	}
	m := &Machine{ID: b.NewID, Name: s.firstName(b.NewID, ids)}
	if known != nil {
		*m = *known
	} else if err := s.checkNewMachine(b.NewID); err != nil {
		return nil, err
	}
	if m.Expected() {
		m.FirstSeen = c.At
	}
	if other := s.MachineBySession(b.SessionHash); other != nil && other != known {
		return nil, refuse(Conflict, "the session belongs to machine %s, but the report describes another; restart the machine", other.Name)
	}
	if other := s.MachineByFormerSession(b.SessionHash); other != nil && other != known {
		return nil, refuse(Conflict, "the session belonged to machine %s, but the report describes another; restart the machine", other.Name)
	}
	inv := b.Inventory
	s.shared.inventory(&inv)
	interrupted := m.BootID != "" && m.BootID != b.BootID
	m.IDs, m.Shared, m.RegionID = ids, s.sharedOf(ids), b.RegionID
	m.Inventory, m.InventoryHash = &inv, inv.Hash()
	m.displace(b.SessionHash)
	m.BootID, m.SessionHash = b.BootID, b.SessionHash
	m.AgentMAC, m.AgentIP, m.AgentDone, m.ReportedAt = b.MAC, b.IP, false, c.At
	m.Addresses, m.ClockOff = s.keepAddress(m, b.MAC, b.IP, c.At), b.ClockOff
	s.serveAddress(m, c.At)
	m.WrittenBy = ""
	m.Netboots, m.Held = 0, nil // the agent does start
	s.useClaim(b, m, c)

	t := s.tasks[m.TaskID]
	if t == nil || !t.Open() {
		if waiting := s.taskWaitingFor(ids.MACs); waiting != nil {
			t = waiting
			m.TaskID = t.ID
		}
	}
	s.putMachine(m, EventHardware)
	if m.NextBoot != nil && t != nil && t.Open() {
		m = s.dropBoot(m, c, "", s.say("task %s replaced the one-time boot into profile %s", t.ID, m.NextBoot.Profile))
	}
	m = s.checkNextBoot(m, c)
	if t != nil && t.Open() {
		s.cancelRivals(t, ids.MACs, c.At)
		m = s.reportToTask(t, m, interrupted, c)
	}
	if now := s.tasks[m.TaskID]; m.spared() && (now == nil || now.Status != wire.StatusInstalling) {
		m = s.spare(m, c)
	}
	return m, nil
}

func (s *State) checkNewMachine(id string) *Error {
	if id == "" || s.machines[id] != nil {
		return invalid("id", "a new machine needs a new id")
	}
	if len(s.machines) >= maxMachines {
		return refuse(Conflict, "the limit of %d machines has been reached; forget those that are gone", maxMachines)
	}
	return nil
}

// cancelRivals cancels other tasks waiting for one of the MACs. They were created before the MACs
// were known to be one machine, which can have only one open task.
func (s *State) cancelRivals(of *Task, macs []string, at time.Time) {
	for _, mac := range macs {
		if rival := s.tasks[s.byTarget[mac]]; rival != nil && rival.ID != of.ID {
			t := rival.clone()
			t.Status, t.FinishedAt = wire.StatusCancelled, at
			t.log(at, mac+" is a MAC of a machine that has open task "+of.ID)
			s.putTask(t, EventStatus)
		}
	}
}

// machinesWith are the known machines that have one of the ids.
func (s *State) machinesWith(ids IDs) (found []*Machine) {
	add := func(id string) {
		if m := s.machines[id]; m != nil && !slices.Contains(found, m) {
			found = append(found, m)
		}
	}
	for _, mac := range ids.MACs {
		add(s.byMAC[mac])
	}
	if ids.UUID != "" {
		add(s.byUUID[ids.UUID])
	}
	return found
}

func (s *State) taskWaitingFor(macs []string) *Task {
	for _, mac := range macs {
		if t := s.tasks[s.byTarget[mac]]; t != nil {
			return t
		}
	}
	return nil
}

// keepAddress adds the address the machine reported from to those it keeps,
// unless it is another machine's.
func (s *State) keepAddress(m *Machine, mac, ip string, at time.Time) map[string]string {
	addr, err := netip.ParseAddr(ip)
	if err != nil || !addr.Is4() || mac == "" {
		return m.Addresses
	}
	if owner := s.byAddress[ip]; owner != "" && owner != m.ID {
		return m.Addresses
	}
	if m.Addresses[mac] == ip || m.assignedTo(mac) != "" {
		// An assigned address takes precedence, but the earlier one stays reserved: a node that is behind
		// may still hand it out.
		return m.Addresses
	}
	if since, left := m.Left[ip]; left && at.Before(since.Add(leaseGrace)) {
		return m.Addresses // it was unassigned, and the agent is still using it
	}
	out := maps.Clone(m.Addresses)
	if out == nil {
		out = map[string]string{}
	}
	out[mac] = ip
	return out
}

// reportToTask updates the open task after a report and returns the updated machine.
func (s *State) reportToTask(old *Task, m *Machine, newBoot bool, c Command) *Machine {
	t, at := old.clone(), c.At
	t.MachineID, t.ReportedAt = m.ID, at
	t.TargetMAC = cmp.Or(t.TargetMAC, m.AgentMAC) // a machine declared by its serial had none
	t.Netboots, t.Held, t.InAdvance = 0, nil, false
	t.Restart = false // it has served its purpose, and must not pass to an approval that is given days later
	if (t.Status != wire.StatusInstalling || newBoot) && t.finished(m) {
		done := *m
		s.complete(t, &done, wire.Progress{Stage: wire.StageConfiguring}, at)
		t.log(at, "its disk already holds this task's finished install; there is nothing left to do")
		s.putTask(t, EventStatus)
		s.putMachine(&done, EventMachine)
		s.noteTask(c, t, "", s.say("the disk already holds the finished install"))
		return &done
	}
	if t.Status == wire.StatusInstalling {
		if !newBoot {
			// An agent that restarted within the same boot continues. Its errors no longer prove that the disk
			// is untouched, since the earlier run may have written, unless the disk itself shows otherwise.
			t.WasUnfinished = t.WasUnfinished || !m.spared()
			t.log(at, "the agent restarted and is continuing")
			s.putTask(t, EventStatus)
			return m
		}
		t.Status = wire.StatusInterrupted
		t.FinishedAt = at
		text := "the machine restarted while its disk was being written; the disk does not boot until the task is retried"
		if m.spared() {
			text = "the machine restarted before its disk was written"
		}
		t.log(at, text)
		s.putTask(t, EventStatus)
		return m
	}
	before := t.Plan
	s.replan(t, m)
	if before != nil && before.Hash() != t.PlanHash {
		t.FormerPlan, t.FirstApproval = before, nil
	}
	switch {
	case t.Status == wire.StatusNeedsReview: // until a person reviews it
	case t.Status != wire.StatusApproved:
		if t.Status != wire.StatusPendingApproval || old.InAdvance {
			t.log(at, "the agent reported from "+m.AgentIP)
		}
		t.Status = wire.StatusPendingApproval
	case old.InAdvance && t.Lapsed(at):
		s.lapse(t, c)
		return m
	case old.InAdvance:
		s.confirmAdvance(t, before, m, c)
	case t.Approval == nil || t.PlanHash != t.Approval.PlanHash:
		text := s.say("the approval was cancelled because the machine has changed")
		for _, ch := range s.planChanges(before, t.Plan) {
			text += "; " + ch
		}
		t.needsReview(text, at)
		s.noteTask(c, t, "", s.say("nothing will be written until someone reviews the task: %s", text))
	case t.Lapsed(at):
		s.lapse(t, c)
		return m
	}
	t.UpdatedAt = at
	s.putTask(t, EventStatus)
	return m
}

// replan gives the task the plan that follows from the machine's latest report.
func (s *State) replan(t *Task, m *Machine) {
	t.Plan, t.PlanHash, t.Problem = nil, "", ""
	img := s.images[t.Spec.ImageName()]
	if img == nil {
		t.Problem = "there is no image " + t.Spec.ImageName() + " any more; import it or retry with another"
		return
	}
	p, err := s.MakePlan(m, t.Spec, img)
	if err != nil {
		t.Problem = err.Error()
		return
	}
	t.Plan, t.PlanHash = &p, p.Hash()
}

func (b LeaveAgent) apply(s *State, _ Command) (any, error) {
	m := s.MachineBySession(b.SessionHash)
	if m == nil || m.AgentDone {
		return m, nil
	}
	changed := *m
	changed.AgentDone = true
	s.putMachine(&changed, EventMachine)
	return &changed, nil
}

// apply raises the alarm about a second agent, once per session.
func (b NoteDisplaced) apply(s *State, c Command) (any, error) {
	old := s.MachineByFormerSession(b.SessionHash)
	if old == nil {
		return old, nil
	}
	for id, used := range s.claims { // its code must not raise the alarm again
		if used.SessionHash == b.SessionHash {
			u := *used
			u.Doubled = true
			s.claims[id] = &u
		}
	}
	m := *old
	s.alarm(c, &m, b.SessionHash)
	return s.machines[m.ID], nil
}

func (b ServeBoot) apply(s *State, c Command) (any, error) {
	held := s.countNetboot(b.MAC, c)
	t := s.TaskForMAC(b.MAC)
	if held || t == nil || (t.Status != wire.StatusPending && t.Status != wire.StatusReady) {
		return t, nil
	}
	t = t.clone()
	t.Status = wire.StatusBooting
	t.log(c.At, "the machine was told to boot the agent")
	s.putTask(t, EventStatus)
	return t, nil
}

func (b DeleteMachine) apply(s *State, c Command) (any, error) {
	m := s.machines[b.MachineID]
	if m == nil {
		return nil, refuse(NotFound, "there is no machine %s", b.MachineID)
	}
	if t := s.tasks[m.TaskID]; t != nil && t.Open() {
		return nil, refuse(Conflict, "machine %s has open task %s; cancel it first", m.Name, t.ID)
	}
	if m.Protected {
		return nil, refuse(Conflict, "machine %s is protected, so it cannot be forgotten; an admin can unprotect it: lpmos machine unprotect %s", m.Name, m.Name)
	}
	s.unindexMachine(m)
	delete(s.machines, m.ID)
	s.settle(m.TaskID)
	s.events = append(s.events, Event{Type: EventMachineDeleted, MachineID: m.ID})
	s.noteMachine(c, m, " forgot the machine")
	return nil, nil
}
