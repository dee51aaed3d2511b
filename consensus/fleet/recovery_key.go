package fleet

import (
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Recovery keys are stored apart from the machines, because machines are forgotten and disks move. No command
// deletes a key. It goes when all of its disks have been overwritten; see recovery_key_follow.go.

// KeyRing has the recovery keys of one machine, whose record may be gone.
type KeyRing struct {
	MachineID string        `json:"machine_id"`
	Name      string        `json:"name"` // when the machine got its latest key, or was forgotten
	Serial    string        `json:"serial,omitempty"`
	Keys      []RecoveryKey `json:"keys"` // oldest first
}

// RecoveryKey opens the volumes that one run of a task has encrypted.
type RecoveryKey struct {
	MachineID  string    `json:"machine_id"`
	TaskID     string    `json:"task_id"`
	Generation uint64    `json:"generation"`
	CreatedAt  time.Time `json:"created_at"`
	// Sealed is the key, encrypted with the cluster secret for RecoveryKeyPurpose.
	Sealed []byte `json:"sealed"`
	// Disks may still hold the volumes.
	Disks []wire.DiskID `json:"disks"`
	// Completed says that the install is known to have finished.
	Completed bool `json:"completed,omitempty"`
}

// RecoveryKeyPurpose binds a sealed key to its install. It leaves out the cluster's ID, which a restore may change.
func RecoveryKeyPurpose(machineID, taskID string, generation uint64) string {
	return fmt.Sprintf("lpmos recovery key %s %s %d", machineID, taskID, generation)
}

// PutRecoveryKey stores the key of an install that has been allowed to write. The first one wins.
type PutRecoveryKey struct {
	TaskID      string
	Generation  uint64
	SessionHash string
	Sealed      []byte
}

func (b PutRecoveryKey) apply(s *State, c Command) (any, error) {
	t, m, err := s.agentOf(b.TaskID, b.Generation, b.SessionHash)
	switch {
	case err != nil:
		return nil, err
	case t.Status != wire.StatusInstalling:
		return nil, refuse(Conflict, "task %s is %s, not installing", t.ID, t.Status)
	case t.Plan.Encryption == nil:
		return nil, refuse(Conflict, "task %s does not encrypt a disk", t.ID)
	case len(b.Sealed) == 0:
		return nil, invalid("sealed", "an encrypted recovery key is required")
	case s.RecoveryKeyOf(t) != nil:
		return nil, nil
	}
	key := RecoveryKey{MachineID: m.ID, TaskID: t.ID, Generation: t.Generation, CreatedAt: c.At, Sealed: b.Sealed}
	for _, d := range planning.SystemDisksOf(t.Plan) {
		key.Disks = append(key.Disks, d.DiskID)
	}
	ring := &KeyRing{MachineID: m.ID, Name: m.Name, Serial: m.IDs.Serial, Keys: s.ownKeys(m.ID)}
	if len(ring.Keys) >= maxRecoveryKeys {
		// Failed attempts are the only keys that can pile up without new disks.
		oldest := max(0, slices.IndexFunc(ring.Keys, func(k RecoveryKey) bool { return !k.Completed }))
		s.recordDroppedKey(c, ring, ring.Keys[oldest], true)
		ring.Keys = slices.Delete(ring.Keys, oldest, oldest+1)
	}
	ring.Keys = append(ring.Keys, key)
	s.keyRings[m.ID] = ring
	s.recordTask(c, t, "", audit.Fact{Kind: "task.recovery_key_stored"})
	return nil, nil
}

// NoteRecoveryKeyRead records that the actor is about to be shown the keys of a machine.
type NoteRecoveryKeyRead struct{ MachineID string }

func (b NoteRecoveryKeyRead) apply(s *State, c Command) (any, error) {
	ring := s.keyRings[b.MachineID]
	if ring == nil {
		return nil, refuse(NotFound, "machine %.64s has no recovery key", b.MachineID)
	}
	// The subject "cluster" keeps the record from being evicted by installs.
	s.recordKeyRing(c, ring, audit.Fact{Kind: "cluster.recovery_key_read"})
	return nil, nil
}

// KeyRings are sorted by the ID of their machine.
func (s *State) KeyRings() []*KeyRing { return sorted(s.keyRings) }

// KeyRing returns that of a machine, or nil.
func (s *State) KeyRing(machineID string) *KeyRing { return s.keyRings[machineID] }

// ownKeys returns a copy of the list of a machine's keys.
func (s *State) ownKeys(machineID string) []RecoveryKey {
	if ring := s.keyRings[machineID]; ring != nil {
		return slices.Clone(ring.Keys)
	}
	return nil
}

// RecoveryKeyOf returns the key of the task's current run, or nil.
func (s *State) RecoveryKeyOf(t *Task) *RecoveryKey {
	for _, key := range s.ownKeys(t.MachineID) {
		if key.isOf(t) {
			return &key
		}
	}
	return nil
}

func (k RecoveryKey) isOf(t *Task) bool { return k.TaskID == t.ID && k.Generation == t.Generation }

// isMarkedOn reports whether a disk shows the install of the key's task.
func (k RecoveryKey) isMarkedOn(c wire.Contents) bool {
	return c.Marker != nil && c.Marker.TaskID == k.TaskID
}

// keepKeyRing lets people find the keys of a forgotten machine by its last name.
func (s *State) keepKeyRing(m *Machine) {
	if s.keyRings[m.ID] != nil {
		s.keyRings[m.ID] = &KeyRing{MachineID: m.ID, Name: m.Name, Serial: m.IDs.Serial, Keys: s.ownKeys(m.ID)}
	}
}

func (s *State) recordKeyRing(c Command, ring *KeyRing, f audit.Fact) {
	if m := s.machines[ring.MachineID]; m != nil {
		s.recordMachine(c, m, f)
		return
	}
	s.record(c, audit.Record{Machine: ring.MachineID, Serial: ring.Serial}, f.With("machine", ring.Name))
}

func (s *State) recordDroppedKey(c Command, ring *KeyRing, key RecoveryKey, overLimit bool) {
	s.recordKeyRing(c, ring, audit.Fact{Kind: "machine.recovery_key_dropped",
		Args: audit.Args{"of_task": key.TaskID, "over_limit": overLimit}})
}
