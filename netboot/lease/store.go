// Package lease keeps the addresses that a node has leased to unknown clients, in memory and on
// disk, and chooses the next one to offer. It knows nothing about DHCP packets.
package lease

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"
)

const (
	OfferTime     = time.Minute      // how long an unanswered offer keeps its address
	RestTime      = 10 * time.Minute // how long an address that is in use stays blocked
	declinesPerHr = 3                // by one machine; more are ignored, or one card drains the pool
	declinesKept  = 4096             // machines remembered for that
	leaseFileWait = time.Second      // for another process to let go of the file
	leaseFileMode = 0o600
)

// Why an address is not leased.
var (
	ErrHeld        = errors.New("the address belongs to another machine")
	ErrUnavailable = errors.New("this node cannot lease the address now")
	errJustEnded   = fmt.Errorf("%w: the lease just expired, and another node may still hold the address for the previous client", ErrUnavailable)
)

var leaseBucket = []byte("leases")

// Lease is an unknown client's address. It is kept after it expires, so that the machine gets it back
// unless the pool runs out.
type Lease struct {
	MAC   string     `json:"mac"`
	Addr  netip.Addr `json:"addr"`
	Until time.Time  `json:"until"`
	// Seconds is the lease time as granted, or 0 after a release.
	Seconds int `json:"seconds,omitempty"`
	// Provisional means that it was granted beyond the node's share or without quorum, so the cluster may have
	// given the address to a known machine without asking this node.
	Provisional bool `json:"provisional,omitempty"`
}

// Terms tell the store which addresses this node may lease.
type Terms struct {
	From   []Range               // for new leases
	Spare  []Range               // for new leases once From is used up, and only after an offer
	Usable func(netip.Addr) bool // whether it is not taken for another reason
	Keeps  func(netip.Addr) bool // optional: whether an active lease is renewed although it is not Usable
	// LastResort is for new leases once From is used up, and only after an offer. See Store.LastResort.
	LastResort []Range
	// Heard is when this node was last up to date. A client may have become a known machine during its
	// lease and so keep the address for good. That is ruled out only for leases that ended before Heard.
	Heard time.Time
	// Unsynced means that the node is out of touch with the cluster.
	Unsynced bool
	// Adopt means that the client already has the address. It needs no offer, and outranks one to another client.
	Adopt bool
}

// Store holds the leases. It answers from memory and is durable: Commit waits for the disk.
type Store struct {
	db     *bolt.DB
	writer *writer
	put    func(lease Lease, previous string, done func(error)) // persists a lease, replacing the previous holder's
	now    func() time.Time
	lost   hold
	damage error // see Damage

	// changing is held until a change is queued for the disk, so that writes keep the order of memory.
	changing sync.Mutex

	mu        sync.Mutex
	byMAC     map[string]Lease
	byAddr    map[netip.Addr]string   // holder of a lease, active or expired
	offers    map[netip.Addr]Lease    // not on disk: a lost offer is asked for again
	offersOf  map[string][]netip.Addr // the same, by machine
	spots     map[Range]freshStart
	spares    map[Range]spares // by the first of a node's ranges
	resting   map[netip.Addr]rest
	restsSeen time.Time // when expired rests were last swept
	declines  map[string][]time.Time
	closed    closedRanges             // no new leases in these, unless they are spare
	versions  map[page]uint64          // see VersionIn
	doubted   map[netip.Addr]time.Time // see resume

	elsewhere      map[netip.Addr]foreignLease
	elsewhereSwept time.Time
}

// New returns a Store without a file that starts with the given leases and hands changes to put.
func New(now func() time.Time, put func(lease Lease, previous string, done func(error)), leases ...Lease) *Store {
	l := &Store{
		put:      put,
		now:      now,
		byMAC:    make(map[string]Lease),
		byAddr:   make(map[netip.Addr]string),
		offers:   make(map[netip.Addr]Lease),
		offersOf: make(map[string][]netip.Addr),
		spots:    make(map[Range]freshStart),
		spares:   make(map[Range]spares),
		resting:  make(map[netip.Addr]rest),
		declines: make(map[string][]time.Time),
		versions: make(map[page]uint64),
		doubted:  make(map[netip.Addr]time.Time),

		elsewhere: make(map[netip.Addr]foreignLease),
	}
	for _, lease := range leases {
		l.load(lease)
	}
	l.resume()
	return l
}

// Now is the time by the clock that measures leases.
func (l *Store) Now() time.Time { return l.now() }

// load adds a stored lease. Of two for one address (older versions, after a failed write) the later
// wins.
func (l *Store) load(lease Lease) {
	if owner, had := l.byAddr[lease.Addr]; had {
		if l.byMAC[owner].Until.After(lease.Until) {
			return
		}
		delete(l.byMAC, owner)
	}
	l.byMAC[lease.MAC] = lease
	l.byAddr[lease.Addr] = lease.MAC
	l.changed(lease.Addr)
}

// Close flushes pending writes and closes the file.
func (l *Store) Close() error {
	if l.db == nil {
		return nil
	}
	l.writer.close()
	return l.db.Close()
}

// Of is the lease of a machine, active or expired.
func (l *Store) Of(mac string) (Lease, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lease, ok := l.byMAC[mac]
	return lease, ok
}

// Holds reports whether the machine's lease is active and renewable.
func (l *Store) Holds(mac string, terms Terms) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	lease, ok := l.byMAC[mac]
	return ok && now.Before(lease.Until) && l.assignable(lease.Addr, mac, now, terms) == nil
}

// Offer chooses an address for a machine and holds it for a minute: the one it
// has or had, else the one it was offered, else the one it asks for, else one
// nobody had, else the one unused for longest. ok is false when there is none.
func (l *Store) Offer(mac string, terms Terms, hint netip.Addr) (addr netip.Addr, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	usual := terms
	usual.LastResort = nil // a client's preference must not keep a wanted block occupied
	if lease, had := l.byMAC[mac]; had && l.assignable(lease.Addr, mac, now, usual) == nil {
		return l.hold(mac, lease.Addr, now), true
	}
	if a, ok := l.offeredTo(mac, now, terms); ok {
		return l.hold(mac, a, now), true
	}
	if hint.IsValid() && l.assignable(hint, mac, now, usual) == nil {
		return l.hold(mac, hint, now), true
	}
	for _, in := range [][]Range{terms.From, terms.LastResort, terms.Spare} {
		if a, ok := l.untouched(in, mac, now, terms); ok {
			return l.hold(mac, a, now), true
		}
		if a, ok := l.unusedLongest(in, mac, now, terms); ok {
			return l.hold(mac, a, now), true
		}
	}
	return netip.Addr{}, false
}

// Allows reports whether the machine may have addr.
func (l *Store) Allows(mac string, addr netip.Addr, terms Terms) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.assignable(addr, mac, l.now(), terms) == nil
}

// Withdraw ends an offer that was not sent.
func (l *Store) Withdraw(mac string, addr netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.offers[addr].MAC == mac {
		l.endOffer(addr)
	}
}

// Granted is a lease that has been entered in memory.
type Granted struct {
	lease    Lease
	previous string // the machine that had the address
	Offered  bool   // it follows an offer to a machine without a lease
}

// Grant leases addr to the machine. It calls done once: after the write, or at once if it refuses.
func (l *Store) Grant(mac string, addr netip.Addr, until time.Time, terms Terms, done func(Granted, error)) {
	l.changing.Lock()
	new, err := l.assign(mac, addr, until, terms)
	if err == nil {
		l.put(new.lease, new.previous, func(err error) { done(new, err) })
	}
	l.changing.Unlock()
	if err != nil {
		done(new, err)
	}
}

// assign enters a lease in memory. l.changing is held.
func (l *Store) assign(mac string, addr netip.Addr, until time.Time, terms Terms) (Granted, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	if err := l.assignable(addr, mac, now, terms); err != nil {
		return Granted{}, err
	}
	was, had := l.byMAC[mac]
	o := l.offers[addr]
	isOffered := o.MAC == mac && now.Before(o.Until)
	isRenewal := was.Addr == addr && now.Before(was.Until)
	inShare := Within(terms.From, addr)
	if !inShare && !isRenewal && !isOffered && !terms.Adopt {
		return Granted{}, ErrUnavailable // a spare address is probed before its offer
	}
	new := Granted{previous: l.byAddr[addr], Offered: isOffered && !now.Before(was.Until)}
	new.lease = Lease{MAC: mac, Addr: addr, Until: until, Provisional: terms.Unsynced || !inShare}
	if isRenewal && !terms.Usable(addr) {
		new.lease.Provisional = true // the known machine has to wait if it moves here
	}
	new.lease.Seconds = int((until.Sub(now) + time.Second - 1) / time.Second)
	if new.previous == mac {
		new.previous = ""
	}
	if new.previous != "" {
		delete(l.byMAC, new.previous)
	}
	if had && was.Addr != addr {
		delete(l.byAddr, was.Addr)
		l.changed(was.Addr)
	}
	delete(l.doubted, was.Addr)
	delete(l.resting, addr) // an adopted address may have answered a probe
	l.changed(addr)
	l.byMAC[mac] = new.lease
	l.byAddr[addr] = mac
	l.endOffer(addr)
	return new, nil
}

// Commit is Grant, but waits for the disk. Concurrent commits share one write.
func (l *Store) Commit(mac string, addr netip.Addr, until time.Time, terms Terms) error {
	written := make(chan error, 1)
	l.Grant(mac, addr, until, terms, func(_ Granted, err error) { written <- err })
	return stored(mac, addr, <-written)
}

// stored says which lease err is about.
func stored(mac string, addr netip.Addr, err error) error {
	if err != nil {
		return fmt.Errorf("lease %s to %s: %w", addr, mac, err)
	}
	return nil
}

// Release ends the machine's lease of addr and waits for the disk. The machine can get it back later.
func (l *Store) Release(mac string, addr netip.Addr) (bool, error) {
	was, err := l.end(addr, func(lease Lease) bool { return lease.MAC == mac })
	return was.MAC != "", err
}

// end ends the active lease of addr if may allows it, waits for the disk and returns the old lease.
func (l *Store) end(addr netip.Addr, may func(Lease) bool) (was Lease, err error) {
	written := make(chan error, 1)
	l.changing.Lock()
	l.mu.Lock()
	now := l.now()
	was, ok := l.byMAC[l.byAddr[addr]]
	if !ok || !now.Before(was.Until) || !may(was) {
		l.mu.Unlock()
		l.changing.Unlock()
		return Lease{}, nil
	}
	lease := was
	lease.Until = now
	lease.Seconds = 0
	l.byMAC[lease.MAC] = lease
	delete(l.doubted, addr)
	l.changed(addr)
	l.spare(lease)
	l.mu.Unlock()
	l.put(lease, "", func(err error) { written <- err })
	l.changing.Unlock()
	return was, stored(was.MAC, addr, <-written)
}

// Decline blocks an address that its client found in use. It returns false if the address was not
// offered or leased to that client, or the client declines too often.
func (l *Store) Decline(mac string, addr netip.Addr) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	if l.byAddr[addr] != mac && l.offers[addr].MAC != mac {
		return false
	}
	recent := slices.DeleteFunc(slices.Clone(l.declines[mac]), func(t time.Time) bool { return now.Sub(t) >= time.Hour })
	if len(recent) >= declinesPerHr {
		return false
	}
	if _, known := l.declines[mac]; !known && len(l.declines) >= declinesKept {
		for one := range l.declines { // any: made-up machines decline once and never come back
			delete(l.declines, one)
			break
		}
	}
	l.declines[mac] = append(recent, now)
	l.letRest(addr, now, rest{mac: mac, why: "declined by " + mac})
	return true
}

// assignable says why addr cannot be given to the machine; nil if it can. l.mu is held.
func (l *Store) assignable(addr netip.Addr, mac string, now time.Time, terms Terms) error {
	last := l.byMAC[l.byAddr[addr]]
	if !terms.Usable(addr) {
		isRenewal := last.MAC == mac && now.Before(last.Until)
		if !isRenewal || terms.Keeps == nil || !terms.Keeps(addr) {
			return ErrUnavailable
		}
	}
	if r := l.resting[addr]; now.Before(r.until) {
		foundThisClient := r.probed && (r.mac == mac || r.mac == "") // a ping does not tell who answered
		if !terms.Adopt || !foundThisClient {
			return ErrUnavailable
		}
	}
	if o, ok := l.offers[addr]; ok && o.MAC != mac && now.Before(o.Until) && !terms.Adopt {
		return ErrHeld
	}
	wasAnothers := last.MAC != "" && last.MAC != mac
	foreign := l.elsewhere[addr]
	isHeldElsewhere := foreign.MAC != mac && now.Before(foreign.Until)
	if now.Before(last.Until) {
		// Nodes that could not hear each other may both have leased it. The lease that ends later stays.
		if wasAnothers || (isHeldElsewhere && foreign.Until.After(last.Until)) {
			return ErrHeld
		}
		return nil
	}
	isOpen := Within(terms.From, addr) && !l.closed.contains(addr)
	isLastResort := Within(terms.LastResort, addr) && l.closed.isOccupied(Range{addr, addr})
	switch {
	case isHeldElsewhere:
		return ErrHeld
	case !isOpen && !isLastResort && !Within(terms.Spare, addr):
		return ErrUnavailable
	case wasAnothers && now.Before(l.doubted[addr]):
		return ErrUnavailable
	case wasAnothers && last.Until.After(terms.Heard):
		return errJustEnded
	case !l.lost.allows(mac, addr, last, terms, now):
		return errOnHold
	}
	return nil
}
