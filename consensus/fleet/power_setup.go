package fleet

import "github.com/lpmos/lpmos/consensus/fleet/audit"

// PasswordChangeBegun is the kind of the audit record that precedes a BMC password change.
const PasswordChangeBegun = "bmc_network.password_change_begun"

// BeginBMCSetup records changes to a BMC's own settings in the audit log, before they are sent.
type BeginBMCSetup struct {
	MachineID string `json:",omitempty"` // empty during a discovery
	BMC       string `json:",omitempty"` // names a discovered BMC without its address, which viewers must not see
	// PasswordChange, if set, is a keyed digest by which a later discovery recognizes the same change.
	PasswordChange string `json:",omitempty"`
	EnableIPMI     bool   `json:",omitempty"`
}

func (b BeginBMCSetup) apply(s *State, c Command) (any, error) {
	var r audit.Record
	if b.MachineID != "" {
		m := s.machines[b.MachineID]
		if m == nil {
			return nil, refuse(NotFound, "machine %s not found", b.MachineID)
		}
		r = audit.Record{Machine: m.ID, Serial: m.IDs.Serial}
		b.BMC = m.Name
	}
	if b.PasswordChange != "" {
		s.record(c, r, audit.Fact{Kind: PasswordChangeBegun, Args: audit.Args{"bmc": b.BMC, "change": b.PasswordChange}})
	}
	if b.EnableIPMI {
		s.record(c, r, audit.Fact{Kind: "bmc_network.ipmi_requested", Args: audit.Args{"bmc": b.BMC}})
	}
	return nil, nil
}
