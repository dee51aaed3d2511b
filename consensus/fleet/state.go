package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// State is everything the nodes agree on. It has no lock: the consensus package
// owns it and lets readers in.
type State struct {
	index     uint64 // of the last entry applied
	machines  map[string]*Machine
	tasks     map[string]*Task // the current ones; all others are past
	past      pastTasks
	shared    shared
	images    map[string]*Image
	nodes     map[string]*Node
	cluster   *Cluster
	tokens    map[string]*Token
	pools     map[string]*Pool // by network
	claims    map[string]*UsedClaim
	leader    Leader
	audit     []*audit.Record     // the newest, oldest first
	policy    *Policy             // nil: defaultPolicy
	profiles  map[string]*Profile // that people have made
	approvals []time.Time         // when plans were approved lately, oldest first
	done      doneCommands
	level     int // see Level

	olderAudit []*audit.Record // the lasting records from before those in audit

	presets  map[string]*Preset
	batches  map[string]*Batch
	webhooks map[string]*Webhook
	changes  []*Change // that a webhook has yet to receive, oldest first

	reportedProblems map[string]*ReportedProblem // by kind

	bmcNetworks map[string]*BMCNetwork

	expectations map[string]*Expectation
	machinePools map[string]*MachinePool

	longLeases map[string]*LongLease // by address

	siteRun SiteRun

	offlineMarks map[string]*OfflineMark // by node

	networkSettings map[string]*NetworkSettings // by subnet

	certificates []*EraseCertificate // oldest first
	caveats      map[string]*Caveat  // by the number of their certificate

	writtenDisks map[string]*writtenDisk // by diskKey
	openLosses   map[string]*openLoss    // by MAC

	keyRings map[string]*KeyRing // by machine

	evidence []*Evidence // of tasks that are forgotten, oldest first

	people.Directory

	// Indexes, rebuilt from the maps above on restore.
	byMAC     map[string]string // MAC → machine
	byUUID    map[string]string // UUID → machine
	byAddress map[string]string // IPv4 → machine
	byTarget  map[string]string // MAC → task waiting for a machine not seen yet
	byToken   map[string]string // phone token → task
	bySession map[string]string // hash of an agent's session → machine
	byFormer  map[string]string // hash of a session before that → machine
	byBoot    map[string]string // token of a boot into a profile → machine

	ordered []*Machine // by id

	byKey map[lookupKey][]string // sorted ids of machines
	load  taskLoad               // of the open tasks

	leasedTo map[string][]string // MAC → the sorted addresses of its long leases

	rolloutPlaces map[string]map[string]int // unfinished rollout → machine → its place

	byCertified map[string][]*EraseCertificate // by any id of the machine or of an erased disk

	events []Event   // of the entry being applied
	now    time.Time // of the command being applied
	// asked answers the rules' questions to the planner while a command is prepared or applied. Otherwise it is nil.
	asked Planner
}

// NewState is the state of a cluster that has agreed on nothing yet.
func NewState() *State {
	s := &State{past: pastTasks{unpacked: unpackedPast}}
	s.detach()
	return s
}

// Index of the last entry applied.
func (s *State) Index() uint64 { return s.index }

// Apply applies one command and returns the rule's result and the events. A refused command changes
// nothing but the index, except that it may raise an id conflict or an alarm, or expire an approval;
// events then come with the error. A repeated command is not applied again and gets its earlier
// outcome.
func (s *State) Apply(index uint64, c Command) (result any, events []Event, err error) {
	events = s.ApplyAll(index, []Command{c}, func(_ Command, r any, e error) { result, err = r, e })
	return result, events, err
}

// ApplyAll is Apply for the commands of one entry, in order. Each is answered as
// soon as it is done; the events of all come together.
func (s *State) ApplyAll(index uint64, cmds []Command, answer func(c Command, result any, err error)) []Event {
	s.index = index
	s.events = make([]Event, 0, len(cmds))
	for _, c := range cmds {
		before := len(s.events)
		s.asked = s.plannerFor(c)
		s.now = c.At
		result, err := s.once(index, c)
		s.followWrites(c, s.events[before:])
		s.followCaveats(c, s.events[before:])
		s.followErasures(c, s.events[before:])
		s.followRecoveryKeys(c, s.events[before:])
		s.followBMCAccounts(c, s.events[before:])
		s.followFastBoots(c, s.events[before:])
		s.followBMCJobs(c, s.events[before:])
		s.followPower(c, s.events[before:])
		s.followBatches(c, s.events[before:])
		s.queueChanges(c, s.events[before:])
		s.followRetention(s.events[before:]) // after queueChanges, so that webhooks are not flooded
		for i := before; i < len(s.events); i++ {
			s.events[i].Index, s.events[i].At = index, c.At
		}
		s.asked = nil
		s.now = time.Time{}
		answer(c, result, err)
	}
	events := s.events
	s.events = nil
	return events
}

// once applies a command unless it is a repeat.
func (s *State) once(index uint64, c Command) (any, error) {
	if c.ID != "" {
		if d := s.done.byID[c.ID]; d != nil {
			return s.answer(d)
		}
		if c.Retry && c.Since < s.done.floor {
			return nil, refuse(Uncertain, "cannot determine whether this request already completed; check before you try again")
		}
	}
	result, err := s.applyInTurn(c)
	if err != nil {
		result = nil
	}
	if c.ID != "" {
		s.done.keep(outcomeOf(index, c, result, err))
	}
	return result, err
}

// applyRule runs the command's rule, unless it comes too early or a plan that it needs was made for another state.
func (s *State) applyRule(c Command) (any, error) {
	if s.comesTooEarly(c.Body) {
		return nil, errUpgrading()
	}
	if err := s.checkActor(c); err != nil {
		return nil, err
	}
	if err := s.CheckVersion(c.Body, c.IfVersion); err != nil && s.level >= LevelHistory {
		return nil, err
	}
	if err := s.checkSpared(c.Spare); err != nil {
		return nil, err
	}
	_, isCarried := s.asked.(*carried)
	body, asks := c.Body.(asksForPlans)
	_, checksItself := c.Body.(CreateBatch) // so that a thousand tasks are not drafted twice
	if isCarried && asks && !checksItself && !goesOnRegardless(c) {
		body.askForPlans(s, c)
		if err := s.checkAnswered(c); err != nil {
			return nil, err
		}
	}
	return c.Body.apply(s, c)
}

// Machine by id, or nil.
func (s *State) Machine(id string) *Machine { return s.machines[id] }

// MachineByMAC finds the machine that has the hardware address, or nil.
func (s *State) MachineByMAC(mac string) *Machine { return s.machines[s.byMAC[strings.ToLower(mac)]] }

// MachineByUUID finds the one machine that has the lower-case UUID in either byte order, or nil.
func (s *State) MachineByUUID(uuid string) *Machine {
	return s.machines[cmp.Or(s.byUUID[uuid], s.byUUID[swapUUID(uuid)])]
}

// MachineByAddress finds the machine that keeps the IPv4 address, or nil.
func (s *State) MachineByAddress(ip string) *Machine { return s.machines[s.byAddress[ip]] }

// MachineBySession finds the machine whose agent holds the session, or nil.
func (s *State) MachineBySession(hash string) *Machine {
	if hash == "" {
		return nil
	}
	return s.machines[s.bySession[hash]]
}

// MachineByFormerSession finds the machine whose agent held the session until
// another took its place, or nil.
func (s *State) MachineByFormerSession(hash string) *Machine { return s.machines[s.byFormer[hash]] }

// Task by id, or nil.
func (s *State) Task(id string) *Task {
	if t := s.tasks[id]; t != nil {
		return t
	}
	p := s.past.get(id)
	if p == nil {
		return nil
	}
	if m := s.machines[p.MachineID]; m != nil && m.Installed != nil && m.Installed.TaskID == id {
		return p.install()
	}
	return p.full()
}

// TaskByPhoneToken finds the task whose installed system reports with the token.
func (s *State) TaskByPhoneToken(token string) *Task {
	if token == "" {
		return nil
	}
	return s.Task(s.byToken[token])
}

// TaskForMAC is the open task for the machine with this address, seen or not.
func (s *State) TaskForMAC(mac string) *Task {
	mac = strings.ToLower(mac)
	if m := s.MachineByMAC(mac); m != nil {
		if t := s.tasks[m.TaskID]; t != nil && t.Open() {
			return t
		}
	}
	return s.tasks[s.byTarget[mac]]
}

// Image by name, or nil.
func (s *State) Image(name string) *Image { return s.images[name] }

// Node by id, or nil.
func (s *State) Node(id string) *Node { return s.nodes[id] }

// Machines sorted by id, which is the order they were first seen in.
func (s *State) Machines() []*Machine { return append([]*Machine{}, s.ordered...) }

// Images sorted by name.
func (s *State) Images() []*Image { return sorted(s.images) }

// Nodes sorted by id.
func (s *State) Nodes() []*Node { return sorted(s.nodes) }

func sorted[T any](m map[string]*T) []*T {
	out := make([]*T, 0, len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		out = append(out, m[k])
	}
	return out
}

func (s *State) putTask(t *Task, event EventType) {
	token := ""
	if old := s.tasks[t.ID]; old != nil {
		token = old.PhoneToken
	} else if p := s.past.get(t.ID); p != nil {
		token = p.PhoneToken
		s.past.remove(t.ID)
	}
	if token != t.PhoneToken {
		delete(s.byToken, token)
	}
	if !t.Open() {
		t.ended()
	}
	old := s.tasks[t.ID]
	if old != nil && s.level >= LevelVerified && s.byTarget[old.TargetMAC] == t.ID {
		delete(s.byTarget, old.TargetMAC) // the task may wait for another MAC now
	}
	if endsUnusedApproval(old, t) {
		s.uncountApproval(old.Approval)
	}
	s.load.replace(old, t)
	s.tasks[t.ID] = t
	s.indexTask(t)
	s.settle(t.ID)
	s.events = append(s.events, Event{Type: event, TaskID: t.ID, MachineID: t.MachineID, Task: t})
}

func (s *State) indexTask(t *Task) {
	if t.PhoneToken != "" {
		s.byToken[t.PhoneToken] = t.ID
	}
	if t.MachineID == "" && t.Open() {
		s.byTarget[t.TargetMAC] = t.ID
	} else if s.byTarget[t.TargetMAC] == t.ID {
		delete(s.byTarget, t.TargetMAC)
	}
}

func (s *State) putMachine(m *Machine, event EventType) {
	old := s.machines[m.ID]
	s.followRAIDSource(old, m)
	m.forgetMendedFaults()
	m.dropUsedInheritance()
	s.stampAllocation(old, m)
	s.followMissedReboot(old, m)
	s.followOutage(old, m)
	s.followProof(old, m)
	s.followOrder(old, m)
	if old != nil {
		s.unindexMachine(old)
	}
	s.machines[m.ID] = m
	s.indexMachine(m)
	if old != nil && old.TaskID != m.TaskID {
		s.settle(old.TaskID)
	}
	s.settle(m.TaskID)
	s.events = append(s.events, Event{Type: event, TaskID: m.TaskID, MachineID: m.ID, Machine: m})
}

func (s *State) indexMachine(m *Machine) {
	s.putInOrder(m)
	for _, mac := range m.IDs.MACs {
		s.byMAC[mac] = m.ID
	}
	s.indexKeys(m)
	if m.Address != "" {
		s.byAddress[m.IP()] = m.ID
	}
	if m.IDs.UUID != "" && !slices.Contains(m.Shared, m.IDs.UUID) {
		s.byUUID[m.IDs.UUID] = m.ID
	}
	if m.SessionHash != "" {
		s.bySession[m.SessionHash] = m.ID
	}
	for _, session := range m.FormerSessions {
		s.byFormer[session] = m.ID
	}
	for _, ip := range m.Addresses {
		s.byAddress[ip] = m.ID
	}
	for _, ip := range m.AssignedAddresses() {
		s.byAddress[ip] = m.ID
	}
	for _, ip := range m.WaitingAddresses {
		s.byAddress[ip] = m.ID
	}
	for _, token := range m.bootTokens() {
		s.byBoot[token] = m.ID
	}
}

func (s *State) unindexMachine(m *Machine) {
	for _, mac := range m.IDs.MACs {
		delete(s.byMAC, mac)
	}
	s.unindexKeys(m)
	delete(s.byAddress, m.IP())
	delete(s.byUUID, m.IDs.UUID)
	delete(s.bySession, m.SessionHash)
	for _, session := range m.FormerSessions {
		delete(s.byFormer, session)
	}
	for _, ip := range m.Addresses {
		delete(s.byAddress, ip)
	}
	for _, ip := range m.AssignedAddresses() {
		delete(s.byAddress, ip)
	}
	for _, ip := range m.WaitingAddresses {
		delete(s.byAddress, ip)
	}
	for _, token := range m.bootTokens() {
		delete(s.byBoot, token)
	}
}
