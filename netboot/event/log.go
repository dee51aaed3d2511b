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
	// eventsInAll is the default limit for all machines together: about 25 MB at worst.
	eventsInAll = 32768
	// eventsShown is the size of the ring behind Recent.
	eventsShown = 256
	// MaxPerSecond is how many a machine may cause in a second. A whole boot has fewer.
	MaxPerSecond = 40
	// The same missing file is recorded MaxMissing times per missingSpan.
	MaxMissing  = 3
	missingSpan = 10 * time.Second
)

// Log keeps each machine's latest events. It limits machines, events per machine and events in total,
// so even a flood of forged MACs takes at most 30 MB. The least recently seen machine is evicted
// first, or cut down to the few events that every machine keeps.
type Log struct {
	mu       sync.Mutex
	machines int
	each     int
	all      int // events of all machines; see Bound
	few      int // of them that each machine keeps
	notify   func(Event)
	byMAC    map[string]*list.Element
	byAddr   map[netip.Addr]string
	recent   *list.List // of *machineEvents, last seen first
	long     *list.List // those of them with more than a few events, in the same order
	stalled  map[*machineEvents]bool
	kept     int     // total number of events
	newest   []Event // a ring of the latest events of all machines
	next     int     // where in it the next one goes
	dropped  uint64  // that came too fast

	strangers list.List // the part of recent that maxStrangers limits, in the same order
}

// machineEvents is what is remembered of one machine.
type machineEvents struct {
	mac     string
	addr    netip.Addr
	netboot time.Time // when it last asked what to boot
	uuid    string    // the last one reported; events share the string
	stall   *Stall    // nil unless it is stalled
	seen    []Event
	long    *list.Element // its element in Log.long, if any
	second  int64         // the second in which came is counted
	came    int

	stranger *list.Element // its element in Log.strangers, if any
}

// NewLog returns a log with these limits. notify, if not nil, gets every new event, outside any lock.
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

// Bound sets the limit on all events together. Every machine keeps at least one.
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

// shed trims the least recently seen machines until the total fits. s.mu is held.
func (s *Log) shed() {
	for s.kept > s.all && s.long.Len() > 0 {
		t := s.long.Remove(s.long.Back()).(*machineEvents)
		t.long = nil
		s.kept -= len(t.seen) - s.few
		t.seen = slices.Clone(t.seen[len(t.seen)-s.few:])
	}
}

// Add records an event, unless it has no MAC or repeats a request (firmware asks twice). Events over
// the rate limit are only counted, so that one client cannot flood this log and those of peers.
func (s *Log) Add(ev Event) {
	if ev.MAC == "" {
		return
	}
	s.mu.Lock()
	var t *machineEvents
	if ev.Stranger {
		t = s.stranger(ev.MAC)
	} else {
		t = s.machine(ev.MAC)
	}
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
	ev.MAC = t.mac // share this string too
	s.keep(t, ev)
	s.mu.Unlock()
	if s.notify != nil {
		s.notify(ev)
	}
}

// again reports whether an event repeats recent ones. The lock is held.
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

// tooFast applies the machine's rate limit, except to stalls and alarms. The lock is held.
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

// keep appends an event. s.mu is held.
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
	case n == cap(t.seen): // grow by half: most machines never reach the limit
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

// Recent returns the latest n events of all machines, newest first, at most eventsShown.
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

// SetAddr notes that the machine uses addr, so that later requests can be attributed to it.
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

// AddrOf is the address that the machine was last known to use, if any.
func (s *Log) AddrOf(mac string) netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.byMAC[mac]; ok {
		return e.Value.(*machineEvents).addr
	}
	return netip.Addr{}
}

// LastKind is the kind of the machine's last boot step, or empty.
func (s *Log) LastKind(mac string) Kind {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.byMAC[mac]; ok {
		for _, ev := range slices.Backward(e.Value.(*machineEvents).seen) {
			if ev.Step != "" && ev.Kind != KindStall {
				return ev.Kind
			}
		}
	}
	return ""
}

// machine finds or creates a machine's entry. s.mu is held.
func (s *Log) machine(mac string) *machineEvents {
	e, ok := s.byMAC[mac]
	if !ok {
		e = s.recent.PushFront(&machineEvents{mac: mac})
		s.byMAC[mac] = e
	}
	t := s.touch(e)
	if t.stranger != nil {
		s.strangers.Remove(t.stranger)
		t.stranger = nil
	}
	for s.recent.Len()-s.strangers.Len() > s.machines {
		s.evict(s.recent.Back().Value.(*machineEvents))
	}
	return t
}

// touch makes an element of recent the most recently seen. s.mu is held.
func (s *Log) touch(e *list.Element) *machineEvents {
	s.recent.MoveToFront(e)
	t := e.Value.(*machineEvents)
	if t.long != nil {
		s.long.MoveToFront(t.long)
	}
	return t
}

// evict forgets a machine. s.mu is held.
func (s *Log) evict(gone *machineEvents) {
	s.recent.Remove(s.byMAC[gone.mac])
	delete(s.byMAC, gone.mac)
	delete(s.stalled, gone)
	s.kept -= len(gone.seen)
	if gone.long != nil {
		s.long.Remove(gone.long)
	}
	if gone.stranger != nil {
		s.strangers.Remove(gone.stranger)
	}
	if s.byAddr[gone.addr] == gone.mac {
		delete(s.byAddr, gone.addr)
	}
}

// SeenClient is a machine seen on the network, with its last event.
type SeenClient struct {
	MAC  string
	Addr netip.Addr
	Last Event
}

// SeenClients returns the n most recently seen machines, newest first.
func (s *Log) SeenClients(n int) []SeenClient {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []SeenClient
	for e := s.recent.Front(); e != nil && len(out) < n; e = e.Next() {
		t := e.Value.(*machineEvents)
		m := SeenClient{MAC: t.mac, Addr: t.addr}
		for i := len(t.seen) - 1; i >= 0; i-- {
			ev := &t.seen[i]
			if ev.Kind == KindStall || ev.Kind == KindAlarm {
				continue
			}
			if m.Last.At.IsZero() {
				m.Last = *ev
			}
			if m.Addr.IsValid() || ev.Addr.IsValid() { // a peer's log has addresses only in its events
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
