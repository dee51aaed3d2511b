package fleet

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// From LevelHosts on, the proposing node classifies hardware (hardware_prepare.go), and the command carries the
// result. The rules in this file only read it, so nodes with different vendor lists keep the same state.

// Classification says which of the IDs in an inventory identify nothing. A nil Classification stands for the
// frozen lists of LevelPlans.
type Classification struct {
	BMCMACs             []string `json:"bmc_macs,omitempty"` // of NICs that lead to the BMC, in lower case
	PlaceholderUUID     bool     `json:"placeholder_uuid,omitempty"`
	PlaceholderSerial   bool     `json:"placeholder_serial,omitempty"`
	PlaceholderAssetTag bool     `json:"placeholder_asset_tag,omitempty"`
}

// Comparison says how a report differs from the machine's previous report, except in its disks.
type Comparison struct {
	// MachineID and InventoryRevision name the previous report.
	MachineID         string `json:"machine_id"`
	InventoryRevision uint64 `json:"inventory_revision,omitempty"`

	Changes []HardwareChange `json:"changes,omitempty"`
	// SameHardware lets approvals move to the hash of the new report.
	SameHardware bool `json:"same_hardware,omitempty"`
}

// BMCMatch says whether a BMC belongs to a machine.
type BMCMatch struct {
	Input    string      `json:"input,omitempty"` // see matchInput
	Identity BMCIdentity `json:"identity"`        // cleaned, and completed from what the BMC said earlier
	// Mismatch says why the BMC is not the known machine's. It is empty if they match.
	Mismatch string `json:"mismatch,omitempty"`
	// Owner is set for a new machine if the BMC has the UUID or a MAC of a known machine. It is that machine's name.
	Owner string `json:"owner,omitempty"`
}

// ids returns the IDs in the inventory that identify the machine.
func (c *Classification) ids(inv *wire.Inventory) IDs {
	if c == nil {
		return idsAtLevel5(inv)
	}
	ids := IDs{MACs: c.ownMACs(inv)}
	if !c.PlaceholderUUID {
		ids.UUID = plain.ToLower(inv.System.UUID)
	}
	if !c.PlaceholderSerial {
		ids.Serial = inv.System.Serial
	}
	return ids
}

func (c *Classification) ownMACs(inv *wire.Inventory) []string {
	if c == nil {
		return level5Lists.MACs(inv)
	}
	macs := slices.DeleteFunc(inv.AllMACs(), func(mac string) bool { return slices.Contains(c.BMCMACs, mac) })
	if len(macs) == 0 {
		return nil // a plan's hash has this as null
	}
	return macs
}

// ownMACs returns the sorted MACs in the machine's last report, without the BMC's.
func (m *Machine) ownMACs() []string {
	if m.Inventory == nil {
		return nil
	}
	return m.Classification.ownMACs(m.Inventory)
}

// hasAssetTag reports whether the asset tag in the machine's last report is a real one.
func (s *State) hasAssetTag(m *Machine) bool {
	switch {
	case m.Inventory == nil:
		return false
	case m.Classification == nil:
		return !s.isPlaceholder(m.Inventory.System.AssetTag)
	}
	return !m.Classification.PlaceholderAssetTag
}

// withoutIgnoredIDs returns a copy of a known machine without the IDs that the report has too, but that its
// classification ignores. A node with other lists has stored them, and their absence from seen is no ID conflict.
func (b ReportMachine) withoutIgnoredIDs(known *Machine, seen IDs) *Machine {
	c := b.Classification
	if c == nil {
		return known
	}
	m := *known
	if c.PlaceholderUUID && plain.EqualFold(m.IDs.UUID, b.Inventory.System.UUID) {
		m.IDs.UUID = ""
	}
	if c.PlaceholderSerial && plain.EqualFold(m.IDs.Serial, b.Inventory.System.Serial) {
		m.IDs.Serial = ""
	}
	m.IDs.MACs = slices.DeleteFunc(slices.Clone(m.IDs.MACs), func(mac string) bool {
		return slices.Contains(c.BMCMACs, mac) && !seen.has(mac)
	})
	return &m
}

// comparedWith returns how a tidied report differs from the last one of known, which may be nil. It refuses a
// report that was compared with another one.
func (b ReportMachine) comparedWith(known *Machine) (Comparison, error) {
	carried := b.Comparison
	switch {
	case known == nil || known.Expected():
		return Comparison{}, nil
	case b.Classification == nil:
		return compareAtLevel5(known.Inventory, &b.Inventory), nil
	case carried == nil || carried.MachineID != known.ID || carried.InventoryRevision != known.InventoryRevision:
		return Comparison{}, refuse(Stale, "machine %s changed while its inventory was being compared; try again", known.Name)
	}
	// Lists can excuse only a NIC. No list may move an approval to other disks or to another board.
	same := carried.SameHardware && hashWithoutNICs(*known.Inventory) == hashWithoutNICs(b.Inventory)
	return Comparison{Changes: carried.Changes, SameHardware: same}, nil
}

func hashWithoutNICs(inv wire.Inventory) string {
	inv.NICs = nil
	return inv.HashWithAllCards()
}

func (s *State) hasPlaceholderSerial(e MachineEdit) bool {
	if s.level < LevelHosts || e.PlaceholderSerial == nil {
		return s.isPlaceholder(e.Serial)
	}
	return *e.PlaceholderSerial
}

// carriedMatch returns a command's match for the BMC of m, which is nil for a new machine. It refuses a match that
// was made for other IDs.
func (s *State) carriedMatch(carried *BMCMatch, m *Machine, seen BMCIdentity) (BMCMatch, error) {
	switch {
	case s.level < LevelHosts || carried == nil:
		return s.matchAtLevel5(m, seen), nil
	case m != nil && carried.Input != m.matchInput():
		return BMCMatch{}, refuse(Stale, "machine %s changed while its BMC was being matched; try again", m.Name)
	}
	return *carried, nil
}

// matchInput is a digest of the machine's data that a BMCMatch rests on. Other machines are left out, since the BMC
// is matched again before every power action.
func (m *Machine) matchInput() string {
	input := []any{strings.Join(m.IDs.all(), ","), strings.Join(m.Shared, ","), m.InventoryHash,
		m.Power.Identity, m.Power.Trusted, m.Power.Accepted}
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(plain.JSON(input))))
}

// overrules reports whether the BMC identity in the machine's power problem contradicts the machine's IDs.
func (s *State) overrules(b PutBMC, m *Machine) bool {
	problem := m.Power.Problem
	switch {
	case problem == nil || problem.Identity == nil:
		return false
	case s.level < LevelHosts || b.Overrules == nil:
		return m.differenceFromAtLevel5(*problem.Identity, proofAtLevel5{}) != ""
	}
	return *b.Overrules
}
