package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A plan identifies the machine's hardware by a hash, which the agent recomputes before it writes. Older nodes and
// agents include a BMC's USB NIC in that hash, and later ones do not. The same hardware can therefore have several
// hashes, and this file keeps an approval valid across them.

// hashOf returns a hash that the agent of the machine's last report will accept in a grant, whatever its vendor
// lists are. Agents from version 3 on accept both Hash and HashWithAllCards.
func (s *State) hashOf(m *Machine) string {
	inv := m.Inventory
	if s.level < LevelPlans || inv.Version < 3 {
		return inv.HashWithAllCards()
	}
	covered := level5Lists.MACs(inv)
	for _, mac := range m.ownMACs() {
		if !slices.Contains(covered, mac) {
			return inv.HashWithAllCards() // Hash takes this NIC for the BMC's, and would not notice its replacement
		}
	}
	return inv.Hash()
}

// plan calls the planner. While the hardware hash matches the approved plan, it keeps the IDs shown in that plan,
// because a node with different quirk lists may have treated a placeholder or a BMC's NIC as an ID.
func (s *State) plan(in planning.Input) (wire.Plan, error) {
	p, err := s.planner().Make(in)
	shown := in.Approved
	if s.level >= LevelPlans && shown != nil && shown.InventoryHash == p.InventoryHash {
		p.SystemSerial, p.MACs = shown.SystemSerial, shown.MACs
		if s.level >= LevelHosts {
			p.SystemUUID = shown.SystemUUID
		}
	}
	return p, err
}

// followHash moves the approvals of a machine to the hash of its new report, if the hardware is as before. m is a
// copy that has taken the report, and is changed. known and t may be nil. It returns t as it is afterwards.
func (s *State) followHash(known, m *Machine, compared Comparison, t *Task) *Task {
	if s.level < LevelPlans || !compared.SameHardware {
		return t
	}
	if m.NextBoot != nil && m.NextBoot.hasFormerHash(known, m) {
		moved := *m.NextBoot
		moved.takeHash(m)
		m.NextBoot = &moved
	}
	// An install that has begun has its plan's hash on the disk, and does not outlast a restart anyway.
	canMove := t != nil && t.Open() && (t.Status != wire.StatusInstalling || t.IsErasing())
	if canMove && t.hasFormerHash(known, m) {
		t = t.clone()
		t.takeHash(m)
	}
	return t
}

// hasFormerHash reports whether the approved plan has the hash of the report before m's, and that differs.
func (c *Consent) hasFormerHash(known, m *Machine) bool {
	p := c.approvedPlan()
	return p != nil && p.InventoryHash != m.InventoryHash && p.InventoryHash == known.InventoryHash
}

func (c *Consent) takeHash(m *Machine) {
	p, former := *c.Plan, c.PlanHash
	p.SystemSerial, p.MACs, p.InventoryHash = m.IDs.Serial, m.ownMACs(), m.InventoryHash
	c.Plan, c.PlanHash = &p, p.Hash()
	move := func(a *Approval) *Approval {
		if a == nil || a.PlanHash != former {
			return a
		}
		moved := *a
		moved.PlanHash = c.PlanHash
		return &moved
	}
	c.FirstApproval, c.Approval = move(c.FirstApproval), move(c.Approval)
}

// recordNewHash lets an auditor follow an approval to the plan that is carried out.
func (s *State) recordNewHash(c Command, m *Machine, was, is *Consent) {
	if was.PlanHash != is.PlanHash {
		s.record(c, audit.Record{Machine: m.ID, Serial: m.IDs.Serial, PlanHash: is.PlanHash},
			audit.Fact{Kind: "machine.plan_rehashed", Args: audit.Args{"machine": m.Name, "former": was.PlanHash, "now": is.PlanHash}})
	}
}
