package event

import (
	"cmp"
	"container/list"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// eventsInAll is how many are kept of all machines together: some 25 MB at worst.
	eventsInAll = 32768
	// eventsShown is how many of the newest are kept a second time, in their order.
	eventsShown = 256
	// MaxPerSecond is how many a machine may cause in a second. A whole boot has fewer.
	MaxPerSecond = 40
	// A file that is not here is told so often in so long.
	MaxMissing  = 3
	missingSpan = 10 * time.Second
)

// Log remembers the last things each machine did. It is bounded three ways.
// When a new machine does not fit, the one unseen for longest goes; when an event
// does not, that machine loses its oldest, but for a few that every machine keeps. So a
// flood of made-up addresses costs memory that is spent already, which is never more
// than 30 MB.
type Log struct {
	mu       sync.Mutex
	machines int
	each     int
	all      int // events of all machines; see Bound
	few      int // of them that each machine keeps
	notify   func(Event)
	byMAC    map[string]*list.Element
	byAddr   map[netip.Addr]string
	recent   *list.List // of *trail, last seen first
	long     *list.List // those of them with more than a few events, in the same order
	stalled  map[*machineEvents]bool
	kept     int     // events in trails
	newest   []Event // a ring of the last that came, whoever's
	next     int     // where in it the next one goes
	dropped  uint64  // that came too fast
}

// machineEvents is what is remembered of one machine.
type machineEvents struct {
	mac     string
	addr    netip.Addr
	netboot time.Time // when it last asked what to boot
	uuid    string    // that it told last; events share the text
	stall   *Stall    // why it does not go on now
	seen    []Event
	long    *list.Element // in Events.long, if it is there
	second  int64         // which one came counts
	came    int
}

// NewLog remembers each events of up to machines machines. notify,
// which may be nil, is called with every new one, outside of any lock.
func NewLog(machines, each int, notify func(Event)) *Log {
	s := &Log{
		machines: machines,
		each:     each,
		notify:   notify,
		byMAC:    make(map[string]*list.Element),
		byAddr:   make(map[netip.Addr]string),
		recent:   list.New(),
		long:     list.New(),
		stalled:  make(map[*machineEvents]bool),
	}
	s.Bound(eventsInAll)
	return s
}

// Bound is how many events of all machines together may be kept, if each machine
// has one at least.
func (s *Log) Bound(all int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if all == s.all {
		return
	}
	s.all, s.few = all, max(1, all/max(1, s.machines))
	s.long.Init()
	for e := s.recent.Front(); e != nil; e = e.Next() {
		t := e.Value.(*machineEvents)
		if t.long = nil; len(t.seen) > s.few {
			t.long = s.long.PushBack(t)
		}
	}
	s.shed()
}

// shed has the machines unseen for longest lose what is too much. s.mu is held.
func (s *Log) shed() {
	for s.kept > s.all && s.long.Len() > 0 {
		t := s.long.Remove(s.long.Back()).(*machineEvents)
		t.long = nil
		s.kept -= len(t.seen) - s.few
		t.seen = slices.Clone(t.seen[len(t.seen)-s.few:])
	}
}

// Add remembers an event. One without a MAC is not kept, nor one of a file that is
// asked for again at once: firmware asks twice. Whoever asks a thousand times, or for a
// thousand files, would push out what others did here and at the other nodes: what is
// too much is counted.
func (s *Log) Add(ev Event) {
	if ev.MAC == "" {
		return
	}
	s.mu.Lock()
	t := s.machine(ev.MAC)
	if ev.UUID == t.uuid {
		ev.UUID = t.uuid
	} else if ev.UUID != "" {
		t.uuid = ev.UUID
	}
	if t.again(ev) {
		s.mu.Unlock()
		return
	}
	if t.tooFast(ev) {
		s.dropped++
		s.mu.Unlock()
		return
	}
	ev.MAC = t.mac // which events share, too
	s.keep(t, ev)
	s.mu.Unlock()
	if s.notify != nil {
		s.notify(ev)
	}
}

// again says whether an event says what others have just said. The lock is held.
func (t *machineEvents) again(ev Event) bool {
	n := len(t.seen)
	if n == 0 || ev.Step != StepAsked && ev.Step != StepMissing {
		return false
	}
	if last := &t.seen[n-1]; last.Step == ev.Step && last.Text == ev.Text && ev.At.Sub(last.At) < time.Second {
		return true
	}
	if ev.Step != StepMissing {
		return false
	}
	times := 0
	for i := range t.seen {
		if one := &t.seen[i]; one.Step == StepMissing && one.Text == ev.Text && ev.At.Sub(one.At) < missingSpan {
			times++
		}
	}
	return times >= MaxMissing
}

// tooFast counts an event, and says whether there were enough of the machine in its
// second. What this node says of it is always told. The lock is held.
func (t *machineEvents) tooFast(ev Event) bool {
	if ev.Kind == KindStall || ev.Kind == KindAlarm {
		return false
	}
	if second := ev.At.Unix(); second != t.second {
		t.second, t.came = second, 0
	}
	t.came++
	return t.came > MaxPerSecond
}

// Dropped is how many events were not kept because they came too fast.
func (s *Log) Dropped() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dropped
}

// keep puts an event behind the others of a machine. s.mu is held.
func (s *Log) keep(t *machineEvents, ev Event) {
	if len(s.newest) < eventsShown {
		s.newest = append(s.newest, ev)
	} else {
		s.newest[s.next] = ev
	}
	s.next = (s.next + 1) % eventsShown
	switch n := len(t.seen); {
	case n == s.each:
		copy(t.seen, t.seen[1:])
		t.seen = t.seen[:n-1]
		s.kept--
	case n == cap(t.seen): // by a half: most machines never fill theirs
		t.seen = append(make([]Event, 0, min(s.each, n+n/2+2)), t.seen...)
	}
	t.seen = append(t.seen, ev)
	if s.kept++; t.long == nil && len(t.seen) > s.few {
		t.long = s.long.PushFront(t)
	}
	s.shed()
}

// Of returns what is remembered of a machine, oldest first.
func (s *Log) Of(mac string) []Event {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.byMAC[mac]
	if !ok {
		return nil
	}
	return append([]Event(nil), e.Value.(*machineEvents).seen...)
}

// Recent returns the newest n events of all machines, newest first. There are no
// more than eventsShown.
func (s *Log) Recent(n int) []Event {
	s.mu.Lock()
	out := make([]Event, 0, max(0, min(n, len(s.newest))))
	for i := 1; len(out) < cap(out); i++ {
		out = append(out, s.newest[(s.next-i+eventsShown)%eventsShown])
	}
	s.mu.Unlock()
	slices.SortStableFunc(out, func(a, b Event) int { return b.At.Compare(a.At) })
	return out
}

// SetAddr notes that the machine uses addr, so that later requests from addr can
// be told as the machine's.
func (s *Log) SetAddr(mac string, addr netip.Addr) {
	if mac == "" || !addr.IsValid() || addr.IsUnspecified() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.machine(mac)
	if t.addr == addr && s.byAddr[addr] == mac {
		return
	}
	if s.byAddr[t.addr] == mac {
		delete(s.byAddr, t.addr)
	}
	t.addr = addr
	s.byAddr[addr] = mac
}

// MACAt is the machine last known to use addr, or empty.
func (s *Log) MACAt(addr netip.Addr) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byAddr[addr]
}

// SetNetboot notes that the machine asked what to boot.
func (s *Log) SetNetboot(mac string, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.machine(mac).netboot = at
}

// LastNetboot is when the machine last asked what to boot; zero when unknown.
func (s *Log) LastNetboot(mac string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.byMAC[mac]; ok {
		return e.Value.(*machineEvents).netboot
	}
	return time.Time{}
}

// machine finds or makes a machine's trail. s.mu is held.
func (s *Log) machine(mac string) *machineEvents {
	if e, ok := s.byMAC[mac]; ok {
		s.recent.MoveToFront(e)
		t := e.Value.(*machineEvents)
		if t.long != nil {
			s.long.MoveToFront(t.long)
		}
		return t
	}
	if s.recent.Len() >= s.machines {
		last := s.recent.Back()
		gone := s.recent.Remove(last).(*machineEvents)
		delete(s.byMAC, gone.mac)
		delete(s.stalled, gone)
		s.kept -= len(gone.seen)
		if gone.long != nil {
			s.long.Remove(gone.long)
		}
		if s.byAddr[gone.addr] == gone.mac {
			delete(s.byAddr, gone.addr)
		}
	}
	t := &machineEvents{mac: mac}
	s.byMAC[mac] = s.recent.PushFront(t)
	return t
}

// OnWire is a machine that was seen on the wire, with the last that it did there.
type OnWire struct {
	MAC  string
	Addr netip.Addr
	Last Event
}

// OnWire are the machines seen last, newest first.
func (s *Log) OnWire(n int) []OnWire {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []OnWire
	for e := s.recent.Front(); e != nil && len(out) < n; e = e.Next() {
		t := e.Value.(*machineEvents)
		m := OnWire{MAC: t.mac, Addr: t.addr}
		for i := len(t.seen) - 1; i >= 0; i-- {
			ev := &t.seen[i]
			if ev.Kind == KindStall || ev.Kind == KindAlarm {
				continue
			}
			if m.Last.At.IsZero() {
				m.Last = *ev
			}
			if m.Addr.IsValid() || ev.Addr.IsValid() { // what another node told says nothing of who holds what
				m.Addr = cmp.Or(m.Addr, ev.Addr)
				break
			}
		}
		if !m.Last.At.IsZero() {
			out = append(out, m)
		}
	}
	return out
}
