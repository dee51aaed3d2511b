package fleet

import (
	"encoding/json"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// collections is everything that the state stores, in the order of a snapshot. NewState, Clone, Snapshot,
// Restore and Digest all follow it. The kinds are permanent.
//
// The digest is excused from what may depend on the build that applied an entry: wording outside the audit, and
// what agents and nodes say of themselves, of which an older build keeps less.
var collections = []collection{
	inRecords("cluster", (*State).clusterRecords, (*State).restoreCluster),
	inRecords("leader", (*State).leaderRecords, (*State).restoreLeader),
	byName("token", func(s *State) *map[string]*Token { return &s.tokens }, func(v *Token) string { return v.ID }),
	inDirectory("user", people.KeptUsers, people.RestoreUser),
	inDirectory("session", people.KeptSessions, people.RestoreSession),
	inDirectory("api_token", people.KeptAPITokens, people.RestoreAPIToken),
	inDirectory("code", people.KeptCodes, people.RestoreCode),
	byName("node", func(s *State) *map[string]*Node { return &s.nodes }, func(v *Node) string { return v.ID }).
		excusing("Address", "Version", "Level", "SeenAt", "ClusterAddress", "BootURLs", "Networks", "Networks6", "Unprobed", "DHCPOptions"),
	byName("image", func(s *State) *map[string]*Image { return &s.images }, func(v *Image) string { return v.Name }),
	inMap("profile", func(s *State) *map[string]*Profile { return &s.profiles }, (*State).restoreProfile),
	byName("pool", func(s *State) *map[string]*Pool { return &s.pools }, func(v *Pool) string { return v.Network }),
	// Inventories and plans are covered by their hashes.
	inMap("machine", func(s *State) *map[string]*Machine { return &s.machines }, (*State).restoreMachine).
		excusing("Inventory", "NextBoot.Plan", "LastBoot.Disk", "LastBoot.AlsoDisks", "LastBoot.CameUp", "NotBooted.Reason", "Held.Reason", "Power.Logs"),
	byName("claim", func(s *State) *map[string]*UsedClaim { return &s.claims }, func(v *UsedClaim) string { return v.ID }),
	inRecords("task", (*State).unpackedTasks, (*State).restoreTask).detachedBy((*State).detachTasks).
		excusing("Plan", "FormerPlan", "Problem", "Review", "Logs", "Held.Reason", "Progress", "Error", "CameUp", "StartTimes"),
	inRecords("past", (*State).packs, (*State).restorePack).decodedBy(decodePast).
		excusing("Packed"),
	byName("preset", func(s *State) *map[string]*Preset { return &s.presets }, func(v *Preset) string { return v.Name }),
	inMap("batch", func(s *State) *map[string]*Batch { return &s.batches }, (*State).restoreBatch).
		excusing("Items.Reason", "Roll.Stop.Detail"),
	byName("webhook", func(s *State) *map[string]*Webhook { return &s.webhooks }, func(v *Webhook) string { return v.Name }),
	inList("change", func(s *State) *[]*Change { return &s.changes }, (*State).restoreChange).
		excusing("Text"),
	byName("reported_problem", func(s *State) *map[string]*ReportedProblem { return &s.reportedProblems }, func(v *ReportedProblem) string { return v.Summary.Kind }),
	byName("bmc_net", func(s *State) *map[string]*BMCNetwork { return &s.bmcNetworks }, func(v *BMCNetwork) string { return v.Network.String() }),
	byName("expect", func(s *State) *map[string]*Expectation { return &s.expectations }, func(v *Expectation) string { return v.Name }),
	inMap("machine_pool", func(s *State) *map[string]*MachinePool { return &s.machinePools }, (*State).restoreMachinePool),
	inMap("long_lease", func(s *State) *map[string]*LongLease { return &s.longLeases }, (*State).putLease),
	inRecords("site_run", (*State).siteRunRecords, (*State).restoreSiteRun),
	byName("offline_mark", func(s *State) *map[string]*OfflineMark { return &s.offlineMarks }, func(v *OfflineMark) string { return v.NodeID }),
	byName("network", func(s *State) *map[string]*NetworkSettings { return &s.networkSettings }, func(v *NetworkSettings) string { return v.Network }),
	inList("evidence", func(s *State) *[]*Evidence { return &s.evidence }, (*State).restoreEvidence).
		excusing("Error", "CameUp"),
	inList("erased", func(s *State) *[]*EraseCertificate { return &s.certificates }, (*State).restoreCertificate),
	inMap("caveat", func(s *State) *map[string]*Caveat { return &s.caveats }, (*State).restoreCaveat),
	byName("written_disk", func(s *State) *map[string]*writtenDisk { return &s.writtenDisks }, func(v *writtenDisk) string { return v.Key }),
	byName("open_loss", func(s *State) *map[string]*openLoss { return &s.openLosses }, func(v *openLoss) string { return v.MAC }),
	byName("key_ring", func(s *State) *map[string]*KeyRing { return &s.keyRings }, func(v *KeyRing) string { return v.MachineID }),
	inRecords("audit", (*State).AuditTrail, (*State).restoreAuditRecord).detachedBy((*State).detachAudit),
	inRecords("guard", (*State).policyRecords, (*State).restorePolicy).detachedBy((*State).detachApprovals),
	inRecords("done", (*State).doneRecords, (*State).restoreDone).detachedBy((*State).detachDone).
		excusing("Commands.Error.Message", "Commands.Error.Changed"),
}

// collection is one kind of record.
type collection struct {
	kind    string
	records func(*State) []any // in a fixed order
	decode  func(raw []byte) (any, error)
	restore func(s *State, record any) error // refuses what the rules could not have stored
	detach  func(*State)                     // gives a new or copied state a map or list of its own
	excused []string                         // fields that the digest leaves out
}

// inRecords is a collection that the state keeps in a form of its own.
func inRecords[T any](kind string, records func(*State) []*T, restore func(*State, *T) error) collection {
	return collection{
		kind: kind,
		records: func(s *State) (all []any) {
			for _, v := range records(s) {
				all = append(all, v)
			}
			return all
		},
		decode: func(raw []byte) (any, error) {
			v := new(T)
			return v, json.Unmarshal(raw, v)
		},
		restore: func(s *State, record any) error { return restore(s, record.(*T)) },
		detach:  func(*State) {},
	}
}

// inList is a collection in a slice of the state.
func inList[T any](kind string, list func(*State) *[]*T, restore func(*State, *T) error) collection {
	return inRecords(kind, func(s *State) []*T { return *list(s) }, restore).
		detachedBy(func(s *State) { *list(s) = slices.Clone(*list(s)) })
}

// inMap is a collection in a map of the state.
func inMap[T any](kind string, values func(*State) *map[string]*T, restore func(*State, *T) error) collection {
	return inRecords(kind, func(s *State) []*T { return sorted(*values(s)) }, restore).
		detachedBy(func(s *State) { *values(s) = ownMap(*values(s)) })
}

// inDirectory is a collection of package people. State.detach copies the directory as a whole.
func inDirectory[T any](kind string, kept func(*people.Directory) []*T, restore func(*people.Directory, *T) error) collection {
	return inRecords(kind, func(s *State) []*T { return kept(&s.Directory) }, func(s *State, v *T) error { return restore(&s.Directory, v) })
}

// byName is a collection in a map whose records need no check but that each has a name of its own.
func byName[T any](kind string, values func(*State) *map[string]*T, name func(*T) string) collection {
	return inMap(kind, values, func(s *State, v *T) error { return putOnce(kind, *values(s), name(v), v) })
}

func (c collection) excusing(fields ...string) collection {
	c.excused = fields
	return c
}

func (c collection) detachedBy(detach func(*State)) collection {
	c.detach = detach
	return c
}

func (c collection) decodedBy(decode func([]byte) (any, error)) collection {
	c.decode = decode
	return c
}
