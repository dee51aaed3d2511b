package fleet

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
)

// An address says nothing about whose BMC answers there: rows get swapped, and DHCP hands addresses on.
// So what a BMC says about its machine is weighed at every contact, in WeighBMC (power_identity_match.go).

// BMCIdentity is what a BMC says about the machine that it switches. What it does not say is empty.
type BMCIdentity struct {
	UUID    string   `json:"uuid,omitempty"`
	Serials []string `json:"serials,omitempty"` // the system's, then those of its board or chassis
	MACs    []string `json:"macs,omitempty"`
	Model   string   `json:"model,omitempty"`
	// SharedSerial says that the BMC has other systems with that serial number, known to the fleet or not.
	SharedSerial bool `json:"shared_serial,omitempty"`
}

// Match is how well a BMC's identity fits a machine.
type Match int

// The matches. With the first two, the machine may be switched.
const (
	MatchVerified     Match = iota + 1 // an id is the machine's, or an admin has said that it is
	MatchUnverified                    // there is nothing to compare
	MatchOtherCards                    // it lists MACs, and none of them is the machine's
	MatchContradicted                  // an id differs from the machine's, or from what the BMC said at first
	MatchOtherMachine                  // it is another known machine's, which nobody can overrule
)

// Verdict is the result of weighing an identity.
type Verdict struct {
	Match Match
	Why   string // if it does not allow switching; lower case, without a full stop
}

// Allows reports whether the machine may be switched, and its console opened.
func (v Verdict) Allows() bool { return v.Match == MatchVerified || v.Match == MatchUnverified }

func clipID(text string) string {
	runes := []rune(strings.TrimSpace(text))
	return string(runes[:min(len(runes), maxBMCIDLength)])
}

// isCardMAC rejects malformed MACs and the placeholders that BMCs list for a NIC that they cannot read yet.
func isCardMAC(mac string) bool {
	digits := strings.ReplaceAll(mac, ":", "")
	wellFormed := len(mac) == 17 && len(digits) == 12 && strings.Trim(digits, "0123456789abcdef") == ""
	return wellFormed && digits != "000000000000" && digits != "ffffffffffff"
}

// Serial is the system's serial number, or "".
func (id BMCIdentity) Serial() string {
	if len(id.Serials) == 0 {
		return ""
	}
	return id.Serials[0]
}

// Key is what an admin gives to trust this identity.
func (id BMCIdentity) Key() string {
	key := cmp.Or(id.UUID, id.Serial())
	if key == "" && len(id.MACs) > 0 {
		return slices.Min(id.MACs)
	}
	return cmp.Or(key, "no-ids")
}

// String returns a description that a user can compare with the label on the machine.
func (id BMCIdentity) String() string {
	var parts []string
	if id.Model != "" {
		parts = append(parts, id.Model)
	}
	switch {
	case id.Serial() != "":
		parts = append(parts, "serial "+id.Serial())
	case id.UUID != "":
		parts = append(parts, "UUID "+id.UUID)
	case len(id.MACs) > 0:
		parts = append(parts, "MAC "+id.MACs[0])
	default:
		parts = append(parts, "no serial number")
	}
	return strings.Join(parts, ", ")
}

// Equal reports whether both say the same.
func (id BMCIdentity) Equal(other BMCIdentity) bool {
	sameLists := slices.Equal(id.Serials, other.Serials) && slices.Equal(id.MACs, other.MACs)
	return sameLists && id.UUID == other.UUID && id.Model == other.Model && id.SharedSerial == other.SharedSerial
}

// HasIDs reports whether there is anything by which the BMC could be known again.
func (id BMCIdentity) HasIDs() bool { return id.UUID != "" || len(id.Serials) > 0 || len(id.MACs) > 0 }

// BMCUnverified reports whether the BMC has answered, and nothing shows that it is this machine's.
func (m *Machine) BMCUnverified() bool { return m.Power.Identity != nil && !m.Power.Verified }

func (m *Machine) isNot(other *Machine) bool { return other.ID != m.ID }

func hasSerial(serials []string, serial string) bool {
	return slices.ContainsFunc(serials, func(s string) bool { return plain.EqualFold(s, serial) })
}

func shareSerial(a, b []string) bool {
	return slices.ContainsFunc(a, func(serial string) bool { return hasSerial(b, serial) })
}
