package fleet

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A plan names the machine's hardware by a hash, which the agent works out again before it writes. Released nodes
// and agents count a BMC's USB card in that hash, and later ones do not. So the same hardware can have several
// hashes, and this file keeps an approval valid from one to the next.

// hashOf returns the hash that the agent of that inventory will accept in a grant.
func (s *State) hashOf(inv *wire.Inventory) string {
	if s.level < LevelPlans || inv.Version < 3 {
		return inv.HashWithAllCards()
	}
	return inv.Hash()
}

// sameHardware reports whether two inventories differ in no more than a BMC's card, or in whether their agents
// could tell a USB adapter from one.
func sameHardware(a, b *wire.Inventory) bool {
	return a.Hash() == b.Hash() || a.HashWithAllCards() == b.HashWithAllCards()
}

// plan asks the planner. While the hardware has the hash that was approved, it keeps the ids that were shown with
// it: a released node may have taken a placeholder or a BMC's card for one.
func (s *State) plan(in planning.Input) (wire.Plan, error) {
	p, err := s.planner().Make(in)
	shown := in.Approved
	if s.level >= LevelPlans && shown != nil && shown.InventoryHash == p.InventoryHash {
		p.SystemSerial, p.MACs = shown.SystemSerial, shown.MACs
	}
	return p, err
}

// followHash moves the approvals of a machine to the hash of its new report, if the hardware is as before. m is a
// copy that has taken the report, and is changed. known and t may be nil. It returns t as it is afterwards.
func (s *State) followHash(known, m *Machine, t *Task) *Task {
	if s.level < LevelPlans || known == nil || known.Expected() {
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

// hasFormerHash reports whether the approved plan is for the hardware that m has, under another hash.
func (c *Consent) hasFormerHash(known, m *Machine) bool {
	p := c.approvedPlan()
	return p != nil && p.InventoryHash != m.InventoryHash && p.InventoryHash == known.InventoryHash && sameHardware(known.Inventory, m.Inventory)
}

func (c *Consent) takeHash(m *Machine) {
	p, former := *c.Plan, c.PlanHash
	p.SystemSerial, p.MACs, p.InventoryHash = m.IDs.Serial, m.Inventory.MACs(), m.InventoryHash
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
