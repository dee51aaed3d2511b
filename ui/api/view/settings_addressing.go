package view

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A machine's record takes precedence over the network settings. So views of an install take addresses, gateways and
// DNS servers from the configuration that is written, and only the interfaces from the settings.

// Addressing returns what an install gives the machine: by its plan or, if p is nil, by the machine's record.
func Addressing(st *fleet.State, m *fleet.Machine, sp fleet.Spec, p *wire.Plan) planner.Addressing {
	if p != nil {
		a := planner.AddressingIn(p.FirstBoot.NetworkConfig)
		if m != nil && sp.Network != nil {
			a.Unstated = planner.UnstatedIn(p.FirstBoot.NetworkConfig, sp.Network, m.ForPlanner())
		}
		return a
	}
	if m == nil {
		return planner.Addressing{}
	}
	record := m.ForPlanner()
	return planner.ExpectedAddressing(st.WithServedValues(sp.Settings, record), record, sp.Hostname)
}

// AddressingParts returns phrases such as "IP 10.0.0.5/24" and "gateway 10.0.0.1".
func AddressingParts(a planner.Addressing) (parts []string) {
	add := func(name string, values []string) {
		if len(values) > 0 {
			parts = append(parts, name+" "+strings.Join(values, " "))
		}
	}
	add("IP", a.Addresses)
	add("gateway", a.Gateways)
	add("DNS", a.DNS)
	add("search", a.Search)
	return append(parts, a.Unstated...)
}

// IsIPv6Only reports whether an OS has static IPv6 addresses, and no IPv4.
func IsIPv6Only(a planner.Addressing) bool {
	isIPv4 := func(address string) bool { return !strings.Contains(address, ":") }
	return !a.DHCP && len(a.Addresses) > 0 && !slices.ContainsFunc(a.Addresses, isIPv4)
}

// ResolvedNetworkText is NetworkText with AddressingParts in place of the settings' own values.
func ResolvedNetworkText(s fleet.Settings, parts []string, ipv6Only bool) string {
	lines := networkLines(s.Network, false, ipv6Only)
	if s.NetworkConfig != "" {
		lines = []string{NetworkText(s)}
	}
	return withParts(strings.Join(lines, "; "), parts)
}

func withParts(text string, parts []string) string {
	return strings.Join(slices.Concat([]string{text}, parts), ", ")
}

// InstallPlan returns the plan that installed the machine's OS, or nil if its task was deleted.
func InstallPlan(st *fleet.State, m *fleet.Machine) *wire.Plan {
	t := st.Task(m.TaskID) // the latest one, if its installer has failed or was cancelled
	switch {
	case m.Installed != nil:
		t = st.Task(m.Installed.TaskID)
	case m.LastBoot != nil && m.LastBoot.TaskID != "": // an installer's OS has not reported
		t = st.Task(m.LastBoot.TaskID)
	case t != nil && (t.Spec.Profile == "" || t.StartedAt.IsZero()):
		return nil
	}
	if t == nil {
		return nil
	}
	return t.Plan
}

// InstalledWith returns nil if the settings of the machine's install are not known.
func InstalledWith(st *fleet.State, m *fleet.Machine) *types.InstalledWith {
	sp, known := st.InstalledWith(m)
	if !known || m.Inherited != nil { // a spare has settings before it is installed
		return nil
	}
	plan := InstallPlan(st, m)
	a := Addressing(st, m, sp, plan)
	parts := AddressingParts(a)
	text := ResolvedNetworkText(sp.Settings, parts, IsIPv6Only(a))
	switch {
	case plan == nil && len(parts) > 0:
		text += " (going by the current machine record, because the install task was deleted)"
	case len(parts) > 0 && KeepsNetwork(m, sp.Settings):
		text = withParts("carried over", parts)
	}
	return &types.InstalledWith{Preset: sp.Preset, NetworkText: text}
}

// OverrideNotices warns of the values in a form that lose to the machine's own. Either may be nil.
func OverrideNotices(m *fleet.Machine, form *fleet.NetworkForm) []types.Notice {
	if m == nil || form == nil {
		return nil
	}
	var texts []string
	compare := func(what, given, own, flag string) {
		if given != "" && own != "" && given != own {
			const text = "%s %s is not used, because the machine record has %s; change the record with lpmos machine set --%s"
			texts = append(texts, fmt.Sprintf(text, what, given, own, flag))
		}
	}
	comparePrefix := func(given int, address, flag string) {
		_, own, _ := strings.Cut(address, "/")
		if given != 0 {
			compare("prefix length", strconv.Itoa(given), own, flag)
		}
	}
	if form.Static {
		comparePrefix(form.Prefix, m.Address, "address")
		compare("gateway", form.Gateway, m.Gateway, "gateway")
	}
	compare("DNS", strings.Join(form.DNS, " "), strings.Join(m.DNS, " "), "dns")
	for _, n := range form.Networks() {
		comparePrefix(n.Prefix, m.Labels[n.Label], "label")
		switch {
		case n.IPv6 == nil:
		case n.IPv6.Label != "":
			comparePrefix(n.IPv6.Prefix, m.Labels[n.IPv6.Label], "label")
		default:
			comparePrefix(n.IPv6.Prefix, m.Address6, "address6")
			compare("IPv6 gateway", n.IPv6.Gateway, m.Gateway6, "gateway6")
		}
	}
	return Warnings("Machine record overrides a setting", texts...)
}

// NTPNotices warns that a static address does not get the served NTP servers, for which a network configuration has
// no place. m may be nil.
func NTPNotices(st *fleet.State, m *fleet.Machine, set fleet.Settings) []types.Notice {
	if m == nil || set.Network == nil || !set.Network.Static || mentionsTime.MatchString(set.UserData) {
		return nil
	}
	servers := planner.ServedNTP(st.ServedOptions(m.ForPlanner()))
	if len(servers) == 0 {
		return nil
	}
	const text = "only DHCP clients get the NTP servers of the served network, so the OS will use the image's; " +
		"to change that, add ntp: {servers: [%s]} to the user data"
	return Warnings("NTP servers are not inherited", fmt.Sprintf(text, strings.Join(servers, ", ")))
}

var mentionsTime = lazyregexp.New(`(?i)\bntp|chrony|timesyncd`)
