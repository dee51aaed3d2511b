package operators

import (
	"maps"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	addressWithheld     milestone = "a machine had to wait for an address that another still used"
	addressReused       milestone = "an address went from one machine to another"
	leaseReleased       milestone = "an admin released a lease"
	leaseOutlivedRecord milestone = "a machine was forgotten during its lease"
	leaseRestored       milestone = "a backup was restored that lacked a renewal"
)

const (
	leaseTime = 7 * 24 * time.Hour
	dhcpNode  = "n-dhcp"
)

var leasedAddresses = []string{"10.9.0.5", "10.9.0.6", "10.9.0.7"}

// lease is what a DHCP client believes.
type lease struct {
	address string
	until   time.Time
}

func (l lease) uses(address string) bool { return l.address == address && time.Now().Before(l.until) }

// lan has machines with leases of a week, whose records change meanwhile. No controller runs, so weeks are cheap.
type lan struct {
	*world
	leases, atBackup map[*host]lease
	lastUser         map[string]*host // by address
}

func TestRandomLeases(t *testing.T) { playLeases(t, sequencesOf(t, usual/5)) }

func playLeases(t *testing.T, sequences int) {
	playAll(t, sequences, usual/5, (*world).leaseAddresses, map[milestone]int{
		addressWithheld: 10, addressReused: 30, leaseReleased: 5, leaseOutlivedRecord: 30, leaseRestored: 10})
}

func (w *world) leaseAddresses() {
	l := &lan{world: w, leases: map[*host]lease{}, lastUser: map[string]*host{}}
	w.hosts = []*host{w.newHost(1), w.newHost(2), w.newHost(3)}
	w.elect(fleet.NewState(), fleet.RaiseLevel{Level: fleet.Level}, fleet.PutCluster{Cluster: fleet.Cluster{ID: "c-1"}})
	l.startNode()
	moves := []func(*host){l.renew, l.renew, l.renew, l.renew, l.readdress, l.readdress, l.readdress,
		l.forgetHost, l.release, l.backUpOrRestore}
	for step := 0; step < 60 && w.failure == ""; step++ {
		pick(w, moves)(pick(w, w.hosts))
		w.wait(w.between(0, pick(w, []time.Duration{time.Minute, 6 * time.Hour, 48 * time.Hour})))
	}
}

func (l *lan) startNode() {
	l.leader().stop()
	l.mustPropose(fleet.PutNode{Node: fleet.Node{ID: dhcpNode, Name: dhcpNode, Level: fleet.Level}})
	l.mustPropose(fleet.ClaimPool{NodeID: dhcpNode, Network: "10.9.0.0/24", First: "10.9.0.100", Last: "10.9.0.199"})
}

func (l *lan) readdress(h *host) {
	l.send(anna, "PUT /machines/"+h.mac, types.MachineRecord{Name: h.name, Address: new(pick(l.world, leasedAddresses))}, nil)
}

func (l *lan) forgetHost(h *host) {
	if l.send(anna, "DELETE /machines/"+h.mac, nil, nil) && time.Now().Before(l.leases[h].until) {
		l.count(leaseOutlivedRecord)
	}
}

// release is an admin who unplugs the machine, and frees its address.
func (l *lan) release(h *host) {
	address := l.leases[h].address
	if address == "" || !l.leases[h].uses(address) {
		return
	}
	if l.send(anna, "POST /leases/"+address+"/release", nil, nil) {
		delete(l.leases, h)
		l.count(leaseReleased)
	}
}

// renew stands in for the DHCP server. It offers the address of the record, and leaves it to the rules to refuse.
func (l *lan) renew(h *host) {
	address := ""
	l.leader().View(func(s *fleet.State) {
		if m := s.MachineByMAC(h.mac); m != nil {
			address = m.IP()
		}
	})
	if address == "" {
		return
	}
	l.mustPropose(fleet.ServeAddresses{NodeID: dhcpNode, Addresses: []string{address}})
	offer := lease{address: address, until: time.Now().Add(leaseTime)}
	_, err := l.propose(fleet.ExtendLease{MAC: h.mac, Address: address, Until: offer.until})
	l.say("%s asks for %s on %s; error: %v", h.name, address, time.Now().Format(time.DateOnly), err)
	other := l.lastUser[address]
	isTaken := other != h && l.leases[other].uses(address)
	l.leader().View(func(s *fleet.State) {
		if isTaken && s.CheckAddressesAreFree(s.MachineByMAC(h.mac), time.Now()) == nil {
			l.fail("law 15: %s may be installed with %s, which %s still uses", h.name, address, other.name)
		}
	})
	if err != nil {
		if isTaken {
			l.count(addressWithheld)
		}
		return
	}
	if isTaken {
		l.fail("law 15: %s gets %s, which %s uses until %s", h.name, address, other.name, l.leases[other].until)
	}
	if other != nil && other != h {
		l.count(addressReused)
	}
	// This is refused if the address is the same as before.
	_, _ = l.propose(fleet.EndLease{MAC: h.mac, Address: l.leases[h].address})
	l.leases[h], l.lastUser[address] = offer, h
}

func (l *lan) backUpOrRestore(*host) {
	if l.backup == nil || l.chance(40) {
		l.backUp()
		l.atBackup = maps.Clone(l.leases)
		return
	}
	l.restore()
	l.startNode()
	for h, now := range l.leases {
		then := l.atBackup[h]
		if then.address != now.address || then.until.Before(l.backup.at) {
			delete(l.leases, h) // the backup cannot know of it, so the admin restarts the machine
		} else if now.until.After(then.until) {
			l.count(leaseRestored)
		}
	}
}
