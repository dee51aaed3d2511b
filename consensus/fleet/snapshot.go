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
	snapshotVersion    = 14
	snapshotNoEvidence = 13 // has the rules below LevelEvidence
	snapshotNoHistory  = 12 // has the rules below LevelHistory
	snapshotNoDefaults = 11 // has the rules below LevelDefaults
	snapshotNoOutages  = 10 // has the rules below LevelOutages
	snapshotUnobserved = 9  // has the rules below LevelObserved
	snapshotUnverified = 8  // has the rules below LevelVerified
	snapshotNoHosts    = 7  // has the rules below LevelHosts
	snapshotNoFindings = 6  // has only plans with sentences, and the rules below LevelPlans
	snapshotNoKinds    = 5  // has only audit records with sentences, and the rules below LevelConsent
	snapshotNoLevel    = 4  // knows no levels, so only the rules of level 0
	snapshotNoBoots    = 3  // nor one-time boots or assigned addresses; the oldest that was released
)

// ErrNewerSnapshot means that this node is older than the snapshot.
var ErrNewerSnapshot = errors.New("snapshot was created by a newer version; upgrade this node")

type snapshotHeader struct {
	Format  string `json:"format"`
	Version int    `json:"version"`
	Index   uint64 `json:"index"`
	Records int    `json:"records"`
}

// snapshotRecord is one line. The kind comes first, so it is known before the value is parsed.
type snapshotRecord struct {
	Kind  string `json:"kind"`
	Value any    `json:"value"`
}

// Snapshot is a copy of a state that can be written while the state keeps changing.
type Snapshot struct {
	index   uint64
	records [][]any // of each of the collections
}

// doneRecord is a part of the window of what was done.
type doneRecord struct {
	Floor    uint64         `json:"floor"`
	Commands []*doneCommand `json:"deeds"` // the oldest first
}

// commandsPerRecord keeps the lines of a snapshot short enough to look at.
const commandsPerRecord = 256

func (s *State) doneRecords() (records []*doneRecord) {
	for part := range slices.Chunk(slices.Clone(s.done.order), commandsPerRecord) {
		records = append(records, &doneRecord{Floor: s.done.floor, Commands: part})
	}
	return records
}

// Snapshot takes a snapshot; it copies only pointers.
func (s *State) Snapshot() *Snapshot {
	sn := &Snapshot{index: s.index}
	for _, c := range collections {
		sn.records = append(sn.records, c.records(s))
	}
	return sn
}

// recordsOf returns the collection whose records are of a type.
func recordsOf[T any](sn *Snapshot) (found []*T) {
	for _, records := range sn.records {
		for _, record := range records {
			v, isOfType := record.(*T)
			if !isOfType {
				break
			}
			found = append(found, v)
		}
	}
	return found
}

func (sn *Snapshot) level() int {
	policy := recordsOf[policyRecord](sn)
	if len(policy) == 0 {
		return LevelFirst
	}
	return policy[0].Level
}

// version returns the oldest version that holds everything, since older nodes silently drop unknown
// fields.
func (sn *Snapshot) version() int {
	switch level := sn.level(); {
	case level >= LevelEvidence:
		return snapshotVersion
	case level >= LevelHistory:
		return snapshotNoEvidence
	case level >= LevelDefaults:
		return snapshotNoHistory
	case level >= LevelOutages:
		return snapshotNoDefaults
	case level >= LevelObserved:
		return snapshotNoOutages
	case level >= LevelVerified:
		return snapshotUnobserved
	case level >= LevelHosts:
		return snapshotUnverified
	case level >= LevelPlans:
		return snapshotNoHosts
	case level >= LevelConsent:
		return snapshotNoFindings
	case level > LevelFirst:
		return snapshotNoKinds
	}
	for _, m := range recordsOf[Machine](sn) {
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
	header := snapshotHeader{Format: "lpmos-fleet", Version: sn.version(), Index: sn.index}
	for _, records := range sn.records {
		header.Records += len(records)
	}
	if err := enc.Encode(header); err != nil {
		return err
	}
	for i, c := range collections {
		for _, record := range sn.records[i] {
			if err := enc.Encode(snapshotRecord{c.kind, record}); err != nil {
				return fmt.Errorf("write snapshot: %s: %w", c.kind, err)
			}
		}
	}
	return bw.Flush()
}

func (s *State) clusterRecords() []*Cluster {
	if s.cluster == nil {
		return nil
	}
	return []*Cluster{s.cluster}
}

func (s *State) leaderRecords() []*Leader {
	if s.leader.Term == 0 {
		return nil
	}
	leader := s.leader
	return []*Leader{&leader}
}

// unpackedTasks are the current tasks, and the past ones that are in no pack yet.
func (s *State) unpackedTasks() []*Task {
	tasks := s.CurrentTasks()
	for _, t := range s.past.list {
		if t.task != nil {
			tasks = append(tasks, t.task)
		}
	}
	return tasks
}

func (s *State) packs() []*pack { return s.past.all() }
