package power

import (
	"context"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// identify reads the state, and refuses a BMC that is not the machine's. The reading is empty after an error.
func (j *job) identify(ctx context.Context, d bmc.Driver) (fleet.PowerReading, error) {
	status, err := d.Status(ctx)
	if err != nil {
		return fleet.PowerReading{}, err
	}
	if !j.askedCards && !j.knowsCards(status) {
		if j.cards, err = d.MACs(ctx); err != nil {
			return fleet.PowerReading{}, err
		}
		j.askedCards = true
	}
	seen := fleet.BMCIdentity{UUID: status.UUID, Serials: status.Serials, MACs: j.cards, Model: status.Model, SharedSerial: status.SharedSerial}.Clean()
	j.seen = new(j.m.Power.CompleteIdentity(seen))

	var verdict fleet.Verdict
	j.Cluster.View(func(s *fleet.State) { verdict = s.WeighBMC(j.m, *j.seen) })
	if !verdict.Allows() {
		return fleet.PowerReading{}, j.refuseIdentity(verdict)
	}
	if err := j.checkProof(seen, verdict); err != nil {
		return fleet.PowerReading{}, err
	}
	j.status = status
	reading := fleet.PowerReading{State: fleet.PowerOff, Protocol: status.Protocol, Pin: status.Pin,
		Verified: verdict.Match == fleet.MatchVerified, Critical: status.Health == "Critical"}
	if status.On {
		reading.State = fleet.PowerOn
	}
	return reading, nil
}

// wasFoundBySerial reports whether the serial number alone has identified the machine at its BMC before.
func wasFoundBySerial(m *fleet.Machine) bool {
	known := m.Power.Identity
	if known == nil || known.SharedSerial || !m.Power.Verified || fleet.SameUUID(known.UUID, m.IDs.UUID) {
		return false
	}
	sameMAC := slices.ContainsFunc(known.MACs, func(mac string) bool { return slices.Contains(m.IDs.MACs, mac) })
	return !sameMAC && strings.EqualFold(known.Serial(), m.IDs.Serial)
}

// knowsCards reports whether the UUID shows that this BMC's NIC list was read before. Reading the list again would take
// many requests.
func (j *job) knowsCards(status bmc.Status) bool {
	p := j.m.Power
	return p.Verified && p.Identity != nil && len(j.m.Shared) == 0 && fleet.SameUUID(p.Identity.UUID, status.UUID)
}

func (j *job) refuseIdentity(v fleet.Verdict) error {
	e := &bmc.Error{Kind: fleet.ProblemIdentity, Text: v.Why, Hint: "An admin can correct the address: lpmos machine bmc " + j.m.Name + " ADDRESS"}
	switch v.Match {
	case fleet.MatchOtherCards:
		e.Pin = j.seen.Key()
		e.Hint += ". BMCs often do not list add-in NICs. If the address is correct, accept the BMC identity with --trust."
	case fleet.MatchContradicted:
		e.Pin = j.seen.Key()
		e.Hint += ". If the address is correct, accept the BMC identity with --trust."
	}
	return e
}

// newIdentity returns what the BMC has said, if that is to be kept and the log does not have it yet.
func (j *job) newIdentity() *fleet.BMCIdentity {
	kept := j.m.Power.Identity
	if j.reading.State == "" || j.seen == nil || (kept != nil && kept.Equal(*j.seen)) {
		return nil
	}
	if kept != nil && kept.HasIDs() && !j.seen.HasIDs() { // the BMC lists only NICs, and only while the machine is on
		return nil
	}
	return j.seen
}

// learnedMore reports whether the BMC has said something besides the power that the log lacks.
func (j *job) learnedMore() bool {
	if j.reading.State == "" {
		return false
	}
	p := j.m.Power
	return j.newIdentity() != nil || j.reading.Verified != p.Verified || j.reading.Critical != p.Critical
}

// checkNotShared catches an address that was entered twice, where no identity shows whose BMC it is.
func (j *job) checkNotShared() error {
	if j.reading.Verified {
		return nil
	}
	var all []*fleet.Machine
	j.Cluster.View(func(s *fleet.State) { all = s.SwitchedMachines() })
	for _, other := range all {
		if other.ID != j.m.ID && bmc.SameAddress(other.BMC, j.m.BMC) && !j.isAtAnotherSite(other) {
			return &bmc.Error{Kind: fleet.ProblemIdentity, Text: "machine " + other.Name + " has the same BMC address, and the BMC does not report which machine it belongs to",
				Hint: "An admin can correct the wrong address: lpmos machine bmc MACHINE ADDRESS"}
		}
	}
	return nil
}
