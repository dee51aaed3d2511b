package operators

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/presence"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	addressFollowed milestone = "a view followed a new lease"
	oldLeaseReused  milestone = "another host took a machine's old lease"
	secondAddress   milestone = "a machine answered at two addresses"
	addressTaken    milestone = "a machine lost its address to another machine"
	claimForged     milestone = "another host's address was requested in a machine's name"
)

const strangerMAC = "02:00:00:00:00:99"

// routerLAN is a network on which another DHCP server changes the leases of installed machines.
type routerLAN struct {
	*world
	newest   netip.Addr
	users    map[netip.Addr]string // the MAC that answers at each address
	hints    map[string][]netip.Addr
	replies  map[netip.Addr][]string
	dropNext map[netip.Addr]bool

	shown     map[*host]netip.Addr
	changedAt map[*host]time.Time
	had       map[*host][]netip.Addr
	takenAt   map[netip.Addr]time.Time
}

func TestRandomAddresses(t *testing.T) { playAddresses(t, sequencesOf(t, usual/5)) }

func playAddresses(t *testing.T, sequences int) {
	playAll(t, sequences, usual/5, (*world).changeAddresses, map[milestone]int{
		addressFollowed: 80, oldLeaseReused: 50, secondAddress: 50, claimForged: 50, addressTaken: 20})
}

func (w *world) changeAddresses() {
	l := &routerLAN{world: w, newest: netip.MustParseAddr("10.9.0.9"), users: map[netip.Addr]string{},
		hints: map[string][]netip.Addr{}, replies: map[netip.Addr][]string{}, dropNext: map[netip.Addr]bool{},
		shown: map[*host]netip.Addr{}, changedAt: map[*host]time.Time{}, had: map[*host][]netip.Addr{},
		takenAt: map[netip.Addr]time.Time{}}
	w.newRoll(3)
	for _, h := range w.hosts {
		l.reserve(h)
		l.shown[h] = l.newest
	}
	w.leader().stop() // the power controller has nothing more to do
	ctx, stop := context.WithCancel(w.ctx)
	defer stop()
	watcher := presence.Watcher{Cluster: w.leader(), RollCall: l, ARP: l,
		Networks: func() []presence.Network { return []presence.Network{{Prefix: netip.MustParsePrefix("10.9.0.0/16")}} }}
	w.controllers.Go(func() { _ = watcher.Run(ctx) })
	w.wait(time.Minute)
	moves := []func(*host){l.changeLease, l.changeLease, l.reserve, l.addAddress, l.forgeRequest, l.editRecord, l.unplug, l.loseFrame,
		l.takeOldLease}
	for step := 0; step < 25 && w.failure == ""; step++ {
		pick(w, moves)(pick(w, w.hosts))
		w.wait(w.between(0, 70*time.Second))
		l.checkAddresses()
	}
}

func (l *routerLAN) unusedAddress() netip.Addr {
	l.newest = l.newest.Next()
	return l.newest
}

func (l *routerLAN) answerAt(h *host, addr netip.Addr) {
	l.say("%s answers at %s", h.name, addr)
	l.users[addr] = h.mac
	l.had[h] = append(l.had[h], addr)
	l.changedAt[h] = time.Now()
}

func (l *routerLAN) answers(h *host) bool {
	return slices.ContainsFunc(l.had[h], func(a netip.Addr) bool { return l.users[a] == h.mac })
}

func (l *routerLAN) unplug(h *host) {
	l.say("%s gives up its addresses", h.name)
	for _, addr := range l.had[h] {
		if l.users[addr] != h.mac {
			continue
		}
		delete(l.users, addr)
		if l.chance(40) {
			l.users[addr] = strangerMAC
			l.count(oldLeaseReused)
		}
	}
}

func (l *routerLAN) changeLease(h *host) {
	l.unplug(h)
	l.addAddress(h)
}

// takeOldLease moves the machine to an address that another machine has given up.
func (l *routerLAN) takeOldLease(h *host) {
	for _, other := range l.hosts {
		if addr := l.shown[other]; other != h && addr.IsValid() && l.users[addr] == "" {
			l.unplug(h)
			l.answerAt(h, addr)
			l.takenAt[addr] = time.Now()
			l.hints[h.mac] = append(l.hints[h.mac], addr)
			return
		}
	}
}

func (l *routerLAN) addAddress(h *host) {
	if l.answers(h) {
		l.count(secondAddress)
	}
	l.answerAt(h, l.unusedAddress())
	l.hints[h.mac] = append(l.hints[h.mac], l.newest)
}

// reserve moves the machine to the address in its record, without a packet that the node overhears.
func (l *routerLAN) reserve(h *host) {
	l.unplug(h)
	l.editRecord(h)
	l.answerAt(h, l.newest)
}

func (l *routerLAN) editRecord(h *host) {
	if l.answers(h) && l.users[l.shown[h]] != h.mac {
		return // the record may be the only trace of where the machine is
	}
	l.must(anna, "PUT /machines/"+h.mac, types.MachineRecord{Address: new(l.unusedAddress().String())})
}

func (l *routerLAN) forgeRequest(h *host) {
	l.users[l.unusedAddress()] = strangerMAC
	l.hints[h.mac] = slices.Insert(l.hints[h.mac], 0, l.newest)
	l.count(claimForged)
}

func (l *routerLAN) loseFrame(h *host) { l.dropNext[l.shown[h]] = true }

func (l *routerLAN) checkAddresses() {
	for _, m := range l.listMachines(anna) {
		h := l.hostOf[m.ID]
		before := l.shown[h]
		now, _ := netip.ParseAddr(m.CurrentAddress) // invalid if it has lost its address
		isSettled := l.answers(h) && time.Since(l.changedAt[h]) > time.Minute
		isOthers := !slices.Contains([]string{"", h.mac, strangerMAC}, l.users[now])
		switch {
		case isOthers && time.Since(l.takenAt[now]) > 2*time.Minute:
			l.fail("invariant 18: %s is still shown at %s, where another machine answers", h.name, now)
		case !now.IsValid() && !isSettled && l.users[before] != h.mac:
			l.count(addressTaken)
		case !slices.Contains(l.had[h], now):
			l.fail("invariant 18: %s is shown at %s, where it never answered", h.name, now)
		case now != before && l.users[before] == h.mac:
			l.fail("invariant 18: %s is shown at %s, but still answers at %s", h.name, now, before)
		case isSettled && l.users[now] != h.mac:
			l.fail("invariant 18: %s is still shown at %s after a minute", h.name, now)
		case now != before:
			l.count(addressFollowed)
		}
		l.shown[h] = now
	}
}

func (l *routerLAN) Track([]string) {}

func (l *routerLAN) Ask(addr netip.Addr) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users[addr] != "" && !l.dropNext[addr] {
		l.replies[addr] = append(l.replies[addr], l.users[addr])
	}
	delete(l.dropNext, addr)
	return true
}

func (l *routerLAN) Answers() map[netip.Addr]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	answers := map[netip.Addr]bool{}
	for addr := range l.replies {
		answers[addr] = true
	}
	clear(l.replies)
	return answers
}

func (l *routerLAN) Hints(mac string) []netip.Addr {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.hints[mac])
}

func (l *routerLAN) Replies(mac string, addr netip.Addr) (count int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, sender := range l.replies[addr] {
		if sender == mac {
			count++
		}
	}
	return count
}

func (l *routerLAN) Responders() map[netip.Addr][]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.replies)
}
