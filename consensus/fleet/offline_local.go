package fleet

import (
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
)

// A node without quorum cannot change the state, but it can still switch machines and see new ones. The functions
// here work on copies that exist only in that node's memory. None of them is a rule of the log.

// LocalChange is what a disconnected node knows about a machine beyond the log. Nil fields change nothing.
type LocalChange struct {
	Power    *Power
	NextBoot *NextBoot
	LastBoot *ProfileBoot
}

// localTerm is the term of the leader in a local copy.
const localTerm = 1

// WithLocalChanges returns a copy of the state with the changes, by machine ID, and with the unrecorded machines.
// The node leads in that copy.
func (s *State) WithLocalChanges(nodeID string, changes map[string]LocalChange, unrecorded []*Machine) *State {
	local := s.Clone()
	local.leader = Leader{NodeID: nodeID, Term: localTerm}
	for id, change := range changes {
		if s.machines[id] == nil {
			continue
		}
		m := *s.machines[id]
		if change.Power != nil {
			m.Power = *change.Power
		}
		if change.NextBoot != nil {
			m.NextBoot = change.NextBoot
			m.NotBooted = nil
		}
		if b := change.LastBoot; b != nil && (m.LastBoot == nil || m.LastBoot.At.Before(b.At)) {
			m.LastBoot = b
			local.byBoot[b.Token] = id
		}
		local.machines[id] = &m
		local.putInOrder(&m)
	}
	for _, m := range unrecorded {
		// An unrecorded machine must never be found in place of a recorded one.
		isTaken := func(mac string) bool { return local.MachineByMAC(mac) != nil }
		if slices.ContainsFunc(m.IDs.MACs, isTaken) {
			continue
		}
		added := *m
		added.Name = local.firstName(m.ID, m.IDs)
		if len(local.byKey[keyOf(keySerial, m.IDs.Serial)]) > 0 {
			added.IDs.Serial = ""
		}
		local.machines[m.ID] = &added
		local.indexMachine(&added)
	}
	return local
}

// unrecordedPrefix begins the temporary ID of a machine that has no record yet.
const unrecordedPrefix = "new-"

// IsUnrecorded reports whether the ID is a temporary one.
func IsUnrecorded(machineID string) bool { return strings.HasPrefix(machineID, unrecordedPrefix) }

// UnrecordedID returns the temporary ID of the machine with this MAC.
func UnrecordedID(mac string) string { return unrecordedPrefix + strings.ReplaceAll(mac, ":", "") }

// UnrecordedMachine describes a machine whose first report is waiting for quorum. inventory may be nil.
func UnrecordedMachine(mac, ip, region string, inventory *wire.Inventory, since time.Time) *Machine {
	m := &Machine{ID: UnrecordedID(mac), RegionID: region, IDs: IDs{MACs: []string{mac}},
		Inventory: inventory, AgentMAC: mac, AgentIP: ip, FirstSeen: since, ReportedAt: since}
	if inventory != nil {
		m.Classification = classifyInventory(inventory, quirks.Current())
		m.IDs.Serial = m.Classification.ids(inventory).Serial
	}
	return m
}

// WithoutRequest returns the power without the leader's unfinished work, which a disconnected node must not continue.
func (p Power) WithoutRequest() Power {
	p.Request = nil
	p.Shutdown = NoShutdown
	return p
}

// ApplyLocally applies AskPower or NotePower to a copy of the machine that has the given power, and returns that copy.
// The copy has no task and no one-time boot, since those would start requests of their own. So the caller has to
// ask CheckNotWritten.
func (s *State) ApplyLocally(machineID string, p Power, c Command) (*Machine, error) {
	m, err := s.machineForPower(machineID)
	if err != nil {
		return nil, err
	}
	m.Power = p
	m.TaskID = ""
	m.NextBoot = nil
	local := s.Clone()
	local.leader = Leader{Term: localTerm}
	local.machines[machineID] = m
	local.putInOrder(m)
	if _, _, err := local.Apply(s.index, c); err != nil {
		return nil, err
	}
	m = new(*local.machines[machineID])
	if r := m.Power.Request; r != nil && r.BringsBack {
		m.Power = m.Power.WithoutRequest()
	}
	return m, nil
}

// CheckNotWritten refuses emergency access to a machine whose disks are being written or erased. A disconnected node
// cannot know whether an approved install has started, so that counts too. t is the machine's task, or nil.
func (m *Machine) CheckNotWritten(t *Task, at time.Time) error {
	const wait = "emergency access is blocked for this machine until the site reconnects"
	activities := ActivitiesOf(m, t, "", at)
	activity, isBlocked := activities.blocker(ActionEmergency)
	switch {
	case !isBlocked:
		return nil
	case activity == ActivityApprovedTask, activity == ActivityErasingBoot:
		return refuse(Conflict, "machine %s has an approved install or erase, which may have started; %s or the approval expires", m.Name, wait)
	}
	return refuse(Conflict, "machine %s %s; %s", m.Name, activities.WhyNot(ActionEmergency), wait)
}

// CheckEmergencyRescue says why the machine, which is not being written, cannot boot the rescue system without quorum.
func (s *State) CheckEmergencyRescue(m *Machine) error {
	switch {
	case m.isPooled():
		return refuse(Conflict, "machine %s belongs to pool %s and may have been allocated in the meantime, so it cannot boot the "+
			"rescue system while this site is disconnected; power control and the console still work", m.Name, m.Membership.Pool)
	case m.IDConflict != "":
		return m.CheckIdentity()
	case len(m.IDs.MACs) == 0:
		return refuse(Conflict, "machine %s has no MAC address, so it cannot be recognized when it network boots", m.Name)
	}
	return s.Profile(string(ProfileRescue)).fits(m, s)
}

// IsOtherFirmware reports whether firmware with one of these UUIDs belongs to another machine.
func (m *Machine) IsOtherFirmware(uuids []string) bool { return TakeBoot{UUIDs: uuids}.another(m.IDs) }
