package lease

import "time"

// resume makes the leases from the disk independent of the wall clock, which may have been wrong then or be wrong now.
// From here on they are measured like new leases, by the monotonic clock.
//
// A clock that is ahead looks like a long downtime. So a lease that was active at the last write keeps its address
// from other machines for one more lease time, even if it seems to have expired.
func (l *Store) resume() {
	now := l.now()
	var lastWrite time.Time
	for _, lease := range l.byMAC {
		if written := lease.written(); lease.Seconds > 0 && written.After(lastWrite) {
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

func (l Lease) length() time.Duration { return time.Duration(l.Seconds) * time.Second }
