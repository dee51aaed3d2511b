package view

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
)

// CurrentAddress is where a machine can be reached, or "". Lists, the ssh line, known hosts, inventories and DNS
// exports all use it. install is the task that installed the machine's OS, or nil if there is none any more.
// dhcpStopped is fleet.DHCPStopped for the address in the machine's record.
func CurrentAddress(m *fleet.Machine, install *fleet.Task, dhcpStopped bool) string {
	if address := LastAddress(m, install, dhcpStopped); address != m.Monitoring.LostAddress {
		return address
	}
	return ""
}

// LastAddress is CurrentAddress, even if another machine has taken that address.
func LastAddress(m *fleet.Machine, install *fleet.Task, dhcpStopped bool) string {
	if HasInstalledOS(m) && m.Installed.Address != "" {
		return m.Installed.Address
	}
	return ExpectedAddress(m, install, dhcpStopped)
}

// HasInstalledOS reports whether the machine's disk still holds the OS that LPMOS installed.
func HasInstalledOS(m *fleet.Machine) bool {
	return m.Installed != nil && !m.Unfinished && m.WrittenBy == ""
}

// ExpectedAddress is CurrentAddress by the machine's record and reports alone, without ARP replies.
func ExpectedAddress(m *fleet.Machine, install *fleet.Task, dhcpStopped bool) string {
	var static, reported string
	switch {
	case HasInstalledOS(m):
		reported = fleet.ReportedIP(install)
		static = installedAddress(m, install, reported)
	case m.LastBoot != nil && m.LastBoot.CameUp != nil && m.LastBoot.At.After(m.ReportedAt):
		reported = m.LastBoot.CameUp.IP
	case m.BootsBy == "disk" && !m.RunsAgent(): // only the record knows the OS of an adopted server
		static = m.IP()
	}
	nic := m.AddressCard()
	served := ""
	for _, port := range m.BondOf(nic) {
		served = cmp.Or(served, m.AssignedAddresses()[port])
	}
	found := cmp.Or(static, served, reported, m.AddressOf(nic), m.AddressOf(m.AgentMAC), m.AgentIP, m.IP())
	if dhcpStopped || m.HasOnlyIPv6() {
		found = cmp.Or(static, reported, m.AgentIP, found)
	}
	for _, mac := range m.IDs.MACs {
		found = cmp.Or(found, m.AddressOf(mac))
	}
	addr, err := netip.ParseAddr(found)
	if err != nil {
		return ""
	}
	return addr.WithZone("").String()
}

// installedAddress is the address that follows from the installed OS's network settings, or "" if DHCP decides.
func installedAddress(m *fleet.Machine, install *fleet.Task, reported string) string {
	spec := cmp.Or(m.KeptSpec, &fleet.Spec{})
	plan := &wire.Plan{FirstBoot: wire.FirstBoot{NetworkConfig: spec.NetworkConfig}}
	if install != nil {
		spec, plan = &install.Spec, cmp.Or(install.Plan, plan)
	} else if spec.NetworkConfig != "" {
		plan.FirstBoot.NetworkConfig = planner.ReadNetworkTemplate(spec.NetworkConfig).For(m.ForPlanner(), spec.Hostname)
	}
	if install != nil && m.Inventory != nil && m.Inventory.HostNetwork() != nil {
		// The OS may report to the node from a network that its owner, who came over SSH, cannot reach.
		if address := planner.SessionAddress(m.ForPlanner(), plan, reported); address != "" {
			return address
		}
	}
	switch static := m.DefaultAddress6(plan); {
	case static != "": // the OS may report from a second address, which SLAAC gave it
		return static
	case spec.Network == nil:
		return addressInConfig(m, plan, reported)
	case spec.Network.OnlyIPv6():
		return cmp.Or(planner.StaticAddresses(spec.Network, m.ForPlanner())...)
	case spec.Network.Static:
		return m.IP()
	}
	return ""
}

// addressInConfig is installedAddress for a network file, or for a network that was carried over.
func addressInConfig(m *fleet.Machine, plan *wire.Plan, reported string) string {
	if reported != "" && (reported == m.IP() || m.Address == "") {
		return "" // nothing disagrees, so a long list need not parse each machine's file
	}
	planned := planner.AddressesOf(plan, nil, m.AgentMAC)
	for _, candidate := range []string{m.IP(), reported} {
		addr, err := netip.ParseAddr(candidate)
		if err == nil && slices.Contains(planned.Static, addr) {
			return candidate
		}
	}
	if reported != "" || planned.AsAgent || len(planned.Static) == 0 {
		return ""
	}
	return planned.Static[0].String()
}

// Address is CurrentAddress for a machine whose open or last task is t, which may be nil.
func (l Presenter) Address(m *fleet.Machine, t *fleet.Task) string {
	stopped := m.Address != "" && l.DHCPStopped != nil && l.DHCPStopped(m.IP())
	return CurrentAddress(m, l.installOf(m, t), stopped)
}

// IPv6Address is the static IPv6 address of the NIC that has the machine's Address, or "". An address that is only in
// the record is not in use, unless the record is all that is known of the OS.
func (l Presenter) IPv6Address(m *fleet.Machine, t *fleet.Task) string {
	recorded, _, _ := strings.Cut(m.Address6, "/")
	install := l.installOf(m, t)
	switch {
	case !HasInstalledOS(m):
		if m.BootsBy == "disk" && !m.RunsAgent() {
			return recorded
		}
	case install != nil && install.Plan != nil:
		return planner.IPv6Beside(install.Plan, l.Address(m, t))
	case m.KeptSpec != nil && m.KeptSpec.Network != nil: // its task was deleted
		if slices.Contains(planner.StaticAddresses(m.KeptSpec.Network, m.ForPlanner()), recorded) {
			return recorded
		}
	}
	return ""
}

// installOf returns the task that has installed the machine's OS, or nil. t is its open or last task, or nil.
func (l Presenter) installOf(m *fleet.Machine, t *fleet.Task) *fleet.Task {
	switch {
	case m.Installed == nil:
	case t != nil && t.ID == m.Installed.TaskID:
		return t
	case l.FindTask != nil:
		return l.FindTask(m.Installed.TaskID)
	}
	return nil
}
