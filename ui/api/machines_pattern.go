package api

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/api/shared"
)

// addressPattern is a range of addresses for one field of the record, such as 10.0.7.{11..50}/24.
type addressPattern struct {
	field  string // address, address6 or labels
	label  string
	text   string
	order  []netip.Addr // without network and broadcast addresses
	values map[netip.Addr]string
}

// addressPatterns returns the patterns in an edit.
func addressPatterns(e fleet.MachineEdit) (patterns []*addressPattern, _ error) {
	if shared.HasPattern(e.Address) {
		patterns = append(patterns, &addressPattern{field: "address", text: *e.Address})
	}
	if shared.HasPattern(e.Address6) {
		patterns = append(patterns, &addressPattern{field: "address6", text: *e.Address6})
	}
	for _, key := range slices.Sorted(maps.Keys(e.Labels)) {
		if shared.IsPatternLabel(e.Labels[key]) {
			patterns = append(patterns, &addressPattern{field: "labels", label: key, text: e.Labels[key]})
		}
	}
	for _, p := range patterns {
		if why := p.expand(); why != "" {
			return nil, fieldProblem(p.field, fmt.Sprintf("invalid address pattern %.80q: %s, for example 10.0.7.{11..50}/24 or 2001:db8::{11..50}/64", p.text, why))
		}
	}
	return patterns, nil
}

// expand lists the pattern's addresses, or says what is wrong with it. The first invalid address ends the list, so it
// never has more than 10,000.
func (p *addressPattern) expand() (why string) {
	syntax, _, why := settings.ParsePattern(strings.TrimSpace(p.text))
	if why != "" {
		return why
	}
	if syntax.Counter != 1 || len(syntax.Parts) > 3 {
		return "put one range between braces"
	}
	if strings.Contains(syntax.Parts[0], "/") {
		return "put the range in the address, not in the prefix length"
	}
	p.values = map[netip.Addr]string{}
	for i := syntax.From; i <= syntax.To; i++ {
		value := fmt.Sprintf("%s%0*d%s", syntax.Parts[0], syntax.Width, i, strings.Join(syntax.Parts[2:], ""))
		addr, subnet := fleet.HostAddress(value), value
		if !strings.Contains(value, "/") {
			subnet += "/24" // the likeliest; an IPv6 address only has to be valid with it
		}
		_, err := netip.ParsePrefix(subnet)
		_, isHost6 := settings.ParseHost6(value, 64)
		switch {
		case err != nil || addr.Is4In6():
			return value + " is not an IP address; use a range of valid addresses"
		case p.field == "address" && !addr.Is4():
			return "use IPv4 addresses"
		case p.field == "address6" && addr.Is4():
			return "use IPv6 addresses"
		case isHost6 || (addr.Is4() && !plain.IsNetworkEnd(subnet, addr)):
			p.order = append(p.order, addr)
			p.values[addr] = value
		}
	}
	return ""
}

// valueOf returns what the machine has in the pattern's field.
func (p *addressPattern) valueOf(m *fleet.Machine) string {
	switch p.field {
	case "address":
		return m.Address
	case "address6":
		return m.Address6
	}
	return m.Labels[p.label]
}

// set puts a value in place of the pattern.
func (p *addressPattern) set(e *fleet.MachineEdit, value string) {
	switch p.field {
	case "address":
		e.Address = &value
	case "address6":
		e.Address6 = &value
	default:
		e.Labels = maps.Clone(e.Labels)
		e.Labels[p.label] = value
	}
}
