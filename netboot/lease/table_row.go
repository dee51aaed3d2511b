package lease

import "net/netip"

// InUseAt is the row of Table for an address that is Resting or Active, and otherwise the zero Holding.
func (l *Store) InUseAt(addr netip.Addr) Holding {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.resting[addr]; l.now().Before(r.until) {
		return Holding{Addr: addr, MAC: r.mac, State: Resting, Until: r.until, Why: r.why}
	}
	if lease := l.byMAC[l.byAddr[addr]]; l.now().Before(lease.Until) {
		return Holding{Addr: addr, MAC: lease.MAC, State: Active, Until: lease.Until}
	}
	return Holding{}
}
