package api

import (
	"github.com/lpmos/lpmos/consensus/fleet"
)

// missingKey explains why no recovery key opens a machine's encrypted OS. It is empty if one does, or none is needed.
func (s *Server) missingKey(shown *fleet.Machine) string {
	if !fleet.AppearsEncrypted(shown) {
		return ""
	}
	var key *fleet.RecoveryKey
	var isNeeded bool
	s.cfg.Cluster.View(func(st *fleet.State) { key, isNeeded = st.NeededRecoveryKey(shown.ID) })
	switch {
	case !isNeeded:
		return ""
	case key == nil:
		return "the OS is encrypted, but this cluster has no recovery key for it"
	case !s.canOpen(key):
		return "the OS is encrypted, but its recovery key was sealed with another cluster secret"
	}
	return ""
}

// canOpen remembers each machine's readable key, because the whole fleet is checked every second.
func (s *Server) canOpen(key *fleet.RecoveryKey) bool {
	known, _ := s.readableKeys.Load(key.MachineID)
	if known == string(key.Sealed) {
		return true
	}
	opened, err := s.cfg.Sealer.Open(fleet.RecoveryKeyPurpose(key.MachineID, key.TaskID, key.Generation), key.Sealed)
	if err != nil {
		return false
	}
	clear(opened)
	s.readableKeys.Store(key.MachineID, string(key.Sealed))
	return true
}
