package lease

import (
	"net/netip"
	"time"
)

// resume makes the leases from the disk independent of the wall clock, which may have been wrong then or be wrong now.
// From here on they are measured like new leases, by the monotonic clock.
//
// A clock that is ahead looks like a long downtime. So a lease that was active at the last write keeps its address
// from other machines for one more lease time, even if it seems to have expired.
func (l *Store) resume() {
	now := l.now()
	var lastWrite time.Time
	for _, lease := range l.byMAC {
		// A lease from the future says nothing about when the others were written.
		if written := lease.written(); lease.Seconds > 0 && written.After(lastWrite) && !written.After(now) {
			lastWrite = written
		}
	}
	for mac, lease := range l.byMAC {
		left := lease.Until.Sub(now)
		if lease.Seconds > 0 { // older versions did not store it
			left = min(left, lease.length())
			if lease.Until.After(lastWrite) {
				l.doubted[lease.Addr] = now.Add(lease.length())
			}
		}
		lease.Until = now.Add(left)
		l.byMAC[mac] = lease
	}
}

// Revive makes such a lease active again, because its client still uses the address. So it can be renewed even
// outside the node's share. It does nothing if another node has leased the address since.
func (l *Store) Revive(mac string, addr netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, lease := l.now(), l.byMAC[mac]
	seemsExpired := lease.Addr == addr && !now.Before(lease.Until)
	if seemsExpired && now.Before(l.doubted[addr]) && !now.Before(l.elsewhere[addr].Until) {
		lease.Until = l.doubted[addr]
		l.byMAC[mac] = lease
		l.changed(addr)
	}
}

func (l Lease) length() time.Duration { return time.Duration(l.Seconds) * time.Second }
