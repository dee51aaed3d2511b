package settings

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// NetworkForm describes a network setup independently of any one machine's NICs or address. Its top-level fields
// describe the first network, whose address comes from the machine's record.
type NetworkForm struct {
	Cards  []string `json:"cards,omitempty"`  // "boot", a place counted from "1", or a MAC
	Bond   string   `json:"bond,omitempty"`   // the bond mode, if there are several NICs
	VLAN   int      `json:"vlan,omitempty"`   // 0 for none
	Static bool     `json:"static,omitempty"` // use the address in the machine's record, not DHCP
	// Prefix, Gateway and DNS serve machines whose record has none. From level 10, Gateway and DNS may be None.
	Prefix  int      `json:"prefix,omitempty"`
	Gateway string   `json:"gateway,omitempty" doc:"Default gateway of a static IP address, or none. Defaults to the gateway of the served network that contains the address"`
	DNS     []string `json:"dns,omitempty" doc:"DNS servers, or the single value none. With a static IP address, defaults to the DNS servers of the served network that contains the address"`
	// This needs level 10.
	Search []string `json:"search,omitempty" doc:"DNS search domains, or the single value none. With a static IP address, defaults to the search list or domain of the served network that contains the address"`

	// These need level 4 of the log.
	NetworkOptions
	More []FormNetwork `json:"more,omitempty" doc:"Additional networks to configure on the installed OS"`

	// This needs level 6. Without it, a form amends the static address that a machine brings along.
	DHCP bool `json:"dhcp,omitempty" doc:"Use DHCP even if the machine booted without PXE and has a static IP address. Ignored if static is set"`

	// These need level 11.
	NoMTU    bool `json:"no_mtu,omitempty" doc:"Do not give a static IP address the MTU of the served network that contains it"`
	NoRoutes bool `json:"no_routes,omitempty" doc:"Do not give a static IP address the routes of the served network that contains it"`
}

// None turns off a gateway, DNS servers or search domains that a static address would get from its network.
const None = "none"

// IsNone reports whether a list is turned off.
func IsNone(values []string) bool { return len(values) == 1 && values[0] == None }

// WithoutNone returns the values of a list that may be turned off.
func WithoutNone(values []string) []string {
	if IsNone(values) {
		return nil
	}
	return values
}

// FormNetwork is one network of a form. With neither DHCP nor a label, it has no address.
type FormNetwork struct {
	Cards   []string `json:"cards,omitempty" doc:"NICs to use for this network. Defaults to the NICs of the preceding network in these settings"`
	Bond    string   `json:"bond,omitempty"`
	VLAN    int      `json:"vlan,omitempty"`
	DHCP    bool     `json:"dhcp,omitempty"`
	Label   string   `json:"label,omitempty" doc:"Key of the machine label that contains each machine's IP address on this network"`
	Prefix  int      `json:"prefix,omitempty" doc:"Prefix length to use if the IP address in the machine label does not include one"`
	Gateway string   `json:"gateway,omitempty"`
	NetworkOptions
}

// NetworkOptions are the same for the first network and for further ones.
type NetworkOptions struct {
	MTU      int         `json:"mtu,omitempty"`
	LinkMTU  int         `json:"link_mtu,omitempty" doc:"MTU of the VLAN's parent NIC or bond, if it must be larger than the mtu field"`
	LACPRate string      `json:"lacp_rate,omitempty"`
	Hash     string      `json:"hash,omitempty" doc:"The bond's transmit hash policy"`
	OnLink   bool        `json:"on_link,omitempty" doc:"Allow a gateway outside the subnet. Not required for a /32 address"`
	Metric   int         `json:"metric,omitempty" doc:"Metric of the default route, or of DHCP routes"`
	Routes   []FormRoute `json:"routes,omitempty"`

	// This needs level 5.
	IPv6 *FormIPv6 `json:"ipv6,omitempty" doc:"Assigns each machine a static IPv6 address"`
}

// FormRoute is a route. One for IPv6 needs FormIPv6.
type FormRoute struct {
	To     string `json:"to" doc:"Route destination: a subnet, an IP address, or default"`
	Via    string `json:"via"`
	Metric int    `json:"metric,omitempty"`
	OnLink bool   `json:"on_link,omitempty"`
}

// HasOptions reports whether the form has further networks or NetworkOptions.
func (f *NetworkForm) HasOptions() bool {
	options := f.NetworkOptions
	options.Routes = nil
	return len(f.More) > 0 || len(f.Routes) > 0 || !reflect.ValueOf(options).IsZero()
}

// Networks lists the first network and the further ones.
func (f *NetworkForm) Networks() []FormNetwork {
	first := FormNetwork{Cards: f.Cards, Bond: f.Bond, VLAN: f.VLAN, DHCP: !f.Static && !f.OnlyIPv6(), Prefix: f.Prefix, Gateway: f.Gateway, NetworkOptions: f.NetworkOptions}
	if f.Static && f.Gateway == None {
		first.Gateway = ""
	}
	return append([]FormNetwork{first}, f.More...)
}

// networkFault refuses a field of the network at that place in Networks.
func networkFault(place int, field, format string, args ...any) error {
	if place == 0 {
		return refusal.Field("network."+field, format, args...)
	}
	return refusal.Field(fmt.Sprintf("network.more[%d].%s", place-1, field), "network %d: %s", place+1, fmt.Sprintf(format, args...))
}

// Check refuses a form that no machine could use.
func (f *NetworkForm) Check() error {
	if len(f.Cards) > maxFormList || len(f.DNS) > maxFormList {
		return refusal.Field("network", "a network can have at most %d NICs and %[1]d DNS servers", maxFormList)
	}
	if len(f.More) >= maxFormNetworks {
		return refusal.Field("network.more", "too many networks (%d); the limit is %d", len(f.More)+1, maxFormNetworks)
	}
	if f.OnlyIPv6() && (f.Static || f.Gateway != "" || f.Prefix != 0) {
		return refusal.Field("network.ipv6.only", "an IPv6-only network cannot have a static IPv4 address, gateway or prefix length")
	}
	networks := f.Networks()
	for place, n := range networks {
		if err := cmp.Or(n.checkBond(place), n.checkAddressing(place), n.checkCards(place), n.checkOptions(place), n.checkIPv6(place), n.checkRoutes(place)); err != nil {
			return err
		}
	}
	if len(f.Search) > maxFormList {
		return refusal.Field("network.search", "too many search domains (%d); the limit is %d", len(f.Search), maxFormList)
	}
	for _, domain := range WithoutNone(f.Search) {
		if domain == None || !plain.ValidFQDN(domain) {
			return refusal.Field("network.search", "invalid search domain %.50q: use domain names such as example.org, or only none", domain)
		}
	}
	for _, server := range WithoutNone(f.DNS) {
		if addr, err := netip.ParseAddr(server); err != nil || addr.Zone() != "" {
			return refusal.Field("network.dns", "DNS server %.50q is not an IP address", server)
		}
	}
	if !f.HasOptions() {
		return nil
	}
	// Different rules may still select the same NIC. That is detected when a machine's plan is made.
	cards := make([][]string, len(networks))
	for place, n := range networks {
		var err error
		if cards[place], err = distinctCards(place, n.Cards); err != nil {
			return err
		}
	}
	if len(f.Cards) == 0 {
		cards[0] = []string{"of the first network"}
	}
	_, err := FindTrunks(networks, cards)
	return cmp.Or(err, CheckDistinctRoutes(networks))
}

func (n FormNetwork) checkBond(place int) error {
	// An additional network may list the NICs of an earlier bond without repeating the bond mode.
	needsMode := n.Bond != "" || (len(n.Cards) > 1 && place == 0)
	switch {
	case needsMode && !slices.Contains(bondModes, n.Bond):
		return errBondMode(place)
	case n.Bond != "" && len(n.Cards) == 0:
		return networkFault(place, "cards", "specify the NICs to bond, such as 1 and 2")
	case n.VLAN < 0 || n.VLAN > 4094:
		return networkFault(place, "vlan", "invalid VLAN %d: use a number from 1 to 4094", n.VLAN)
	}
	return nil
}

func errBondMode(place int) error {
	return networkFault(place, "bond", "bonding multiple NICs requires one of these modes: %s", strings.Join(bondModes, ", "))
}

// IsStatic reports whether the machine's record or a label gives the network its IPv4 address.
func (n FormNetwork) IsStatic(place int) bool {
	return n.Label != "" || (place == 0 && !n.DHCP && !n.OnlyIPv6())
}

func (n FormNetwork) checkAddressing(place int) error {
	gateway, _ := netip.ParseAddr(n.Gateway)
	needsStatic := n.Gateway != "" || n.Prefix != 0
	switch {
	case n.Prefix < 0 || n.Prefix > 32:
		return networkFault(place, "prefix", "invalid prefix length %d: use a number from 1 to 32", n.Prefix)
	case place == 0 && n.Gateway == None:
		return networkFault(place, "gateway", "DHCP provides the gateway; to turn it off, use static IP addresses")
	case n.Gateway != "" && !gateway.Is4():
		return networkFault(place, "gateway", "gateway %.50q is not an IPv4 address", n.Gateway)
	case place == 0 && n.DHCP && needsStatic:
		return networkFault(place, "static", "DHCP provides the gateway and prefix length; omit them, or use static IP addresses")
	case place == 0:
		return nil
	case n.Gateway != "" && !IsRouter(gateway):
		return networkFault(place, "gateway", "%s is not a valid gateway address", n.Gateway)
	case n.DHCP && n.Label != "":
		return networkFault(place, "label", "use either DHCP or a label for the IP address, not both")
	case needsStatic && n.Label == "":
		return networkFault(place, "label", "a gateway or prefix length requires a static IP address; specify the label that contains the address")
	case n.Label != "" && !isLabelName(n.Label):
		return networkFault(place, "label", "invalid label name %.70q: specify the name of a label, not an address or a variable", n.Label)
	}
	return nil
}

// IsRouter reports whether a router can have the address.
func IsRouter(addr netip.Addr) bool {
	return addr.Is4() && (addr.IsGlobalUnicast() || addr.IsLinkLocalUnicast())
}

func isLabelName(name string) bool {
	host, _, _ := strings.Cut(name, "/")
	if _, err := netip.ParseAddr(host); err == nil {
		return false
	}
	return CheckLabelName(name) == nil
}

func (n FormNetwork) checkCards(place int) error {
	if len(n.Cards) > maxFormList {
		return networkFault(place, "cards", "a network can have at most %d NICs", maxFormList)
	}
	for _, card := range n.Cards {
		_, err := wire.ParseFullMAC(card)
		if card != "boot" && CardPlace(card) == 0 && (err != nil || len(card) > maxSetting) {
			return networkFault(place, "cards", "invalid NIC %.50q: use boot, a position such as 1, or a MAC address; interface names vary by OS", card)
		}
	}
	return nil
}

// CardPlace returns the 1-based position that a NIC rule names, or 0 if the rule is not a position. The length is
// limited because a MAC may also be all digits.
func CardPlace(card string) int {
	if n, err := strconv.Atoi(card); err == nil && n > 0 && len(card) <= 3 {
		return n
	}
	return 0
}

// plainCard normalizes a rule that selects a NIC, so that different spellings compare equal.
func plainCard(rule string) string {
	if place := CardPlace(rule); place > 0 {
		return strconv.Itoa(place)
	}
	if mac, err := wire.ParseFullMAC(rule); err == nil {
		return mac
	}
	return rule
}

func (n FormNetwork) checkOptions(place int) error {
	isMTU := func(mtu int) bool { return mtu == 0 || (mtu >= minMTU && mtu <= maxMTU) }
	hasDefaultRoute := place == 0 || n.DHCP || n.Gateway != "" || n.IPv6 != nil
	switch {
	case !isMTU(n.MTU):
		return networkFault(place, "mtu", "invalid MTU %d: use a number from %d to %d", n.MTU, minMTU, maxMTU)
	case !isMTU(n.LinkMTU):
		return networkFault(place, "link_mtu", "invalid link MTU %d: use a number from %d to %d", n.LinkMTU, minMTU, maxMTU)
	case n.LACPRate != "" && !slices.Contains(lacpRates, n.LACPRate):
		return networkFault(place, "lacp_rate", "invalid LACP rate %.50q: use %s", n.LACPRate, strings.Join(lacpRates, " or "))
	case n.Hash != "" && !slices.Contains(hashPolicies, n.Hash):
		return networkFault(place, "hash", "invalid transmit hash policy %.50q: use one of %s", n.Hash, strings.Join(hashPolicies, ", "))
	case n.Metric < 0 || n.Metric > maxMetric:
		return networkFault(place, "metric", "invalid metric %d: use a number from 0 to %d", n.Metric, maxMetric)
	case n.Metric != 0 && !hasDefaultRoute:
		return networkFault(place, "metric", "a metric requires a gateway or DHCP; for other routes, set the metric on the route")
	case n.OnLink && n.IPv6 == nil && (n.DHCP || !hasDefaultRoute):
		return networkFault(place, "on_link", "on-link requires a static IP address and a gateway")
	}
	return nil
}

func (n FormNetwork) checkRoutes(place int) error {
	if len(n.Routes) > maxFormRoutes {
		return networkFault(place, "routes", "too many routes (%d); the limit is %d", len(n.Routes), maxFormRoutes)
	}
	for _, r := range n.Routes {
		to := r.Destination()
		via, _ := netip.ParseAddr(r.Via)
		isIPv6 := n.IPv6 != nil && to.Addr().Is6()
		switch {
		case !isIPv6 && to.Addr().Is6():
			return networkFault(place, "routes", "route to %.50q: specify an IPv4 subnet such as 10.2.0.0/16, or add an IPv6 address to the network", r.To)
		case !to.IsValid():
			return networkFault(place, "routes", "route to %.50q: specify an IPv4 subnet such as 10.2.0.0/16, or default", r.To)
		case to != to.Masked():
			return networkFault(place, "routes", "route to %s: use the network address %s", to, to.Masked())
		case isIPv6 && !IsRouter6(via):
			return networkFault(place, "routes", "route to %s: invalid IPv6 gateway %.50q; use the form %[1]s via fe80::1", r.To, r.Via)
		case !isIPv6 && !IsRouter(via):
			return networkFault(place, "routes", "route to %s: invalid IPv4 gateway %.50q; use the form %[1]s via 10.0.0.1", r.To, r.Via)
		case r.Metric < 0 || r.Metric > maxMetric:
			return networkFault(place, "routes", "route to %s: use a metric from 0 to %d", r.To, maxMetric)
		case isIPv6:
		case !n.DHCP && !n.IsStatic(place):
			return networkFault(place, "routes", "the route to %s requires an IP address on the network; use DHCP, or specify the label that contains the address", r.To)
		case r.OnLink && n.DHCP:
			return networkFault(place, "routes", "route to %s: on-link requires a static IP address", r.To)
		}
	}
	return nil
}

// DefaultRoute is how the default route is written, since older versions of cloud-init refuse "default".
const DefaultRoute = "0.0.0.0/0"

// Destination is not valid if To cannot be read.
func (r FormRoute) Destination() netip.Prefix {
	text := r.To
	switch {
	case text == "default" && strings.Contains(r.Via, ":"):
		text = DefaultRoute6
	case text == "default":
		text = DefaultRoute
	case !strings.Contains(text, "/") && strings.Contains(text, ":"):
		text += "/128"
	case !strings.Contains(text, "/"):
		text += "/32"
	}
	to, _ := netip.ParsePrefix(text)
	return to
}

// AllRoutes are those through its gateways, and the others.
func (n FormNetwork) AllRoutes() (routes []FormRoute) {
	if n.Gateway != "" {
		routes = append(routes, FormRoute{To: DefaultRoute, Via: n.Gateway, Metric: n.Metric, OnLink: n.OnLink})
	}
	if n.IPv6 != nil && n.IPv6.Gateway != "" {
		routes = append(routes, FormRoute{To: DefaultRoute6, Via: n.IPv6.Gateway, Metric: n.Metric, OnLink: n.OnLink})
	}
	return append(routes, n.Routes...)
}

// DHCPMetric is the metric of the routes that the network gets by DHCP; 0 leaves it to the system. Those
// of further networks come after the first network's, whatever the system chooses for that.
func (n FormNetwork) DHCPMetric(place int) int {
	switch {
	case !n.DHCP:
		return 0
	case n.Metric != 0 || place == 0:
		return n.Metric
	}
	return furtherDHCPMetric + place
}

// CheckDistinctRoutes refuses two routes between which the system could not choose.
func CheckDistinctRoutes(networks []FormNetwork) error {
	type key struct {
		to     string
		metric int
	}
	seen := map[key]string{}
	for place, n := range networks {
		routes := n.AllRoutes()
		if n.DHCPMetric(place) != 0 {
			routes = append(slices.Clip(routes), FormRoute{To: DefaultRoute, Via: "DHCP", Metric: n.DHCPMetric(place)})
		}
		for _, r := range routes {
			k := key{r.Destination().String(), r.Metric}
			switch {
			case seen[k] == "":
				seen[k] = r.Via
			case k.to == DefaultRoute || k.to == DefaultRoute6:
				return networkFault(place, "metric", "two default routes have metric %d, via %s and via %s; give one a higher metric, or route only some networks through it", r.Metric, seen[k], r.Via)
			default:
				return networkFault(place, "routes", "two routes to %s have metric %d, via %s and via %s; give one a higher metric", k.to, r.Metric, seen[k], r.Via)
			}
		}
	}
	return nil
}
