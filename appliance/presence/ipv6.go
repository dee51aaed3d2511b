package presence

import (
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
)

// An IPv6 address is probed by echo, which a firewall may drop. So silence counts only after the OS has answered there.
// That answer is stored as the machine's observed address, as an ARP reply is, so that every node knows of it.

// lastingAddresses6 returns the addresses of an OS that has reported over IPv6, without those that may expire. No
// node would learn of the next one, so a temporary address would cause an outage.
func lastingAddresses6(m *fleet.Machine, install *fleet.Task, reported netip.Addr) []netip.Addr {
	var lasting []netip.Addr
	if install.Plan != nil && m.Inventory != nil {
		lasting = slices.DeleteFunc(planner.AddressesOf(install.Plan, m.Inventory.NICs, m.AgentMAC).Static, netip.Addr.Is4)
	}
	if slices.Contains(lasting, reported) || reported.String() == m.AgentIP { // SLAAC keeps giving an EUI-64 address
		return distinct(append([]netip.Addr{reported}, lasting...))
	}
	return lasting
}

// confirmsByEcho reports whether the target's OS has answered at its IPv6 address for the first time.
func (w *Watcher) confirmsByEcho(t *target) bool {
	m := t.machine
	s := w.systems[m.Installed.TaskID]
	if s == nil || m.Installed.Address != "" || t.netboots || !slices.Contains(s.addrs, t.current) {
		return false
	}
	return w.HasAnswered(t.current) && !w.mayBeNetbooting(m, time.Now())
}

// hasAnsweredEcho reports whether the machine's OS is known not to drop echo requests to its IPv6 address.
func hasAnsweredEcho(m *fleet.Machine) bool {
	observed, _ := netip.ParseAddr(m.Installed.Address) // the zero Addr is not IPv6
	return observed.Is6()
}
