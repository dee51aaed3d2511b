package fleet

import (
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Assignment marks an edit as one row of an assignment of addresses from a pattern. The proposing node may be behind,
// so the rule checks what the assignment was based on. A command with such edits applies all of them or none.
type Assignment struct {
	RecordVersion string       // of the machine's Record
	Addresses     []netip.Addr `json:",omitempty"` // those that are new to the record
}

// checkAssignment refuses the edits of an assignment unless each of them would be applied as it was planned.
func (s *State) checkAssignment(edits []MachineEdit, at time.Time) error {
	if s.level < LevelHistory || len(edits) == 0 || edits[0].Assignment == nil {
		return nil
	}
	const advice = "nothing was changed, so repeat the request"
	receivers := map[netip.Addr]string{}
	for _, e := range edits {
		m := s.machines[e.MachineID]
		if m == nil || e.Assignment == nil {
			return refuse(Conflict, "machine %s no longer exists; %s", e.MachineID, advice)
		}
		if m.Protected || VersionOf(&m.Record) != e.Assignment.RecordVersion {
			return refuse(Conflict, "machine %s was changed in the meantime; %s", m.Name, advice)
		}
		if refusal := s.planEdit(e, at).Refusal; refusal != nil {
			return refuse(Conflict, "machine %s: %s; %s", m.Name, refusal.Message, advice)
		}
		for _, addr := range e.Assignment.Addresses {
			receivers[addr] = m.ID
		}
	}
	// planEdit keeps only IPv4 addresses unique, and not those in labels.
	for _, m := range s.Machines() {
		if slices.ContainsFunc(m.RecordedAddresses(), func(a netip.Addr) bool { return receivers[a] != "" && receivers[a] != m.ID }) {
			return refuse(Conflict, "machine %s got one of the addresses in the meantime; %s", m.Name, advice)
		}
	}
	return nil
}

// RecordedAddresses returns the IPv4 address, the IPv6 address and the labels that are addresses, in any order.
func (r Record) RecordedAddresses() []netip.Addr {
	all := []netip.Addr{HostAddress(r.Address), HostAddress(r.Address6)}
	for _, value := range r.Labels {
		all = append(all, HostAddress(value))
	}
	return slices.DeleteFunc(all, func(a netip.Addr) bool { return !a.IsValid() })
}

// HostAddress parses an IP address with an optional prefix length. It returns the zero Addr for any other text.
func HostAddress(text string) netip.Addr {
	host, _, _ := strings.Cut(text, "/")
	addr, _ := netip.ParseAddr(host)
	return addr
}
