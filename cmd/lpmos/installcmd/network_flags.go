package installcmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// networkFlags are the network form on the command line.
type networkFlags struct {
	form         fleet.NetworkForm
	routes, more []string
	hasIPv6      bool
	ipv6         fleet.FormIPv6
}

func (n *networkFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&n.form.Cards, "nic", nil, "`NICs` to configure, each as a position (starting at 1), a MAC address, or boot for the boot NIC")
	cli.AnnotateFlag(cmd, "nic", cli.FormerNameAnnotation, "card")
	f.StringVar(&n.form.Bond, "bond", "", "bond the NICs in this `mode`, such as 802.3ad or active-backup")
	f.StringVar(&n.form.LACPRate, "lacp-rate", "", "LACP `rate` of an 802.3ad bond: slow or fast")
	f.StringVar(&n.form.Hash, "hash", "", "transmit hash `policy` of the bond, such as layer3+4")
	f.IntVar(&n.form.VLAN, "vlan", 0, "VLAN `ID`; 0 for none")
	f.Var(mtuFlag{&n.form}, "mtu", "MTU in `bytes` for the NICs, bond and VLANs, or none (default with --static: the served network's MTU)")
	f.IntVar(&n.form.LinkMTU, "link-mtu", 0, "MTU in `bytes` for the NICs and bond only; VLANs without their own MTU stay at 1500")
	f.BoolVar(&n.form.Static, "static", false, "use the address in each machine's record as a static IP (with --ssh, its current address); --static=false uses DHCP")
	f.IntVar(&n.form.Prefix, "prefix", 0, "with --static, the default prefix `length` for IP addresses")
	f.StringVar(&n.form.Gateway, "gateway", "", "with --static, the default gateway `address`, or none (default: the served network's gateway)")
	f.BoolVar(&n.form.OnLink, "on-link", false, "allow a gateway outside the subnet; not required for a /32")
	f.IntVar(&n.form.Metric, "metric", 0, "`metric` of the default route")
	f.BoolVar(&n.hasIPv6, "ipv6", false, "also configure the IPv6 address from each machine's record; implied by the other IPv6 flags")
	f.BoolVar(&n.ipv6.Only, "ipv6-only", false, "do not configure an IPv4 address")
	f.StringVar(&n.ipv6.Label, "ipv6-label", "", "`key` of the label that contains the IPv6 address")
	f.IntVar(&n.ipv6.Prefix, "ipv6-prefix", 0, "prefix `length` for IPv6 addresses without one (default 64)")
	f.StringVar(&n.ipv6.Gateway, "ipv6-gateway", "", "IPv6 default gateway `address`")
	f.StringSliceVar(&n.form.DNS, "dns", nil, "DNS server `addresses`, or none (default with --static: the served network's DNS servers)")
	f.StringSliceVar(&n.form.Search, "search", nil, "DNS search `domains`, or none (default with --static: the served network's search list or domain)")
	f.StringArrayVar(&n.routes, "route", nil, "static `route`, such as '10.2.0.0/16 via 10.0.0.254 metric 50'; may be repeated. "+
		"With --static, the served network's routes are added unless one route is none")
	f.StringArrayVar(&n.more, "network", nil, "additional `network`, such as 'nic=3,4 bond=802.3ad vlan=20 label=storage-ip prefix=24'; may be repeated.\n"+
		"Use label= for the label that contains each machine's IP address on this network, or dhcp for DHCP. "+
		"Without nic=, the previous network's NICs are used.\n"+
		"Options: "+networkWords)
}

const networkWords = "nic, bond, lacp-rate, hash, vlan, mtu, link-mtu, label, dhcp, prefix, gateway, on-link, metric, route=TO,via=ROUTER, " +
	"ipv6, ipv6-label, ipv6-prefix, ipv6-gateway"

var networkFormFlags = []string{"nic", "bond", "lacp-rate", "hash", "vlan", "mtu", "link-mtu", "static", "prefix", "gateway", "on-link", "metric",
	"dns", "search", "route", "network", "ipv6", "ipv6-only", "ipv6-label", "ipv6-prefix", "ipv6-gateway"}

func networkFormGiven(cmd *cobra.Command) bool {
	return slices.ContainsFunc(networkFormFlags, cmd.Flags().Changed)
}

// apply changes the fields whose flags were given.
func (n *networkFlags) apply(cmd *cobra.Command, to *fleet.NetworkForm) error {
	routeTexts, noRoutes := withoutNone(n.routes)
	routes, err := parseEach("route", routeTexts, parseRoute)
	if err != nil {
		return err
	}
	more, err := parseEach("network", n.more, parseNetwork)
	if err != nil {
		return err
	}
	setIfGiven(cmd, "nic", &to.Cards, n.form.Cards)
	setIfGiven(cmd, "bond", &to.Bond, n.form.Bond)
	setIfGiven(cmd, "lacp-rate", &to.LACPRate, n.form.LACPRate)
	setIfGiven(cmd, "hash", &to.Hash, n.form.Hash)
	setIfGiven(cmd, "vlan", &to.VLAN, n.form.VLAN)
	setIfGiven(cmd, "mtu", &to.MTU, n.form.MTU)
	setIfGiven(cmd, "mtu", &to.NoMTU, n.form.NoMTU)
	keepsNone := to.NoRoutes && len(routes) > 0 // an added route does not bring back the served ones
	setIfGiven(cmd, "route", &to.NoRoutes, noRoutes || keepsNone)
	setIfGiven(cmd, "link-mtu", &to.LinkMTU, n.form.LinkMTU)
	setIfGiven(cmd, "static", &to.Static, n.form.Static)
	setIfGiven(cmd, "static", &to.DHCP, !n.form.Static)
	setIfGiven(cmd, "prefix", &to.Prefix, n.form.Prefix)
	setIfGiven(cmd, "gateway", &to.Gateway, n.form.Gateway)
	setIfGiven(cmd, "on-link", &to.OnLink, n.form.OnLink)
	setIfGiven(cmd, "metric", &to.Metric, n.form.Metric)
	setIfGiven(cmd, "dns", &to.DNS, n.form.DNS)
	setIfGiven(cmd, "search", &to.Search, n.form.Search)
	setIfGiven(cmd, "route", &to.Routes, routes)
	setIfGiven(cmd, "network", &to.More, more)
	return n.applyIPv6(cmd, to)
}

func (n *networkFlags) applyIPv6(cmd *cobra.Command, to *fleet.NetworkForm) error {
	hasDetails, switchedOff := n.ipv6 != fleet.FormIPv6{}, cmd.Flags().Changed("ipv6") && !n.hasIPv6
	switch {
	case switchedOff && hasDetails:
		return &cli.UsageError{Err: errors.New("--ipv6=false cannot be combined with other IPv6 flags")}
	case switchedOff:
		to.IPv6 = nil
	case n.hasIPv6 || hasDetails || to.IPv6 != nil:
		ipv6 := *cmp.Or(to.IPv6, &fleet.FormIPv6{})
		setIfGiven(cmd, "ipv6-only", &ipv6.Only, n.ipv6.Only)
		setIfGiven(cmd, "ipv6-label", &ipv6.Label, n.ipv6.Label)
		setIfGiven(cmd, "ipv6-prefix", &ipv6.Prefix, n.ipv6.Prefix)
		setIfGiven(cmd, "ipv6-gateway", &ipv6.Gateway, n.ipv6.Gateway)
		to.IPv6 = &ipv6
	}
	return nil
}

// parseEach reads the values of a repeated flag. An empty one adds nothing, and so clears the list.
func parseEach[T any](flag string, texts []string, parse func(string) (T, error)) (all []T, err error) {
	for _, text := range texts {
		if strings.TrimSpace(text) == "" {
			continue
		}
		one, err := parse(text)
		if err != nil {
			return nil, &cli.UsageError{Err: fmt.Errorf("--%s %.100q: %w", flag, text, err)}
		}
		all = append(all, one)
	}
	return all, nil
}

// parseRoute reads a route as ip route writes it, or with commas and equals signs in place of spaces.
func parseRoute(text string) (r fleet.FormRoute, err error) {
	words := strings.Fields(strings.NewReplacer(",", " ", "=", " ").Replace(text))
	errForm := errors.New("invalid route: use the form 10.2.0.0/16,via=10.0.0.254, optionally followed by ,metric=50 or ,on-link")
	if len(words) > 0 && words[0] == "to" {
		words = words[1:]
	}
	if len(words) < 3 {
		return r, errForm
	}
	r.To, words = words[0], words[1:]
	for len(words) > 0 {
		switch word := words[0]; {
		case word == "on-link" || word == "onlink":
			r.OnLink, words = true, words[1:]
		case word == "via" && len(words) > 1 && r.Via == "":
			r.Via, words = words[1], words[2:]
		case word == "metric" && len(words) > 1 && r.Metric == 0:
			r.Metric, err = wholeNumber(word, words[1])
			if err != nil {
				return r, err
			}
			words = words[2:]
		default:
			return r, errForm
		}
	}
	if r.Via == "" {
		return r, errForm
	}
	return r, nil
}

// parseNetwork reads a further network. Its words are the flags of the first one.
func parseNetwork(text string) (n fleet.FormNetwork, err error) {
	var hasIPv6 bool
	var ipv6 fleet.FormIPv6
	texts := map[string]*string{"bond": &n.Bond, "lacp-rate": &n.LACPRate, "hash": &n.Hash, "label": &n.Label, "gateway": &n.Gateway,
		"ipv6-label": &ipv6.Label, "ipv6-gateway": &ipv6.Gateway}
	numbers := map[string]*int{"vlan": &n.VLAN, "mtu": &n.MTU, "link-mtu": &n.LinkMTU, "prefix": &n.Prefix, "metric": &n.Metric, "ipv6-prefix": &ipv6.Prefix}
	switches := map[string]*bool{"dhcp": &n.DHCP, "on-link": &n.OnLink, "ipv6": &hasIPv6, "ipv6-only": &ipv6.Only}
	seen := map[string]bool{}
	for word := range strings.FieldsSeq(text) {
		key, value, hasValue := strings.Cut(word, "=")
		key = strings.ReplaceAll(key, "_", "-") // as in JSON
		if key == "card" || key == "cards" {
			key = "nic"
		}
		takesValue := texts[key] != nil || numbers[key] != nil || key == "nic" || key == "route"
		switch {
		case key == "address" || key == "static":
			return n, errors.New("IP addresses are set per machine: use label=KEY to read the address from a label, or use dhcp")
		case !takesValue && switches[key] == nil:
			return n, fmt.Errorf("unknown network option %.40q; valid options: %s", key, networkWords)
		case takesValue && value == "":
			return n, fmt.Errorf("%s requires a value: %[1]s=VALUE", key)
		case !takesValue && hasValue:
			return n, fmt.Errorf("%s does not accept a value", key)
		case key == "route":
			var route fleet.FormRoute
			route, err = parseRoute(value)
			n.Routes = append(n.Routes, route)
		case seen[key]:
			return n, fmt.Errorf("%s is specified twice; use a separate --network for each network", key)
		case strings.Contains(value, "="):
			return n, errors.New("separate options with spaces, as in 'vlan=20 label=storage-ip'")
		case key == "nic":
			n.Cards = strings.Split(value, ",")
		case texts[key] != nil:
			*texts[key] = value
		case numbers[key] != nil:
			*numbers[key], err = wholeNumber(key, value)
		default:
			*switches[key] = true
		}
		if err != nil {
			return n, err
		}
		seen[key] = true
	}
	if hasIPv6 || ipv6 != (fleet.FormIPv6{}) {
		n.IPv6 = &ipv6
	}
	return n, nil
}

func wholeNumber(name, text string) (int, error) {
	number, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("%s %.40q is not a number", name, text)
	}
	return number, nil
}
