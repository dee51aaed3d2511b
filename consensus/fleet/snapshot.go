package fleet

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
)

// snapshotVersion is raised when an older node would misread a snapshot. A state that uses nothing
// new is written in the older version, which allows a downgrade.
const (
	snapshotVersion    = 7
	snapshotNoFindings = 6 // has only plans with sentences, and the rules below LevelPlans
	snapshotNoKinds    = 5 // has only audit records with sentences, and the rules below LevelConsent
	snapshotNoLevel    = 4 // knows no levels, so only the rules of level 0
	snapshotNoBoots    = 3 // nor one-time boots or assigned addresses; the oldest that was released
)

// ErrNewerSnapshot means that this node is older than the snapshot.
var ErrNewerSnapshot = errors.New("snapshot was made by a newer version; upgrade this node")

type snapshotHeader struct {
	Format  string `json:"format"`
	Version int    `json:"version"`
	Index   uint64 `json:"index"`
	Records int    `json:"records"`
}

// snapshotRecord is one line. The kind comes first, so it is known before the value is parsed.
type snapshotRecord[T any] struct {
	Kind  string `json:"kind"`
	Value *T     `json:"value"`
}

// Snapshot is a copy of a state that can be written while the state keeps changing.
type Snapshot struct {
	index    uint64
	cluster  []*Cluster
	leader   []*Leader
	tokens   []*Token
	nodes    []*Node
	images   []*Image
	profiles []*Profile
	pools    []*Pool
	machines []*Machine
	claims   []*UsedClaim
	tasks    []*Task
	past     []*pack
	audit    []*AuditRecord
	policy   []*policyRecord
	done     []*doneRecord

	presets  []*Preset
	batches  []*Batch
	webhooks []*Webhook
	changes  []*Change

	bmcNetworks []*BMCNetwork

	expectations []*Expectation

	certificates []*EraseCertificate

	evidence  []*Evidence
	users     []*keptUser
	sessions  []*keptSession
	apiTokens []*keptAPIToken
	codes     []*keptCode
}

// Snapshots include the hashes that these types otherwise leave out of their JSON.
type (
	keptUser struct {
		User
		PasswordHash Secret `json:"password_hash,omitempty"`
		RefreshToken Secret `json:"refresh_token,omitempty"`
	}
	keptSession struct {
		Session
		SecretHash Secret `json:"secret_hash"`
	}
	keptAPIToken struct {
		APIToken
		SecretHash Secret `json:"secret_hash"`
	}
	keptCode struct {
		OneUseCode
		SecretHash Secret `json:"secret_hash"`
	}
)

// doneRecord is a part of the window of what was done.
type doneRecord struct {
	Floor    uint64         `json:"floor"`
	Commands []*doneCommand `json:"deeds"` // the oldest first
}

// commandsPerRecord keeps the lines of a snapshot short enough to look at.
const commandsPerRecord = 256

// Snapshot takes a snapshot; it copies only pointers.
func (s *State) Snapshot() *Snapshot {
	sn := &Snapshot{index: s.index, tokens: s.Tokens(), nodes: s.Nodes(), images: s.Images(), profiles: s.MadeProfiles(), pools: s.Pools(),
		machines: s.Machines(), claims: sorted(s.claims), tasks: s.CurrentTasks(), audit: s.AuditTrail(), policy: s.policyRecords(), evidence: slices.Clone(s.evidence)}
	sn.presets, sn.batches, sn.webhooks, sn.changes = s.Presets(), s.Batches(), s.Webhooks(), slices.Clone(s.changes)
	sn.bmcNetworks = s.BMCNetworks()
	sn.expectations = s.Expectations()
	sn.certificates = s.Certificates()
	if s.cluster != nil {
		sn.cluster = []*Cluster{s.cluster}
	}
	if s.leader.Term > 0 {
		leader := s.leader
		sn.leader = []*Leader{&leader}
	}
	for _, t := range s.past.list {
		if t.task != nil {
			sn.tasks = append(sn.tasks, t.task)
		}
	}
	sn.past = s.past.packs.all()
	for _, v := range sorted(s.users) {
		sn.users = append(sn.users, &keptUser{*v, v.PasswordHash, v.RefreshToken})
	}
	for _, v := range sorted(s.sessions) {
		sn.sessions = append(sn.sessions, &keptSession{*v, v.SecretHash})
	}
	for _, v := range sorted(s.apiTokens) {
		sn.apiTokens = append(sn.apiTokens, &keptAPIToken{*v, v.SecretHash})
	}
	for _, v := range sorted(s.codes) {
		sn.codes = append(sn.codes, &keptCode{*v, v.SecretHash})
	}
	for part := range slices.Chunk(slices.Clone(s.done.order), commandsPerRecord) {
		sn.done = append(sn.done, &doneRecord{Floor: s.done.floor, Commands: part})
	}
	return sn
}

func (sn *Snapshot) level() int {
	if len(sn.policy) == 0 {
		return LevelFirst
	}
	return sn.policy[0].Level
}

// version returns the oldest version that holds everything, since older nodes silently drop unknown
// fields.
func (sn *Snapshot) version() int {
	switch level := sn.level(); {
	case level >= LevelPlans:
		return snapshotVersion
	case level >= LevelConsent:
		return snapshotNoFindings
	case level > LevelFirst:
		return snapshotNoKinds
	}
	for _, m := range sn.machines {
		if m.NextBoot != nil || m.LastBoot != nil || m.NotBooted != nil || m.WrittenBy != "" || len(m.Assigned) > 0 || len(m.Left) > 0 {
			return snapshotNoLevel
		}
	}
	return snapshotNoBoots
}

// Write writes the snapshot as JSON lines: a header, then one record per line in a fixed order, so
// that equal states give equal bytes.
func (sn *Snapshot) Write(w io.Writer) error {
	bw := bufio.NewWriterSize(w, 256<<10)
	enc := json.NewEncoder(bw)
	n := len(sn.cluster) + len(sn.leader) + len(sn.tokens) + len(sn.nodes) + len(sn.images) + len(sn.profiles) + len(sn.pools) +
		len(sn.machines) + len(sn.claims) + len(sn.tasks) + len(sn.past) + len(sn.audit) + len(sn.policy) + len(sn.done) +
		len(sn.certificates) + len(sn.evidence) + len(sn.users) + len(sn.sessions) + len(sn.apiTokens) + len(sn.codes) +
		len(sn.presets) + len(sn.batches) + len(sn.webhooks) + len(sn.changes) + len(sn.bmcNetworks) + len(sn.expectations)
	if err := enc.Encode(snapshotHeader{Format: "lpmos-fleet", Version: sn.version(), Index: sn.index, Records: n}); err != nil {
		return err
	}
	err := errors.Join(
		writeRecords(enc, "cluster", sn.cluster),
		writeRecords(enc, "leader", sn.leader),
		writeRecords(enc, "token", sn.tokens),
		writeRecords(enc, "user", sn.users),
		writeRecords(enc, "session", sn.sessions),
		writeRecords(enc, "api_token", sn.apiTokens),
		writeRecords(enc, "code", sn.codes),
		writeRecords(enc, "node", sn.nodes),
		writeRecords(enc, "image", sn.images),
		writeRecords(enc, "profile", sn.profiles),
		writeRecords(enc, "pool", sn.pools),
		writeRecords(enc, "machine", sn.machines),
		writeRecords(enc, "claim", sn.claims),
		writeRecords(enc, "task", sn.tasks),
		writeRecords(enc, "past", sn.past),
		writeRecords(enc, "preset", sn.presets),
		writeRecords(enc, "batch", sn.batches),
		writeRecords(enc, "webhook", sn.webhooks),
		writeRecords(enc, "change", sn.changes),
		writeRecords(enc, "bmc_net", sn.bmcNetworks),
		writeRecords(enc, "expect", sn.expectations),
		writeRecords(enc, "evidence", sn.evidence),
		writeRecords(enc, "erased", sn.certificates),
		writeRecords(enc, "audit", sn.audit),
		writeRecords(enc, "guard", sn.policy),
		writeRecords(enc, "done", sn.done),
	)
	if err != nil {
		return err
	}
	return bw.Flush()
}

func writeRecords[T any](enc *json.Encoder, kind string, values []*T) error {
	for _, v := range values {
		if err := enc.Encode(snapshotRecord[T]{kind, v}); err != nil {
			return fmt.Errorf("write snapshot: %s: %w", kind, err)
		}
	}
	return nil
}
