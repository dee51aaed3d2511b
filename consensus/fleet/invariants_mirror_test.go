package fleet

import (
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// mirror is the state of a viewer that got every event.
type mirror struct {
	tasks    map[string]*Task
	machines map[string]*Machine
	images   map[string]*Image
	nodes    map[string]*Node
	cluster  *Cluster
	tokens   map[string]*Token
	pools    map[string]*Pool
	leader   Leader
	audit    []*audit.Record
	policy   Policy
	sso      *people.SSO
	profiles map[string]*Profile
	presets  map[string]*Preset
	batches  map[string]*Batch

	expectations map[string]*Expectation
	machinePools map[string]*MachinePool

	certificates []*EraseCertificate

	evidence  []*Evidence
	users     map[string]*people.User
	sessions  map[string]*people.Session
	apiTokens map[string]*people.APIToken
	codes     map[string]*people.OneUseCode
}

func mirrorOf(s *State) *mirror {
	tasks := map[string]*Task{}
	for _, t := range s.Tasks() {
		tasks[t.ID] = t
	}
	m := &mirror{profiles: s.profiles, tasks: tasks, machines: s.machines, images: s.images, nodes: s.nodes, cluster: s.cluster,
		tokens: s.tokens, pools: s.pools, leader: s.leader, audit: s.audit, policy: s.Policy(), sso: people.KeptSSO(&s.Directory), presets: s.presets, batches: s.batches,
		expectations: s.expectations, machinePools: s.machinePools,
		certificates: s.certificates, evidence: s.evidence,
		users: map[string]*people.User{}, sessions: map[string]*people.Session{}, apiTokens: map[string]*people.APIToken{}, codes: map[string]*people.OneUseCode{}}
	for _, v := range s.Users() {
		m.users[v.ID] = v
	}
	for _, v := range people.KeptSessions(&s.Directory) {
		m.sessions[v.ID] = s.Session(v.ID)
	}
	for _, v := range people.KeptAPITokens(&s.Directory) {
		m.apiTokens[v.ID] = s.APIToken(v.ID)
	}
	for _, v := range people.KeptCodes(&s.Directory) {
		m.codes[v.ID] = s.Code(v.ID)
	}
	return m
}

func (m *mirror) see(ev Event) {
	switch ev.Type {
	case EventNodeDeleted:
		delete(m.nodes, ev.ID)
	case EventCluster:
		m.cluster = ev.Cluster
	case EventToken:
		m.tokens[ev.ID] = ev.Token
	case EventTokenDeleted:
		delete(m.tokens, ev.ID)
	case EventPool:
		m.pools[ev.Name] = ev.Pool
		if ev.Pool == nil {
			delete(m.pools, ev.Name)
		}
	case EventNetworkSettings: // it has only the subnet
	case EventLeader:
		m.leader = *ev.Leader
	case EventAudit:
		m.audit = append(m.audit, ev.Audit)
	case EventPolicy:
		m.policy = *ev.Policy
	case EventSSO:
		m.sso = ev.SSO
	case EventProfile:
		m.profiles[ev.Name] = ev.Profile
	case EventProfileDeleted:
		delete(m.profiles, ev.Name)
	case EventPreset:
		m.presets[ev.Name] = ev.Preset
	case EventPresetDeleted:
		delete(m.presets, ev.Name)
	case EventMachinePool:
		m.machinePools[ev.Name] = ev.MachinePool
	case EventMachinePoolDeleted:
		delete(m.machinePools, ev.Name)
	case EventExpectation:
		m.expectations[ev.Name] = ev.Expectation
	case EventExpectationDeleted:
		delete(m.expectations, ev.Name)
	case EventBatch:
		m.batches[ev.ID] = ev.Batch
	case EventBatchDeleted:
		delete(m.batches, ev.ID)
	case EventWebhook: // it has only the name, since webhooks are for admins
	case EventEvidence:
		m.evidence = append(m.evidence, ev.Evidence)
	case EventCertificate:
		m.certificates = append(m.certificates, ev.Certificate)
	case EventUser:
		m.users[ev.ID] = ev.User
	case EventUserDeleted:
		delete(m.users, ev.ID)
	case EventSession:
		m.sessions[ev.ID] = ev.Session
	case EventSessionEnded:
		delete(m.sessions, ev.ID)
	case EventAPIToken:
		m.apiTokens[ev.ID] = ev.APIToken
	case EventAPITokenDeleted:
		delete(m.apiTokens, ev.ID)
	case EventCode:
		m.codes[ev.ID] = ev.Code
	case EventCodeDeleted:
		delete(m.codes, ev.ID)
	case EventTaskDeleted:
		delete(m.tasks, ev.TaskID)
	case EventMachineDeleted:
		delete(m.machines, ev.MachineID)
	case EventImageDeleted:
		delete(m.images, ev.Name)
	case EventImage:
		m.images[ev.Name] = ev.Image
	case EventNode:
		m.nodes[ev.Node.ID] = ev.Node
	case EventHardware, EventMachine:
		m.machines[ev.MachineID] = ev.Machine
	default:
		m.tasks[ev.TaskID] = ev.Task
	}
}
