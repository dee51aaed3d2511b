package api

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// importedOptions are the DHCP options that an import copies to a machine. The preview lists all others.
var importedOptions = []string{"hostname", "domain", "router", "dns"}

// dhcpImport decides which DHCP options the machines of a list get.
type dhcpImport struct {
	list     *hostlist.List
	networks *networkLookup
	check    func(map[string]string) error // may be nil

	isAdmin, adopts bool
	warnings        []string
}

func (s *Server) newDHCPImport(ctx context.Context, list *hostlist.List, adopts bool) *dhcpImport {
	d := &dhcpImport{list: list, check: s.cfg.CheckDHCP, isAdmin: auth.Admin.Met(auth.CallerOf(ctx)), adopts: adopts}
	if adopts || slices.ContainsFunc(list.Rows, func(r hostlist.Row) bool { return r.Reservations != nil }) {
		d.networks = s.servedNetworks(ctx)
	}
	return d
}

func (d *dhcpImport) warn(text string) {
	if !slices.Contains(d.warnings, text) {
		d.warnings = append(d.warnings, text)
	}
}

// reservationsOf is what a row's NICs should get by DHCP. A list that is not from a DHCP server says that only of
// servers that are adopted.
func (d *dhcpImport) reservationsOf(row hostlist.Row) []hostlist.Reservation {
	if row.Reservations != nil || !d.adopts || row.DHCP != nil || len(row.MACs) == 0 {
		return row.Reservations
	}
	dns := slices.DeleteFunc(slices.Clone(row.DNS), func(server string) bool { return !parsed(server).Is4() })
	options := hostlist.ServerOptions{"hostname": row.Name, "router": row.Gateway, "dns": strings.Join(dns, ",")}
	maps.DeleteFunc(options, func(_, value string) bool { return value == "" })
	return []hostlist.Reservation{{MAC: row.MACs[0], IP: row.IP(), Options: options}}
}

// addTo gives a record its DHCP options, and removes what the caller cannot set. m may be nil.
func (d *dhcpImport) addTo(record *types.MachineRecord, row hostlist.Row, m *fleet.Machine) {
	old := cmp.Or(m, fleet.NoMachine)
	changes := map[string]string{}
	for _, key := range importedOptions {
		if d.mayChange(m, key) {
			d.addOverrides(changes, key, row, old)
		}
	}
	maps.Copy(changes, row.DHCP)
	for key, value := range changes {
		switch {
		case value == old.DHCP[key], value != "" && value == old.DHCPValue(key):
			delete(changes, key)
		case !d.isAdmin && adminsOptions(map[string]string{key: value}) != "":
			d.warn("per-host routers, DNS servers and boot options were skipped: only an admin can import them")
			delete(changes, key)
		}
	}
	record.DHCP = changes
}

// mayChange keeps a routine import of the same file from changing the responses to machines that have not opted in.
func (d *dhcpImport) mayChange(m *fleet.Machine, key string) bool {
	if m == nil || d.adopts {
		return true
	}
	own := m.DHCPFor(m.AddressCard())
	return own["hostname"] != "" || (own[key] != "" && key != "domain") // earlier releases had a domain already
}

// addOverrides sets one option for the whole machine, or for each NIC if they disagree.
func (d *dhcpImport) addOverrides(changes map[string]string, key string, row hostlist.Row, old *fleet.Machine) {
	all := d.reservationsOf(row)
	if row.Reservations == nil && key == "hostname" && old.DHCP[key] != "" {
		return // a DHCP server's file knew better
	}
	values := map[string]string{} // by MAC
	for _, res := range all {
		if value, isKnown := d.override(res, key); isKnown {
			values[res.MAC] = value
		}
	}
	if len(values) == 0 {
		return
	}
	distinct := slices.Compact(slices.Sorted(maps.Values(values)))
	coversAllNICs := len(values) == len(all) && (len(all) > len(row.OtherAddresses) || key == "hostname")
	isShared := coversAllNICs && len(distinct) == 1
	isCurrent := true
	for mac, value := range values {
		isCurrent = isCurrent && strings.ReplaceAll(old.DHCPFor(mac)[key], ",", "+") == value
	}
	if isCurrent {
		return
	}
	changes[key] = ""
	for mac := range values {
		for _, port := range old.BondOf(mac) {
			changes[key+"@"+port] = ""
		}
	}
	if isShared {
		changes[key] = distinct[0]
		return
	}
	for mac, value := range values {
		changes[key+"@"+mac] = value
	}
}

// override is the value that a NIC needs of its own, or "" if it can follow its network.
func (d *dhcpImport) override(res hostlist.Reservation, key string) (value string, isKnown bool) {
	if slices.Contains(res.LeftOut, key) {
		return "", false
	}
	value, isSet := res.Options[key]
	if !isSet && (!d.adopts || !d.list.Omits(res, key)) {
		return "", false
	}
	network, _ := d.networks.containing(parsed(res.IP))
	usual := network.Values[key]
	isConfigured := network.Mode == "dhcp" || usual != "" || key == "hostname"
	if !isConfigured { // the preview asks for the old subnet's value to be set on the network
		usual = res.SubnetOptions[key]
	}
	switch {
	case sameOption(value, usual):
		return "", true
	case value == "" && (key == "router" || key == "dns"):
		return "none", true
	case value != "" && !d.canServe(key, value):
		return "", false
	case !isConfigured && res.SubnetOptions == nil && d.isAdmin:
		d.warn("hosts in networks without DHCP settings keep their own router and DNS servers; " +
			"to use the network's values instead, configure the network and import the list again")
	}
	return strings.ReplaceAll(value, ",", "+"), true
}

// canServe keeps a value that LPMOS cannot send, such as a DNS server's name, from refusing its host.
func (d *dhcpImport) canServe(key, value string) bool {
	const longest = 253
	isName := func(item string) bool { return !parsed(item).Is4() }
	switch {
	case len(value) > longest, strings.ContainsAny(value, "({ "):
		return false
	case (key == "router" || key == "dns") && slices.ContainsFunc(strings.Split(value, ","), isName):
		return false
	}
	return d.check == nil || d.check(map[string]string{key: value}) == nil
}

var optionSeparators = strings.NewReplacer(" via ", ",", ", ", ",", "+", ",")

func sameOption(a, b string) bool { return optionSeparators.Replace(a) == optionSeparators.Replace(b) }
