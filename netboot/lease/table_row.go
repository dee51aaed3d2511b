package lease

import "net/netip"

// InUseAt describes an address that is Resting, or Active at any node. Otherwise it returns the zero Holding.
func (l *Store) InUseAt(addr netip.Addr) Holding {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.resting[addr]; l.now().Before(r.until) {
		return Holding{Addr: addr, MAC: r.mac, State: Resting, Until: r.until, Why: r.why}
	}
	if lease := l.byMAC[l.byAddr[addr]]; l.now().Before(lease.Until) {
		return Holding{Addr: addr, MAC: lease.MAC, State: Active, Until: lease.Until}
	}
	if e := l.elsewhere[addr]; l.now().Before(e.Until) {
		return Holding{Addr: addr, MAC: e.MAC, State: Active, Until: e.Until}
	}
	return Holding{}
}
