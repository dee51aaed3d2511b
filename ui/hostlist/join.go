package hostlist

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// maxParts is how many rows one host can have. A machine takes fewer MACs than that.
const maxParts = 128

// hostRows are the rows of one host, usually one for each NIC.
type hostRows struct {
	rows    []Row
	machine string // the known machine that has one of their MACs
}

// joinRows makes one row of the rows or blocks of each host. machineOf may be nil.
func (r *reader) joinRows(machineOf func(mac string) string) {
	var hosts []*hostRows
	var previous *hostRows
	byName, byIP := map[string]*hostRows{}, map[string]*hostRows{}
	for i, row := range r.Rows {
		machine := ""
		if machineOf != nil && len(row.MACs) > 0 {
			machine = machineOf(row.MACs[0])
		}
		name := strings.ToLower(cmp.Or(row.nic.device, row.Name))
		host := byName[name]
		if host == nil && row.Reservations != nil {
			host = byIP[row.IP()]
		}
		if host != nil && !differ(host.machine, machine) && host.accepts(row, host == previous && r.isTable()) {
			host.rows = append(host.rows, row)
		} else {
			host = &hostRows{rows: r.Rows[i : i+1 : i+1]}
			hosts = append(hosts, host)
		}
		host.machine = cmp.Or(host.machine, machine)
		previous = host
		if row.Problem == "" && name != "" {
			byName[name] = host
		}
		if row.Problem == "" && row.Address != "" && row.Reservations != nil {
			byIP[row.IP()] = host
		}
	}
	for i, host := range hosts { // a host's first row is never before i
		r.Rows[i] = joined(host.rows)
	}
	r.Rows = r.Rows[:len(hosts)]
}

func differ(a, b string) bool { return a != "" && b != "" && !strings.EqualFold(a, b) }

func same(a, b string) bool { return a != "" && strings.EqualFold(a, b) }

// accepts needs more than an equal name, because the lists of two racks may both have a node-01.
func (h *hostRows) accepts(row Row, isNextRow bool) bool {
	if row.Problem != "" || len(h.rows) == maxParts {
		return false
	}
	if row.IsFromNetBox() { // where a device's interfaces have unique names
		hasSameName := func(other Row) bool { return other.nic.name == row.nic.name }
		return row.netBox != netBoxDevice && !slices.ContainsFunc(h.rows, hasSameName)
	}
	isNIC := row.nic.name != ""
	isRelated := isNIC || isNextRow || row.Reservations != nil
	for _, other := range h.rows {
		switch {
		case differ(row.Serial, other.Serial), differ(row.BMC, other.BMC), same(row.nic.name, other.nic.name):
			return false
		case differ(row.Labels["rack"], other.Labels["rack"]), differ(row.Labels["unit"], other.Labels["unit"]):
			return false
		case differ(row.Name, other.Name) && !row.isBlockName && !other.isBlockName:
			return false
		case !isNIC && (len(row.MACs) == 0 || len(other.MACs) == 0 || slices.Contains(other.MACs, row.MACs[0])):
			return false
		}
		isRelated = isRelated || same(row.Serial, other.Serial) || same(row.BMC, other.BMC) || same(row.IP(), other.IP())
	}
	return isRelated
}

func joined(rows []Row) Row {
	if rows[0].IsFromNetBox() && rows[0].netBox != netBoxDevice {
		chooseBMC(rows)
	}
	if len(rows) == 1 {
		return rows[0]
	}
	for i := range rows {
		if !rows[i].IsFromNetBox() && bmcCard.MatchString(rows[i].nic.name) {
			rows[i].readAsBMC()
		}
	}
	dropVirtualMACs(rows)
	host := rows[0]
	lines := []int{host.Line}
	for _, row := range rows[1:] {
		lines = append(lines, row.Line)
		host.fillFrom(row)
		host.Warnings = unique(host.Warnings, row.Warnings)
	}
	primary := primaryAddresses(rows)
	host.Address6 = cmp.Or(primary.Address6, host.Address6)
	host.BMC = cmp.Or(primary.BMC, host.BMC)
	all := links{primaryIP: Host{Address: primary.Address}.IP(), primaryMAC: primary.MAC}
	// A NIC has one address here, which should not be that of a VLAN such as eth0.7.
	slices.SortStableFunc(rows, func(a, b Row) int { return strings.Count(a.nic.name, ".") - strings.Count(b.nic.name, ".") })
	for _, row := range rows {
		l := link{names: unique([]string{row.nic.name, row.nic.bond}), macs: row.MACs, address: row.Address, gateway: row.Gateway}
		if row.BondMACs == "" && len(row.MACs) > 1 { // the address belongs to the first
			l.macs = row.MACs[:1]
		}
		all.add(l)
	}
	if !host.IsFromNetBox() {
		host.Warnings = append(host.Warnings, fmt.Sprintf("the entries on %s were merged as NICs of the same machine", lineList(lines)))
	}
	if unused := all.applyTo(&host.Host); len(unused) > 0 {
		host.Warnings = append(host.Warnings, "skipped extra IP addresses because each NIC can have only one: "+quoteAll(unused))
	}
	if main := slices.IndexFunc(rows, func(row Row) bool { return same(row.IP(), host.IP()) }); main >= 0 {
		host.DNS = rows[main].DNS
	}
	return host
}

// fillFrom takes the values that only a later row of the host has.
func (r *Row) fillFrom(other Row) {
	if other.Name != "" && (r.Name == "" || (r.isBlockName && !other.isBlockName)) {
		r.Name, r.isBlockName = other.Name, other.isBlockName
	}
	r.Serial = cmp.Or(r.Serial, other.Serial)
	r.BMCPassword = cmp.Or(r.BMCPassword, other.BMCPassword)
	r.MACs = slices.Concat(r.MACs, other.MACs)
	r.Reservations = append(r.Reservations, other.Reservations...)
	if r.DNS == nil {
		r.DNS = other.DNS
	}
	for _, f := range fleet.RecordFields {
		f.Set(&r.Host, cmp.Or(f.Get(&r.Host), f.Get(&other.Host)))
	}
	for key, value := range other.Labels {
		r.label(key, value)
	}
	for key, value := range other.DHCP {
		r.DHCP = withEntry(r.DHCP, key, cmp.Or(r.DHCP[key], value))
	}
	for mac, ip := range other.OtherAddresses {
		r.OtherAddresses = withEntry(r.OtherAddresses, mac, ip)
	}
	for field, name := range other.columns {
		r.columns[field] = cmp.Or(r.columns[field], name)
	}
}

// link is a NIC or a bond with its IPv4 address.
type link struct {
	names, macs      []string
	address, gateway string
}

func (l link) ip() string { return Host{Address: l.address}.IP() }

// links are the network connections of one host.
type links struct {
	all    []link
	unused []string // further addresses of a link, such as those of VLANs

	primaryIP  string // if set, it is the host's address wherever it is
	primaryMAC string // gets primaryIP if its link has no NIC
}

// add merges a link with all that share a name, a MAC or the address, which makes them a bond.
func (ls *links) add(l link) {
	at := len(ls.all)
	for i := len(ls.all) - 1; i >= 0; i-- {
		earlier := ls.all[i]
		if !overlap(earlier.names, l.names) && !overlap(earlier.macs, l.macs) && !same(earlier.ip(), l.ip()) {
			continue
		}
		l.names = unique(earlier.names, l.names)
		l.macs = unique(earlier.macs, l.macs)
		kept, other := earlier, l
		if earlier.address == "" || same(l.ip(), ls.primaryIP) {
			kept, other = l, earlier
		}
		if differ(kept.ip(), other.ip()) {
			ls.unused = append(ls.unused, other.address)
		}
		l.address, l.gateway = kept.address, kept.gateway
		ls.all = slices.Delete(ls.all, i, i+1)
		at = i
	}
	l.macs = l.macs[:min(len(l.macs), maxParts)] // which is still enough to be refused
	ls.all = slices.Insert(ls.all, at, l)
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(value string) bool { return slices.Contains(b, value) })
}

// applyTo gives a host the address of the first link that has one, and returns the addresses that it cannot hold.
func (ls *links) applyTo(h *Host) (unused []string) {
	main := slices.IndexFunc(ls.all, func(l link) bool { return same(l.ip(), ls.primaryIP) })
	if main < 0 {
		main = slices.IndexFunc(ls.all, func(l link) bool { return l.address != "" && len(l.macs) > 0 })
	}
	if main < 0 {
		main = slices.IndexFunc(ls.all, func(l link) bool { return l.address != "" })
	}
	var first, others []string
	var bonds [][]string
	for i, l := range ls.all {
		others = append(others, l.macs...)
		if len(l.macs) > 1 {
			bonds = append(bonds, l.macs)
		}
		switch {
		case i == main:
			first = l.macs
			h.Address, h.Gateway = l.address, l.gateway
		case l.address == "":
		case len(l.macs) == 0:
			unused = append(unused, l.address)
		default:
			h.OtherAddresses = withEntry(h.OtherAddresses, l.macs[0], l.ip())
		}
	}
	if ls.primaryIP != "" && len(first) == 0 && len(others) > 0 {
		// The list does not say which NIC has the primary address. It stays where it is, or goes to a NIC without one.
		at := slices.Index(others, ls.primaryMAC)
		if at < 0 {
			at = slices.IndexFunc(others, func(mac string) bool { return h.OtherAddresses[mac] == "" })
		}
		mac := others[max(at, 0)]
		first = []string{mac}
		unused = append(unused, h.OtherAddresses[mac])
		delete(h.OtherAddresses, mac)
	}
	h.MACs = unique(first, h.MACs, others)
	h.BondMACs = cmp.Or(fleet.JoinBonds(bonds), h.BondMACs)
	return unique(unused, ls.unused)
}

// unique joins lists, and keeps the first of equal values.
func unique(lists ...[]string) (all []string) {
	seen := map[string]bool{"": true}
	for _, value := range slices.Concat(lists...) {
		if !seen[value] {
			seen[value] = true
			all = append(all, value)
		}
	}
	return all
}
