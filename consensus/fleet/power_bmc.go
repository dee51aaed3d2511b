package fleet

import (
	"cmp"
	"net/netip"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// BMCNetwork is a network in which BMCs may be contacted, with the account for those that have none.
type BMCNetwork struct {
	Network  netip.Prefix  `json:"network"`
	User     string        `json:"user,omitempty"`
	Password people.Secret `json:"password,omitempty"` // sealed
}

// In these commands, fields that are absent stay as they are, and passwords are sealed.
type (
	// PutBMC changes how a machine's BMC is reached, and has it checked. The result is a *Machine.
	PutBMC struct {
		MachineID          string
		Address, User, Pin *string        `json:",omitempty"`
		Password           *people.Secret `json:",omitempty"`
		// Overrules says that the BMC identity which Pin accepts contradicts the machine's IDs. Prepare sets it.
		Overrules *bool `json:",omitempty"`
	}

	// PutBMCNetwork adds or changes a network.
	PutBMCNetwork struct {
		Network  netip.Prefix
		User     *string        `json:",omitempty"`
		Password *people.Secret `json:",omitempty"`
	}

	// DeleteBMCNetwork deletes a network.
	DeleteBMCNetwork struct{ Network netip.Prefix }
)

// BMCNetworks in a fixed order.
func (s *State) BMCNetworks() []*BMCNetwork { return sorted(s.bmcNetworks) }

// BMCNetworkOf returns the smallest network that contains the address, or nil.
func (s *State) BMCNetworkOf(addr netip.Addr) (found *BMCNetwork) {
	for _, n := range s.bmcNetworks {
		if n.Network.Contains(addr) && (found == nil || n.Network.Bits() > found.Network.Bits()) {
			found = n
		}
	}
	return found
}

// ClaimedBMC is the BMC address that the machine has reported, or "". It is only a proposal.
func (m *Machine) ClaimedBMC() string {
	if m.Inventory == nil || m.Inventory.BMC == nil {
		return ""
	}
	if addr, err := netip.ParseAddr(m.Inventory.BMC.IP); err == nil && addr.IsGlobalUnicast() && addr.Zone() == "" {
		return addr.Unmap().String()
	}
	return ""
}

func (b PutBMC) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	old, p := s.machines[m.ID], &m.Power
	if err := m.setRecord(MachineEdit{BMC: b.Address, BMCUser: b.User}); err != nil {
		return nil, err
	}
	s.followBMC(m, old, b.User == nil)
	removesAddress := b.Address != nil && m.BMC == ""
	removesPassword := b.Password != nil && *b.Password == ""
	if removesAddress || removesPassword {
		m.KeptBMCs = nil
	}
	s.followRegion(m)
	p.Password = *cmp.Or(b.Password, &p.Password)
	if b.Pin != nil {
		if err := m.trust(*b.Pin, old.Power.Problem, s.overrules(b, old)); err != nil {
			return nil, err
		}
	}
	if !m.HasBMC() && (p.Password != "" || p.Pin != "") {
		return nil, invalid("address", "machine %s has no BMC address; also specify the address", m.Name)
	}
	if b.Address != nil || b.User != nil || b.Password != nil {
		s.setAccountAside(c, m)
	}
	s.tryAgain(p)
	if m.HasBMC() && p.Request == nil {
		p.setRequest(&PowerRequest{Action: PowerStatus, Step: PowerCheck, Expires: c.At.Add(powerRequestLife)})
	}
	s.putMachine(m, EventMachine)
	s.recordMachine(c, m, b.describe(m))
	return m, nil
}

// trust accepts the identity that the problem is about or that could not be verified, or else pins a certificate.
func (m *Machine) trust(pin string, problem *PowerProblem, overrules bool) error {
	p := &m.Power
	switch {
	case problem.Is(ProblemIdentity) && pin == problem.Seen:
		m.trustIdentity(pin, problem.Identity, overrules)
		return nil
	case p.Identity != nil && pin == p.Identity.Key():
		p.Trusted, p.Verified = true, true
		return nil
	}
	p.Pin = strings.ToLower(strings.ReplaceAll(pin, ":", ""))
	isDigest := len(p.Pin) == 64 && strings.Trim(p.Pin, "0123456789abcdef") == ""
	if p.Pin != "" && !isDigest {
		return invalid("pin", "the certificate pin must be the SHA-256 hash of the public key, as 64 hex digits")
	}
	return nil
}

// trustIdentity makes what a BMC has said, which released logs do not have, the identity that is kept.
// The admin's word outweighs only the ids that the machine has now: its first report may still contradict it.
func (m *Machine) trustIdentity(key string, seen *BMCIdentity, overrules bool) {
	p := &m.Power
	if seen == nil || overrules {
		p.Accepted = key
	}
	if seen != nil && key != "" {
		p.Identity, p.Trusted = seen, true
	}
}

// describe leaves out the values, which only admins may see.
func (b PutBMC) describe(m *Machine) audit.Fact {
	var set []string
	for i, given := range []bool{b.Address != nil, b.User != nil, b.Password != nil, b.Pin != nil} {
		if given {
			set = append(set, []string{"address", "user", "password", "pin"}[i])
		}
	}
	switch {
	case m.BMC == "":
		return audit.Fact{Kind: "bmc.removed"}
	case !m.HasBMC():
		return audit.Fact{Kind: "bmc.wake_on_lan_chosen"}
	case len(set) == 0:
		return audit.Fact{Kind: "bmc.checked"}
	}
	return audit.Fact{Kind: "bmc.set", Args: audit.Args{"fields": set}}
}

// followBMC follows a change of the record. No request or login for one address goes to another, but the login is
// kept in case that address is set again. Only an unfinished shutdown stays owed, since it is the machine's. restoreUser is false if the change specifies a user.
func (s *State) followBMC(m, old *Machine, restoreUser bool) {
	p := &m.Power
	if m.BMC != old.BMC || m.BMCUser != old.BMCUser {
		s.tryAgain(p)
	}
	if m.BMC == old.BMC {
		return
	}
	if r := p.Request; r != nil && r.For != "" && r.Step == PowerCheck {
		p.Served = NeedKey{}
	}
	*p = Power{Seq: p.Seq, Served: p.Served, Logs: p.Logs, Earlier: p.Earlier}
	if s.level >= LevelOutages {
		m.keepBMC(old)
		m.restoreBMC(restoreUser)
		m.trimKeptBMCs()
	}
	if m.BMC == "" {
		p.Earlier = nil // nothing could end it
	} else if old.Power.OwesStart() {
		m.name("its BMC was changed while it was being restarted, so it may be off", old.Power.CheckedAt)
	}
	if s.level >= LevelEvidence && m.HasBMC() && old.Power.OwesStart() {
		p.Shutdown = old.Power.Shutdown // or a reading of a slow shutdown, or a later request, would end that warning
	}
}

func (b PutBMCNetwork) apply(s *State, c Command) (any, error) {
	key := b.Network.String()
	switch {
	case b.Network.Bits() < minBMCNetworkBits || b.Network != b.Network.Masked() || b.Network.Addr().Is4In6():
		return nil, invalid("network", "specify the BMC subnet, such as 10.0.9.0/24; the largest allowed subnet is a /%d", minBMCNetworkBits)
	case s.bmcNetworks[key] == nil && len(s.bmcNetworks) >= maxBMCNetworks:
		return nil, refuse(Conflict, "the limit of %d BMC networks has been reached; delete one first", maxBMCNetworks)
	}
	n := *cmp.Or(s.bmcNetworks[key], &BMCNetwork{Network: b.Network})
	n.User, n.Password = strings.TrimSpace(*cmp.Or(b.User, &n.User)), *cmp.Or(b.Password, &n.Password)
	if err := settings.CheckText("user", n.User, maxRecordText); err != nil {
		return nil, err
	}
	s.bmcNetworks[key] = &n
	s.followBMCNetwork(b.Network)
	s.record(c, audit.Record{}, audit.Fact{Kind: "bmc_network.set"}) // viewers read the audit
	return nil, nil
}

func (b DeleteBMCNetwork) apply(s *State, c Command) (any, error) {
	if s.bmcNetworks[b.Network.String()] == nil {
		return nil, refuse(NotFound, "BMC network %s not found; run lpmos bmc-network list to see all BMC networks", b.Network)
	}
	delete(s.bmcNetworks, b.Network.String())
	s.followBMCNetwork(b.Network)
	s.record(c, audit.Record{}, audit.Fact{Kind: "bmc_network.deleted"})
	return nil, nil
}

// followBMCNetwork has running requests look up their network again, and retries the BMCs that the
// change may have helped.
func (s *State) followBMCNetwork(changed netip.Prefix) {
	for _, old := range s.Machines() {
		m, problem := *old, old.Power.Problem
		helped := problem.Is(ProblemSetup)
		if problem.Is(ProblemPassword) && (m.Power.Password == "" || m.BMCUser == "") {
			used, _ := netip.ParsePrefix(problem.Network) // the zero prefix overlaps nothing
			helped = used.Overlaps(changed)
		}
		switch {
		case helped:
			s.tryAgain(&m.Power)
		case m.Power.Request != nil:
			m.Power.Seq++
		default:
			continue
		}
		s.putMachine(&m, EventMachine)
	}
}
