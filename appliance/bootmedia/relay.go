package bootmedia

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// RelayKey is the secret that a relayed agent and the user's command prove to each other, or "" if the machine has no
// such agent. It is derived and not stored, so every node can give it to a second run.
func (s *Service) RelayKey(m *fleet.Machine) string {
	t := m.RelayTicket()
	if t == nil {
		return ""
	}
	h := hmac.New(sha256.New, s.Key[:])
	h.Write([]byte("relay " + m.ID + " " + t.ID)) // unlike the input of a ticket's code, it has no underscore
	return hex.EncodeToString(h.Sum(nil))
}
