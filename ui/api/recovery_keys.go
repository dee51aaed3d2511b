package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// readRecoveryKeys is a POST, because each read is audited.
func (s *Server) readRecoveryKeys(ctx context.Context, in *machineID) (*struct{ Body types.RecoveryKeyList }, error) {
	var keys []types.RecoveryKey
	var err error
	s.cfg.Cluster.View(func(st *fleet.State) { keys, err = s.findRecoveryKeys(st, in.ID) })
	if err != nil {
		return nil, err
	}
	audited := map[string]bool{}
	for _, key := range keys {
		if audited[key.MachineID] {
			continue
		}
		if err := s.auditKeyRead(ctx, key); err != nil {
			return nil, fmt.Errorf("cannot show the recovery key: %w", err)
		}
		audited[key.MachineID] = true
	}
	for i, key := range keys {
		opened, err := s.cfg.Sealer.Open(fleet.RecoveryKeyPurpose(key.MachineID, key.TaskID, key.Generation), key.Sealed)
		if err == nil { // otherwise the cluster was restored without its secret
			keys[i].Key, keys[i].Sealed = string(opened), nil
		}
	}
	return &struct{ Body types.RecoveryKeyList }{types.RecoveryKeyList{Keys: keys}}, nil
}

// findRecoveryKeys returns the sealed keys of a machine. Failing that, the word may mean a forgotten machine or a disk.
func (s *Server) findRecoveryKeys(st *fleet.State, word string) ([]types.RecoveryKey, error) {
	var stored []fleet.RecoveryKey
	m, err := findMachine(st, word)
	switch {
	case err == nil:
		stored, _ = st.RecoveryKeysOf(m)
	case s.problem(err).Status != http.StatusNotFound:
		return nil, err
	}
	if len(stored) == 0 {
		stored = st.FindRecoveryKeys(word)
	}
	if len(stored) == 0 && m != nil && fleet.AppearsEncrypted(m) {
		return nil, types.NewProblem(http.StatusNotFound, "machine "+m.Name+" is encrypted, but this cluster has no recovery key for it; "+
			"save a passphrase while its TPM still works, as described in docs/encryption.md")
	}
	if len(stored) == 0 {
		return nil, types.NewProblem(http.StatusNotFound, "no recovery key found for "+clip(word)+
			"; specify an encrypted machine (lpmos machine list is:encrypted), a forgotten one, or the serial number of its disk")
	}
	var keys []types.RecoveryKey
	for _, key := range stored {
		name, owner := st.KeyRing(key.MachineID).Name, st.Machine(key.MachineID)
		if owner != nil {
			name = owner.Name
		}
		keys = append(keys, types.RecoveryKey{Sealed: key.Sealed, Current: isCurrentKey(st, cmp.Or(m, owner), key),
			MachineID: key.MachineID, MachineName: name, TaskID: key.TaskID, Generation: key.Generation,
			CreatedAt: key.CreatedAt, Completed: key.Completed, Disks: key.Disks})
	}
	return keys, nil
}

// isCurrentKey says whether the key opens the machine's OS. m is nil for a forgotten machine.
func isCurrentKey(st *fleet.State, m *fleet.Machine, key fleet.RecoveryKey) bool {
	if m == nil {
		return false
	}
	keys, hasCurrent := st.RecoveryKeysOf(m)
	return hasCurrent && keys[0].TaskID == key.TaskID && keys[0].Generation == key.Generation
}

func (s *Server) auditKeyRead(ctx context.Context, key types.RecoveryKey) error {
	if s.inEmergency(ctx) {
		return s.cfg.Emergency.NoteRecoveryKeyRead(ctx, key.MachineID, key.MachineName)
	}
	_, err := s.cfg.Cluster.Propose(ctx, fleet.NoteRecoveryKeyRead{MachineID: key.MachineID})
	return err
}

// keysWithoutBackup counts the recovery keys that are newer than the last backup.
func (s *Server) keysWithoutBackup() (count int) {
	backedUp := s.lastConfirmedBackup()
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, ring := range st.KeyRings() {
			for _, key := range ring.Keys {
				if key.CreatedAt.After(backedUp) {
					count++
				}
			}
		}
	})
	return count
}

// lastConfirmedBackup is zero if there is none. A node without quorum may lack older keys too, so its backups do not count.
func (s *Server) lastConfirmedBackup() (at time.Time) {
	downloads, trail := pastBackups(s.cfg)
	for _, d := range downloads {
		if !d.Offline && d.At.After(at) {
			at = d.At
		}
	}
	// A download has its time in whole seconds, but a script may back up right after an install.
	second := at
	for _, r := range trail {
		if IsBackupRecord(r) && r.At.Truncate(time.Second).Equal(second) {
			at = r.At
		}
	}
	return at
}
