package lease

import (
	"maps"
	"net/netip"
	"time"
)

// Nodes on one network tell each other their leases. That keeps a lease safe when it lies outside its node's share,
// and after its node is gone. They are kept in memory only: a node that starts is told again.

// maxElsewhere bounds the leases of other nodes in memory.
const maxElsewhere = 1 << 17

// foreignLease is a lease that another node has granted.
type foreignLease struct {
	Lease
	node string
}

// NoteElsewhere records another node's lease, or its end. Of two nodes' leases for one address, the longer counts.
func (l *Store) NoteElsewhere(node string, lease Lease) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	if now.Sub(l.elsewhereSwept) >= time.Minute {
		l.elsewhereSwept = now
		maps.DeleteFunc(l.elsewhere, func(_ netip.Addr, e foreignLease) bool { return !now.Before(e.Until) })
	}
	old, known := l.elsewhere[lease.Addr]
	if !known && len(l.elsewhere) >= maxElsewhere {
		return
	}
	if old.node == node || lease.Until.After(old.Until) {
		l.elsewhere[lease.Addr] = foreignLease{Lease: lease, node: node}
	}
}

// HeldElsewhere reports whether the machine has an active lease of the address from another node.
func (l *Store) HeldElsewhere(mac string, addr netip.Addr) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.elsewhere[addr]
	return e.MAC == mac && l.now().Before(e.Until)
}

// ProvisionallyHeld reports whether a machine other than mac has an active provisional lease of the address,
// from any node.
func (l *Store) ProvisionallyHeld(addr netip.Addr, mac string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	holds := func(lease Lease) bool { return lease.Provisional && lease.MAC != mac && l.now().Before(lease.Until) }
	return holds(l.byMAC[l.byAddr[addr]]) || holds(l.elsewhere[addr].Lease)
}

// HeldByAnother reports whether a machine other than mac has an active lease of the address, from any node.
func (l *Store) HeldByAnother(addr netip.Addr, mac string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	holds := func(lease Lease) bool { return lease.MAC != "" && lease.MAC != mac && l.now().Before(lease.Until) }
	return holds(l.byMAC[l.byAddr[addr]]) || holds(l.elsewhere[addr].Lease)
}
