package hostlist

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// scope is a block of ISC dhcpd's or Kea's configuration, whose options its hosts inherit.
type scope struct {
	parent  *scope
	options map[string]string
}

func newScope(parent *scope) *scope { return &scope{parent, map[string]string{}} }

// subnets are found by address, because a host need not be declared inside its subnet.
type subnets map[netip.Prefix]*scope

// inherited returns the netmask, gateway and name servers that the server would give to a host.
func (all subnets) inherited(host *scope, address string) []cell {
	var subnet *scope
	var mask string
	ip, _ := netip.ParseAddr(address)
	if !ip.Is4() {
		return nil
	}
	for bits := 32; bits > 0 && subnet == nil; bits-- {
		if subnet = all[netip.PrefixFrom(ip, bits).Masked()]; subnet != nil {
			mask = strconv.Itoa(bits)
		}
	}
	var outer, order []*scope
	for s := subnet; s != nil; s = s.parent {
		outer = append(outer, s)
	}
	for s := host; s != nil && !slices.Contains(outer, s); s = s.parent {
		order = append(order, s)
	}
	order = append(order, outer...)
	option := func(name string) (value string) {
		for _, s := range order {
			value = cmp.Or(value, s.options[name])
		}
		// dhcpd also takes host names here, which only it can resolve.
		addresses := splitList(value[:min(len(value), 1000)])
		return strings.Join(slices.DeleteFunc(addresses, func(s string) bool { return !ipv4.MatchString(s) }), " ")
	}
	router, _, _ := strings.Cut(option("routers"), " ")
	return []cell{{"subnet-mask", cmp.Or(option("subnet-mask"), mask)}, {"routers", router}, {"domain-name-servers", option("domain-name-servers")}}
}

func (r *reader) warnInclude(line int) {
	r.warn("line %d includes another file; if it has hosts, import it too", line)
}
