package fleet

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// apply finds or creates the reporting machine. Conflicting ids raise a question and overwrite
// nothing.
func (b ReportMachine) apply(s *State, c Command) (any, error) {
	b, ids := b.tidied(s.level)
	if len(ids.MACs) == 0 {
		return nil, invalid("inventory.nics", "an inventory report must include the sender's MAC address")
	}
	if err := s.checkClaim(b, c); err != nil {
		return nil, err
	}
	known, question := s.identify(&ids, b)
	if err := cmp.Or(s.checkRenewal(b, known), s.checkTicketOf(b, known, c.At)); err != nil {
		return nil, err
	}
	if question != "" {
		return nil, s.raiseIDConflict(known.ID, question, ids, b, c)
	}
	compared, err := b.comparedWith(known)
	if err != nil {
		return nil, err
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
		return nil, refuse(Conflict, "the agent session belongs to machine %s, but the inventory is from another machine; reboot the machine", other.Name)
	}
	if other := s.MachineByFormerSession(b.SessionHash); other != nil && other != known {
		return nil, refuse(Conflict, "the agent session belonged to machine %s, but the inventory is from another machine; reboot the machine", other.Name)
	}
	s.shared.inventory(&b.Inventory) // first, since readers already have the stored survey
	b.Inventory.Uplink, b.Inventory.Host = s.surveyAfter(known, b)
	interrupted := m.BootID != "" && m.BootID != b.BootID
	s.noteUnasked(m, known == nil, b, c.At)
	s.takeReport(m, b, ids, c.At)
	s.useClaim(b, m, c)
	m.useTicket(b.Ticket)
	s.followHardware(known, m, compared.Changes, c)

	found := s.taskOfReport(m)
	t := s.followHash(known, m, compared, found)
	s.putMachine(m, EventHardware)
	if t != nil {
		s.recordNewHash(c, m, &found.Consent, &t.Consent)
	}
	if m.NextBoot != nil {
		s.recordNewHash(c, m, &known.NextBoot.Consent, &m.NextBoot.Consent)
	}
	if t.InstallerRuns() {
		t = s.failInstaller(t, "the machine booted the agent before the installed OS reported", c)
		m = s.machines[m.ID]
	}
	if m.NextBoot != nil && t != nil && t.Open() {
		m = s.dropBoot(m, c, "", audit.Fact{Kind: "boot.replaced", Args: audit.Args{"new_task": t.ID, "profile": m.NextBoot.Profile}})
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

// tidied returns the report as the level reads it, and the ids that it gives.
func (b ReportMachine) tidied(level int) (ReportMachine, IDs) {
	if level < LevelRacks {
		b.Inventory = inventoryLevel0(b.Inventory)
	}
	if level < LevelConsent {
		b.Inventory = withoutSeeds(b.Inventory)
	}
	if level < LevelPlans {
		b.Inventory = withoutUUIDs(b.Inventory)
		b.Inventory = withoutHidden(b.Inventory)
		b.Inventory.Uplink, b.Ticket = nil, ""
	}
	if level < LevelHosts {
		b.Inventory = withoutLevel6Facts(b.Inventory)
		b.Classification = nil
	}
	if level < LevelVerified {
		b.Inventory = withoutLevel7Facts(b.Inventory)
	}
	if level < LevelHistory {
		b.Inventory = withoutResidue(b.Inventory)
	}
	if level < LevelEvidence {
		b.Inventory = withoutGroups(b.Inventory)
	}
	ids := b.Classification.ids(&b.Inventory)
	if level < LevelPlans {
		b.Inventory, ids = withoutDeviceFacts(b.Inventory), idsOfLevel4(b.Inventory)
	}
	b.MAC = strings.ToLower(b.MAC)
	b.ClaimMAC = strings.ToLower(b.ClaimMAC)
	for _, mac := range []string{b.MAC, strings.ToLower(b.BootMAC), b.ClaimMAC} {
		if mac != "" && !slices.Contains(ids.MACs, mac) {
			ids.MACs = append(ids.MACs, mac)
			slices.Sort(ids.MACs)
		}
	}
	return b, ids
}

// setInventory gives a copy of a machine another inventory, which makes the plans for the old one stale.
func (s *State) setInventory(m *Machine, inv *wire.Inventory) {
	m.Inventory = inv
	if s.level >= LevelPlans {
		m.InventoryRevision++
	}
}

// takeReport puts what the agent has reported into a copy of its machine.
func (s *State) takeReport(m *Machine, b ReportMachine, ids IDs, at time.Time) {
	m.IDs, m.Shared, m.RegionID = ids, s.sharedOf(ids), cmp.Or(m.Region, b.RegionID)
	if s.level >= LevelHosts {
		m.ReportedTo = cmp.Or(b.NodeID, m.ReportedTo)
	}
	s.replaceGuessedNIC(m, b.MAC)
	s.setInventory(m, &b.Inventory)
	m.Sampled = s.level >= LevelHistory && b.Inventory.Version >= wire.VersionSamples
	m.Classification = b.Classification
	m.InventoryHash = s.hashOf(m)
	s.inheritFailedDisks(m)
	if m.BootID != b.BootID {
		m.FirstReport = time.Time{}
	} else if m.FirstReport.IsZero() && s.level >= LevelPlans {
		m.FirstReport = m.ReportedAt
	}
	m.displace(b.SessionHash)
	m.BootID, m.SessionHash = b.BootID, b.SessionHash
	m.AgentMAC, m.AgentIP, m.AgentDone, m.ReportedAt = b.MAC, b.IP, false, at
	m.DualStack = s.level >= LevelHistory && b.DualStack
	m.Addresses, m.ClockOff = s.keepAddress(m, b.MAC, b.IP, at), b.ClockOff
	s.serveAddress(m, at)
	if s.level >= LevelConsent {
		m.AgentVersion = b.AgentVersion
	}
	m.WrittenBy = ""
	if m.holdsNewData() {
		m.Erased = nil
	}
	if m.Erased != nil && len(m.Erased.Each) > 0 {
		m.listErasedDisks(m.Erased.Each)
	}
	m.Netboots, m.Held = 0, nil // the agent does start
	m.beginCheck(at)
}

// taskOfReport returns the task of a copy of a machine, which takes one that waits for its MACs. It may be nil.
func (s *State) taskOfReport(m *Machine) *Task {
	t := s.tasks[m.TaskID]
	if t != nil && t.Open() {
		return t
	}
	if waiting := s.taskWaitingFor(m.IDs.MACs); waiting != nil {
		m.TaskID = waiting.ID
		return waiting
	}
	return t
}

func (s *State) checkNewMachine(id string) *Error {
	if id == "" || s.machines[id] != nil {
		return invalid("id", "a unique machine ID is required")
	}
	if len(s.machines) >= maxMachines {
		return refuse(Conflict, "the limit of %d machines has been reached; forget machines that no longer exist", maxMachines)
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
			t.log(at, mac+" belongs to a machine that has open task "+of.ID)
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
	if s.LeaseOfAnother(ip, m, at) != nil {
		return m.Addresses
	}
	mac = m.servedPort(mac)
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

func (b LeaveAgent) apply(s *State, _ Command) (any, error) {
	m := s.MachineBySession(b.SessionHash)
	if m == nil || m.AgentDone {
		return m, nil
	}
	changed := *m
	changed.AgentDone = true
	changed.spendAgentRequest()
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
	t.log(c.At, "the machine is booting the agent")
	s.putTask(t, EventStatus)
	return t, nil
}

// CheckForget says why the machine cannot be deleted.
func (s *State) CheckForget(m *Machine) error {
	if s.level < LevelEvidence {
		return s.checkForgetAtLevel11(m)
	}
	return s.Activities(m, s.now).Check(ActionForget)
}

func (b DeleteMachine) apply(s *State, c Command) (any, error) {
	m := s.machines[b.MachineID]
	if m == nil {
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	}
	if err := s.CheckForget(m); err != nil {
		return nil, err
	}
	s.forget(m, c)
	return nil, nil
}

// forget deletes a machine that has passed CheckForget.
func (s *State) forget(m *Machine, c Command) {
	s.dropHolderSecrets(m.ID)
	s.keepOpenLoss(m)
	s.keepKeyRing(m)
	s.unindexMachine(m)
	delete(s.machines, m.ID)
	s.removeFromOrder(m.ID)
	s.settle(m.TaskID)
	s.events = append(s.events, Event{Type: EventMachineDeleted, MachineID: m.ID})
	s.recordMachine(c, m, audit.Fact{Kind: "machine.forgotten"})
}
