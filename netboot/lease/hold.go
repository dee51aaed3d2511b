package lease

import (
	"fmt"
	"io"
	"math"
	"net/netip"
	"os"
	"time"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/plain/service"
)

// After the lease file is lost, any address may still be leased. So for the longest lease time, an address goes only
// to a client that says it already has it. Only the time during which the node runs is counted, because the wall clock
// cannot be trusted to say how long it was down.

// MaxTime is the longest lease that a store may be asked for. Longer leases are recorded in the Raft log.
const MaxTime = 90 * time.Minute

var errOnHold = fmt.Errorf("%w: it may be leased to another client, and the lease file was lost", ErrUnavailable)

// hold does not change once the store is open.
type hold struct {
	until time.Time
	aside string // the damaged file; empty if it had vanished
	// holders are the active leases that can still be read there. They may be outdated, so they are good only for
	// refusing an address to another client.
	holders map[netip.Addr]string
}

// maxSalvageBytes is far more than a million leases take.
const maxSalvageBytes = 1 << 30

func newHold(until time.Time, aside string) hold {
	f, err := os.Open(aside)
	if err != nil {
		return hold{until: until}
	}
	defer func() { _ = f.Close() }()
	b, _ := io.ReadAll(io.LimitReader(f, maxSalvageBytes)) // a part is better than nothing
	return hold{until: until, aside: aside, holders: salvage(b)}
}

var recordPattern = lazyregexp.New(`\{"mac":"([0-9a-f:]{17})"[^{}]{1,200}\}#[0-9a-f]{8}`)

// salvage finds the records with a valid checksum anywhere in a file, which includes earlier versions in free pages.
// It returns who had each address at the last write.
func salvage(file []byte) map[netip.Addr]string {
	ofMAC, ofAddr := map[string]Lease{}, map[netip.Addr]Lease{}
	var lastWrite time.Time
	for _, match := range recordPattern.FindAllSubmatch(file, -1) {
		lease, err := readLease(match[1], match[0])
		if err != nil {
			continue
		}
		if lease.isNewerThan(ofMAC[lease.MAC]) {
			ofMAC[lease.MAC] = lease
		}
		if lease.isNewerThan(ofAddr[lease.Addr]) {
			ofAddr[lease.Addr] = lease
		}
		if lease.written().After(lastWrite) {
			lastWrite = lease.written()
		}
	}
	holders := map[netip.Addr]string{}
	for addr, lease := range ofAddr {
		if ofMAC[lease.MAC].Addr == addr && lease.Until.After(lastWrite) {
			holders[addr] = lease.MAC
		}
	}
	return holders
}

// written is when the lease was granted or released.
func (l Lease) written() time.Time { return l.Until.Add(-l.length()) }

func (l Lease) isNewerThan(other Lease) bool { return l.written().After(other.written()) }

// allows reports whether a client without an active lease may have addr. last is the address's expired lease, if any.
func (h hold) allows(mac string, addr netip.Addr, last Lease, terms Terms, now time.Time) bool {
	if !now.Before(h.until) || last.MAC == mac {
		return true
	}
	holder, isKnown := h.holders[addr]
	return terms.Adopt && (!isKnown || holder == mac)
}

// HoldLeft is how much longer addresses are held because the lease file was lost, or 0.
func (l *Store) HoldLeft() time.Duration {
	if l.lost.until.IsZero() {
		return 0
	}
	return max(l.lost.until.Sub(l.now()), 0)
}

// MayBeLost reports whether a client other than these may have a lease of addr that was lost with the lease file.
func (l *Store) MayBeLost(addr netip.Addr, macs []string) bool {
	if l.HoldLeft() == 0 {
		return false
	}
	last, _ := l.At(addr)
	for _, mac := range macs {
		if mac == last.MAC || mac == l.lost.holders[addr] {
			return false
		}
	}
	return true
}

// minutesOf rounds up, so that a restart never shortens a hold.
func minutesOf(d time.Duration) uint8 { return uint8(math.Ceil(min(d, MaxTime).Minutes())) }

// Health reports hung or failed writes, and a hold.
func (l *Store) Health() service.Report {
	r := service.Report{Service: service.Leases, State: service.OK}
	if l.writer == nil {
		return r
	}
	path, left := l.writer.path, l.HoldLeft()
	switch err := l.writer.failure(); {
	case l.writer.isHung():
		r.State = service.Down
		r.Problem = fmt.Sprintf("the disk that holds %s is not responding, so only known machines get an address", path)
		r.Fix = "look for disk errors with sudo dmesg, and check whether a snapshot or backup has left the filesystem frozen"
	case err != nil:
		r.State = service.Down
		r.Problem = fmt.Sprintf("cannot save leases in %s, so only known machines get an address: %v", path, err)
		r.Fix = fmt.Sprintf("free up space on that filesystem (df -h %s); if it has space, look for disk errors with sudo dmesg", path)
	case left > 0:
		cause := "was missing"
		if l.lost.aside != "" {
			cause = "was damaged and is kept as " + l.lost.aside
		}
		r.State = service.Warning
		r.Problem = fmt.Sprintf("the lease file %s %s; known machines and renewals are served, but new clients get no "+
			"address from this node for another %d min", path, cause, minutesOf(left))
		r.Fix = "keep the node running until then; to boot a new machine now, give it an address outside the DHCP range " +
			"with lpmos machine add NAME --mac MAC --address ADDRESS/PREFIX"
	}
	return r
}
