package hostlist

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Reservation is what another DHCP server sends to one NIC or bond of a host.
type Reservation struct {
	MAC     string
	IP      string // empty if the host leases a dynamic address
	Options ServerOptions
	// SubnetOptions go to the hosts of its subnet that have no options of their own.
	SubnetOptions ServerOptions
	// HasSubnet is false if the file does not declare the host's subnet, as in a lease journal.
	HasSubnet bool
	// LeftOut are the options whose columns the mapping does not read.
	LeftOut []string
}

// Omits reports whether the old server certainly does not send an option that is missing from a reservation.
func (l *List) Omits(r Reservation, key string) bool { return r.HasSubnet && l.gaps.isCertain(key) }

var optionOfColumn = map[string]string{"routers": "router", "domain-name-servers": "dns"}

// addReservation makes a row of a host in a DHCP server's file.
func (r *reader) addReservation(line int, cells []cell, res Reservation) *Row {
	r.spend(len(res.Options) * cellOverhead / 2)
	for _, c := range cells {
		if option := optionOfColumn[c.name]; option != "" && r.meaning(c.name).field == "" {
			res.LeftOut = append(res.LeftOut, option)
		}
	}
	row := r.add(line, cells)
	for _, key := range []string{"hostname", "domain"} { // the imported options that are text
		if row.Problem == "" && r.isUndecoded(res.Options[key]) {
			row.Column, _ = DescribeOption(key)
			row.Problem = errValueEncoding.Error()
		}
	}
	if len(row.MACs) > 0 {
		res.MAC, res.IP = row.MACs[0], row.IP()
		row.Reservations = []Reservation{res}
	}
	return row
}

// recordCells are the netmask, gateway and DNS servers for the machine's record, which static installs use.
func (res Reservation) recordCells(ip netip.Addr) []cell {
	if !ip.Is4() {
		return nil
	}
	// dhcpd also takes host names here, which only it can resolve.
	addresses := func(key string) []string {
		return slices.DeleteFunc(splitList(res.Options[key]), func(s string) bool { return !ipv4.MatchString(s) })
	}
	return []cell{
		{"subnet-mask", cmp.Or(addresses("netmask")...)},
		{"routers", cmp.Or(addresses("router")...)},
		{"domain-name-servers", strings.Join(addresses("dns"), " ")},
	}
}

// scope is a block of ISC dhcpd's or Kea's configuration, whose options its hosts inherit.
type scope struct {
	parent     *scope
	options    ServerOptions
	parameters map[string]string // the server's own settings
	subnet     netip.Prefix

	isConditional bool
	effective     ServerOptions // with those of its parents, once a host has needed them
}

func newScope(parent *scope) *scope {
	return &scope{parent: parent, options: ServerOptions{}, parameters: map[string]string{}}
}

// scopes are in order of precedence.
type scopes []*scope

// chain is a scope followed by those around it. It is empty for nil.
func (s *scope) chain() (all scopes) {
	for ; s != nil; s = s.parent {
		all = append(all, s)
	}
	return all
}

func (all scopes) parameter(name string) string {
	for _, s := range all {
		if value, isSet := s.parameters[name]; isSet {
			return value
		}
	}
	return ""
}

func (r *reader) optionsOf(all scopes) ServerOptions {
	options := ServerOptions{}
	for _, s := range slices.Backward(all) {
		if r.step(len(s.options)) {
			maps.Copy(options, s.options)
		}
	}
	return options
}

// reservationIn evaluates a host's scopes. network is its subnet, or the global scope if it has none.
func (r *reader) reservationIn(network *scope, all scopes) Reservation {
	if network.effective == nil {
		network.effective = r.optionsOf(network.chain())
	}
	res := Reservation{Options: r.optionsOf(all), SubnetOptions: network.effective, HasSubnet: network.subnet.IsValid()}
	if res.HasSubnet && network.subnet.Bits() > 0 {
		res.Options.setDefault("netmask", Netmask(network.subnet))
	}
	return res
}

// Netmask is an IPv4 prefix's length in the form 255.255.255.0.
func Netmask(p netip.Prefix) string { return net.IP(net.CIDRMask(p.Bits(), 32)).String() }

// prefixOf is the network of an address and a netmask. It is invalid if either is.
func prefixOf(address, mask string) netip.Prefix {
	network := Host{Address: address}
	_ = network.joinMask(mask) // without a mask it is no prefix
	prefix, _ := netip.ParsePrefix(network.Address)
	return prefix.Masked()
}

// longestMatch finds a host's subnet by its address, because a host need not be declared inside its subnet.
func longestMatch[T any](subnets map[netip.Prefix]T, ip netip.Addr) (none T) {
	for bits := 32; bits > 0 && ip.Is4(); bits-- {
		if subnet, found := subnets[netip.PrefixFrom(ip, bits).Masked()]; found {
			return subnet
		}
	}
	return none
}

// maxSteps bounds the time for a file in which many rules apply to many hosts.
const maxSteps = 20_000_000

// step counts work toward maxSteps and reports whether to continue.
func (r *reader) step(n int) bool {
	r.steps += n + 1
	if r.steps > maxSteps && r.overLimit == nil {
		r.overLimit = errors.New("the file has too many options for its number of hosts; split it by subnet")
	}
	return r.overLimit == nil
}

// gaps are the parts of a DHCP server's file that an import cannot evaluate.
type gaps struct {
	includes   []int // lines
	conditions []int
	options    map[string]bool // that depend on the conditions
}

func (g *gaps) addInclude(line int) { g.includes = append(g.includes, line) }

func (g *gaps) addCondition(line int, key string) {
	if g.options == nil {
		g.options = map[string]bool{}
	}
	g.conditions = append(g.conditions, line)
	g.options[key] = true
}

func (g *gaps) isCertain(key string) bool { return len(g.includes) == 0 && !g.options[key] }

func (g *gaps) warnings() (all []string) {
	if len(g.includes) > 0 {
		all = append(all, fmt.Sprintf("the file included on %s was not read; "+
			"if it defines hosts or options, replace the include with its contents and import again", lineList(g.includes)))
	}
	if len(g.conditions) > 0 {
		var names []string
		for key := range g.options {
			name, _ := DescribeOption(key)
			names = append(names, name)
		}
		slices.Sort(names)
		all = append(all, fmt.Sprintf("classes, conditionals and expressions were not evaluated (%s); "+
			"check whether any host needs their values for %s", lineList(g.conditions), quoteAll(names)))
	}
	return all
}

func lineList(lines []int) string {
	const most = 10
	lines = slices.Compact(slices.Sorted(slices.Values(lines)))
	var numbers []string
	for _, line := range lines[:min(len(lines), most)] {
		numbers = append(numbers, strconv.Itoa(line))
	}
	switch {
	case len(lines) == 1:
		return "line " + numbers[0]
	case len(lines) > most:
		return fmt.Sprintf("lines %s and %d more", strings.Join(numbers, ", "), len(lines)-most)
	}
	return "lines " + strings.Join(numbers, ", ")
}
