package planner

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// servedOptions are DHCP options, with the keys and the syntax of the configuration file.
type servedOptions map[string]string

func (o servedOptions) list(key string) (values []string) {
	for value := range strings.FieldsFuncSeq(o[key], func(r rune) bool { return r == ',' || r == '+' }) {
		values = append(values, strings.TrimSpace(value))
	}
	return values
}

func (o servedOptions) words(key string) []string {
	return strings.Fields(strings.Join(o.list(key), " "))
}

// routes leaves out what is not a route, such as the word none.
func (o servedOptions) routes() (routes []settings.FormRoute) {
	for _, text := range o.list("routes") {
		to, via, _ := strings.Cut(text, " via ")
		r := settings.FormRoute{To: strings.TrimSpace(to), Via: strings.TrimSpace(via)}
		if r.Destination().IsValid() && addrOf(r.Via).Is4() {
			routes = append(routes, r)
		}
	}
	return routes
}

// WithDHCPOptions gives a static form what DHCP would have given the OS, except for what the form sets or turns off.
// options has the keys of the configuration file. A machine that keeps its network keeps these values too.
func WithDHCPOptions(f *settings.NetworkForm, m *planning.Machine, options map[string]string) *settings.NetworkForm {
	if carriedFor(m, settings.Settings{Network: f}) != nil {
		return f
	}
	full := *f
	inheritGateway(&full, m, options)
	inheritDNS(&full, options)
	inheritMTU(&full, options)
	inheritRoutes(&full, m, options)
	return &full
}

func inheritGateway(f *settings.NetworkForm, m *planning.Machine, served servedOptions) {
	if f.Gateway != "" || hasOtherDefaultRoute(f) {
		return
	}
	var routers []string
	for _, r := range served.routes() { // DHCP clients prefer these to the router option
		if r.Destination().Bits() == 0 && !f.NoRoutes {
			routers = append(routers, r.Via)
		}
	}
	f.Gateway = reachableRouter(f, m, append(routers, served.words("router")...))
}

// hasOtherDefaultRoute reports whether a route or a further network already provides the IPv4 default route.
func hasOtherDefaultRoute(f *settings.NetworkForm) bool {
	isDefault := func(r settings.FormRoute) bool { return r.Destination().String() == settings.DefaultRoute }
	return slices.ContainsFunc(f.Networks(), func(n settings.FormNetwork) bool {
		return n.DHCP || slices.ContainsFunc(n.AllRoutes(), isDefault)
	})
}

// reachableRouter returns the first router that the machine's static address can use, or "".
func reachableRouter(f *settings.NetworkForm, m *planning.Machine, routers []string) string {
	n := f.Networks()[0]
	address, err := addressOf(n, m)
	if err != nil { // the planner refuses it
		return ""
	}
	for _, router := range appendMissing(nil, routers...) {
		one := settings.FormNetwork{Gateway: router, NetworkOptions: settings.NetworkOptions{OnLink: n.OnLink}}
		if _, err := routesFrom(one, m, []netip.Prefix{address}); err == nil {
			return router
		}
	}
	return ""
}

func inheritDNS(f *settings.NetworkForm, served servedOptions) {
	if len(f.DNS) == 0 {
		f.DNS = appendMissing(nil, served.words("dns")...)
	}
	if len(f.Search) > 0 {
		return
	}
	domains := served.words("search")
	if len(domains) == 0 {
		domains = served.words("domain")
	}
	f.Search = nil
	for _, domain := range domains {
		f.Search = append(f.Search, strings.TrimSuffix(domain, "."))
	}
}

// inheritMTU changes the MTU of the first network only. The served value says nothing about other VLANs on its NICs.
func inheritMTU(f *settings.NetworkForm, served servedOptions) {
	mtu, _ := strconv.Atoi(strings.TrimSpace(served["mtu"])) // 0 if none is served
	hasOwnMTU := f.MTU != 0 || (f.VLAN == 0 && f.LinkMTU != 0)
	if mtu == 0 || hasOwnMTU || f.NoMTU {
		return
	}
	f.MTU = mtu
	if f.LinkMTU != 0 {
		return
	}
	f.LinkMTU = mtu
	if f.VLAN != 0 {
		f.LinkMTU = max(mtu, ethernetMTU)
	}
}

// inheritRoutes adds the served routes to the form's own, as a DHCP client would. It skips a destination to which the
// form has another way.
func inheritRoutes(f *settings.NetworkForm, m *planning.Machine, served servedOptions) {
	if f.NoRoutes {
		return
	}
	var reached []netip.Prefix
	for place, n := range f.Networks() {
		for _, r := range n.Routes {
			reached = append(reached, r.Destination())
		}
		addresses, _ := addressesOn(n, place, m) // the planner reports a missing one
		for _, address := range addresses {
			reached = append(reached, address.Masked())
		}
	}
	f.Routes = slices.Clone(f.Routes)
	for _, r := range served.routes() {
		isOwnRouter := addrOf(r.Via) == addrOf(m.Address)
		if r.Destination().Bits() == 0 || isOwnRouter || slices.Contains(reached, r.Destination()) {
			continue
		}
		r.OnLink = true // DHCP promises that, even for a router outside the prefix
		f.Routes = append(f.Routes, r)
		reached = append(reached, r.Destination())
	}
}

// UnstatedIn describes the MTU and the routes that a network configuration has on the machine's static address,
// although the form does not state them.
func UnstatedIn(config string, f *settings.NetworkForm, m *planning.Machine) (parts []string) {
	if f == nil || !f.Static || carriedFor(m, settings.Settings{Network: f}) != nil {
		return nil
	}
	isOwn := func(address string) bool { return addrOf(address) == addrOf(m.Address) }
	for _, d := range readDevices(config) {
		if !slices.ContainsFunc(d.Addresses, isOwn) {
			continue
		}
		if f.MTU == 0 && d.MTU != 0 {
			text := fmt.Sprint("MTU ", d.MTU)
			if len(f.More) > 0 {
				text += " on the first network"
			}
			parts = append(parts, text)
		}
		for _, r := range d.Routes {
			isStated := slices.ContainsFunc(f.Routes, func(own settings.FormRoute) bool { return own.Destination().String() == r.To })
			if !isStated && !r.IsDefault() && !leadsToGateway(r, d.Routes) {
				parts = append(parts, "route "+r.String())
			}
		}
	}
	return parts
}

// ServedNTP returns the NTP servers in DHCP options.
func ServedNTP(options map[string]string) []string {
	return appendMissing(nil, servedOptions(options).words("ntp")...)
}
