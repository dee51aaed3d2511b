package netboot

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot/lease"
)

// Reservation is an address that the operator has set aside for one machine, known or not.
type Reservation struct {
	Machine string // a MAC, a UUID, or a known machine's serial number
	Addr    netip.Addr
	Options Options // override those of its network
}

// Owner is a known machine that a reservation by UUID or serial number is for.
type Owner struct {
	Name string
	Card string // the MAC that its agent last reported from: the boot card
}

// Record is what a known machine's record says about one of its cards.
type Record struct {
	Options Options // override those of its network, and yield to those of a reservation
	// Shared is what the record has from the reservation of some node. Its options yield to Options.
	Shared Reservation
	// Bond lists the other ports of the NIC's bond. They share its address.
	Bond []string
	// Replaced lists the NICs of a dead machine whose address this NIC has taken over. Their leases of it have ended.
	Replaced []string
}

// sameClient returns the other NICs whose leases do not keep this NIC from its address.
func (r Record) sameClient() []string { return slices.Concat(r.Bond, r.Replaced) }

const (
	// reservedTo is how long one card of an unknown machine keeps the reservation from its other cards.
	reservedTo = time.Hour
	// ownersFor is how long owners are cached; every packet needs them.
	ownersFor = time.Second
)

// reservations adds the configured reservations to a Fleet. For a known machine, replicated state
// decides which card gets a reservation by UUID or serial number, so all nodes agree. For an unknown
// one, each node picks the card that asks first.
type reservations struct {
	Fleet
	owners func(ids []string) map[string][]Owner // see Config.Owners; may be nil
	record func(mac string) Record               // see Config.Record; may be nil
	leases *lease.Store
	now    func() time.Time
	list   atomic.Pointer[reservationList]

	mu    sync.Mutex
	cards map[string]cardAsked // holders of reservations, by UUID
	known map[string][]Owner
	asked time.Time // when known was loaded
}

// reservationList indexes the configured reservations. A reload replaces it whole.
type reservationList struct {
	byMAC      map[string]netip.Addr
	byID       map[string]netip.Addr // lower case
	ids        []string              // of byID, as they were configured
	addrs      []netip.Addr          // all reserved addresses
	next       []netip.Addr          // the servers that boot some of the machines
	configured map[netip.Addr]string // Reservation.Machine
	options    map[netip.Addr]Options
}

type cardAsked struct {
	mac   string
	asked time.Time
}

// reserve adds the reservations to what the fleet says.
func reserve(f Fleet, all []Reservation, owners func([]string) map[string][]Owner, leases *lease.Store, now func() time.Time) (*reservations, error) {
	r := &reservations{Fleet: f, owners: owners, leases: leases, now: now, cards: map[string]cardAsked{}}
	if err := r.set(all); err != nil {
		return nil, err
	}
	return r, nil
}

// SetReservations replaces the reservations of a running server. On error the old ones stay.
func (s *Server) SetReservations(all []Reservation) error { return s.reserved.set(all) }

// set replaces the list. It keeps cards: a running system renews its lease without sending its UUID.
func (r *reservations) set(all []Reservation) error {
	list := &reservationList{byMAC: map[string]netip.Addr{}, byID: map[string]netip.Addr{}, configured: map[netip.Addr]string{}, options: map[netip.Addr]Options{}}
	for _, one := range all {
		if !one.Addr.Is4() || slices.Contains(list.addrs, one.Addr) {
			return fmt.Errorf("cannot reserve %s for %.60q: the address is already reserved or is not IPv4", one.Addr, one.Machine)
		}
		mac, isMAC := ParseMAC(one.Machine)
		if isMAC {
			list.byMAC[mac] = one.Addr
		}
		// Twelve bare digits can be a MAC or a serial number, so they match both.
		if !isMAC || !strings.ContainsAny(one.Machine, ":-. ") {
			id := strings.ToLower(one.Machine)
			list.byID[id] = one.Addr
			list.ids = append(list.ids, id)
		}
		list.addrs = append(list.addrs, one.Addr)
		list.configured[one.Addr] = one.Machine
		list.options[one.Addr] = one.Options
		if next := one.Options.NextServer; next.IsValid() {
			list.next = append(list.next, next)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list.Store(list)
	r.known = nil
	return nil
}

// saw notes the card of an unknown machine whose UUID has a reservation. r may be nil.
func (r *reservations) saw(m Machine) {
	if r == nil || len(r.list.Load().byID) == 0 {
		return
	}
	for _, uuid := range m.UUIDs() {
		if _, ok := r.list.Load().byID[uuid]; ok && len(r.ownersOf(uuid)) == 0 {
			r.claim(uuid, m.MAC)
		}
	}
}

// ownersOf returns the known machines with this id. The first gets the address.
func (r *reservations) ownersOf(id string) []Owner {
	if r.owners == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := r.now(); r.known == nil || now.Sub(r.asked) >= ownersFor {
		r.known, r.asked = r.owners(r.list.Load().ids), now
	}
	return r.known[id]
}

// claim gives the reservation for an id to a card, unless another has asked recently.
func (r *reservations) claim(id, mac string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c, now := r.cards[id], r.now(); c.mac == mac || c.mac == "" || now.Sub(c.asked) >= reservedTo {
		r.cards[id] = cardAsked{mac: mac, asked: now}
	}
}

// card is the MAC that holds the reservation for an id; empty if none does yet.
func (r *reservations) card(id string) string {
	if owners := r.ownersOf(id); len(owners) > 0 {
		return owners[0].Card
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cards[id].mac
}

// reserved is the address that the configuration names for the machine with that card.
func (r *reservations) reserved(list *reservationList, mac string) (netip.Addr, bool) {
	if addr, ok := list.byMAC[mac]; ok {
		return addr, true
	}
	for _, id := range list.ids {
		if r.card(id) == mac {
			return list.byID[id], true
		}
	}
	return netip.Addr{}, false
}

// reservedForBond is reserved for any port of the NIC's bond.
func (r *reservations) reservedForBond(list *reservationList, mac string) (netip.Addr, bool) {
	addr, ok := r.reserved(list, mac)
	if ok || len(list.addrs) == 0 {
		return addr, ok
	}
	for _, port := range r.recordOf(mac).Bond {
		if addr, ok := r.reserved(list, port); ok {
			return addr, true
		}
	}
	return netip.Addr{}, false
}

// heldByAnother reports whether a client outside the NIC's bond has a provisional lease of the address.
func (r *responder) heldByAnother(addr netip.Addr, mac string) bool {
	if !r.leases.ProvisionallyHeld(addr, mac) {
		return false
	}
	isHolder := func(port string) bool { return !r.leases.ProvisionallyHeld(addr, port) }
	return !slices.ContainsFunc(r.reserved.recordOf(mac).sameClient(), isHolder)
}

// optionsFor returns a machine's own options, even while its address is not free. r may be nil.
func (r *reservations) optionsFor(mac string) Options {
	if r == nil {
		return Options{}
	}
	list := r.list.Load()
	addr, _ := r.reservedForBond(list, mac)
	record := r.recordOf(mac)
	return record.Shared.Options.override(record.Options).override(list.options[addr])
}

func (r *reservations) recordOf(mac string) Record {
	if r == nil || r.record == nil {
		return Record{}
	}
	return r.record(mac)
}

// Address returns the machine's reserved address, or else its fixed one.
func (r *reservations) Address(mac string) (netip.Addr, bool) {
	kept, known := r.Fleet.Address(mac)
	addr, ok := r.reservedForBond(r.list.Load(), mac)
	if !ok || known && kept == addr {
		return kept, known
	}
	// An address in use is not taken away. The machine gets it once it is free.
	// That the machine's own record has it from a reservation is no reason to wait.
	record := r.recordOf(mac)
	taken := r.Fleet.Taken(addr) && record.Shared.Addr != addr
	held, lent := r.leases.At(addr)
	isOwn := held.MAC == mac || slices.Contains(record.Bond, held.MAC)
	lentToAnother := lent && !isOwn && r.leases.Now().Before(held.Until)
	if taken || lentToAnother {
		return kept, known
	}
	return addr, true
}

// alarms are the reservations that more than one machine claims.
func (r *reservations) alarms() (out []service.Report) {
	list := r.list.Load()
	for _, id := range list.ids {
		owners := r.ownersOf(id)
		if len(owners) < 2 {
			continue
		}
		var names []string
		for _, o := range owners {
			names = append(names, o.Name)
		}
		addr := list.byID[id]
		text := fmt.Sprintf("%d machines match the reservation of %s for %s: %s; %s was seen first and has the address. Reserve it by MAC address, or assign addresses to the other machines with lpmos machine set --address",
			len(owners), addr, clip(list.configured[addr]), strings.Join(names, ", "), owners[0].Name)
		out = append(out, service.NetbootAlarm("reservation "+addr.String(), text))
	}
	return out
}

// Taken reports whether an unknown client may not have the address.
func (r *reservations) Taken(addr netip.Addr) bool {
	list := r.list.Load()
	return slices.Contains(list.addrs, addr) || slices.Contains(list.next, addr) || r.Fleet.Taken(addr)
}

// table lists the reservations for display.
func (r *reservations) table() []lease.Holding {
	list := r.list.Load()
	macs := map[netip.Addr]string{}
	for mac, a := range list.byMAC {
		macs[a] = mac
	}
	for id, a := range list.byID {
		if card := r.card(id); card != "" || macs[a] == "" {
			macs[a] = card
		}
	}
	var out []lease.Holding
	for _, a := range list.addrs {
		out = append(out, lease.Holding{Addr: a, State: lease.Reserved, MAC: macs[a], Why: "for " + clip(list.configured[a])})
	}
	return out
}
