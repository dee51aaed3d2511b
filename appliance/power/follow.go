package power

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// A BMC on DHCP may turn up at another address. It is looked for in its own BMC network and at its own port,
// and moved once it has logged in there and given the identity that was kept.
//
// A login goes only where it tells a stranger nothing: to the holder of the pinned key, or to the address
// of another machine's BMC. So BMCs with IPMI or with a shared certificate are followed only when they
// swap addresses. That is done here; follow_search.go finds the others.

const (
	maxSwapped = 64 // BMCs that pass their addresses round in one circle
	// refusalLife is how long an address is left alone that has refused a login, since BMCs lock accounts.
	refusalLife = time.Hour
	moveTimeout = 30 * time.Second
)

// sighting records that a machine's BMC was seen at an address other than its stored address.
type sighting struct {
	m    *fleet.Machine
	addr netip.Addr
}

// followSwap looks who has taken the BMC's address, who has taken that one's, and so on, and moves them all.
// It reports whether the machine's own BMC was among them. failure is how the last contact ended.
func (j *job) followSwap(ctx context.Context, failure error) bool {
	kind := bmc.KindOf(failure)
	taken := kind == bmc.KindCertificate || kind == fleet.ProblemIdentity
	own, ok := followedPlace(j.m)
	if !taken || !ok || j.pinAt == nil || j.via.step.NeedsProof {
		return false
	}
	var swapped []sighting
	for addr := own.At.Addr(); len(swapped) < maxSwapped; {
		holder := j.strayAt(ctx, own, addr)
		if holder == nil || slices.ContainsFunc(swapped, func(s sighting) bool { return s.m.ID == holder.ID }) {
			break
		}
		swapped = append(swapped, sighting{holder, addr})
		home, _ := bmc.PlaceOf(holder)
		addr = home.At.Addr()
	}

	// A move ends the work on its machine, which may be doing the same for this one.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveTimeout)
	defer cancel()
	for _, s := range swapped {
		j.move(ctx, s)
	}
	moved := false
	j.Cluster.View(func(s *fleet.State) {
		m := s.Machine(j.m.ID)
		moved = m != nil && m.BMC != j.m.BMC
	})
	return moved
}

// followedPlace reports false for a BMC that is not followed.
func followedPlace(m *fleet.Machine) (bmc.Place, bool) {
	if !m.Power.CanBeFollowed() {
		return bmc.Place{}, false
	}
	return bmc.PlaceOf(m)
}

// strayAt returns the machine whose BMC answers at addr, though it is on record elsewhere, or nil.
func (j *job) strayAt(ctx context.Context, own bmc.Place, addr netip.Addr) *fleet.Machine {
	candidates := slices.DeleteFunc(j.neighbours(own), func(m *fleet.Machine) bool {
		place, _ := bmc.PlaceOf(m)
		return place.At.Addr() == addr
	})
	if len(candidates) == 0 {
		return nil
	}
	if own.Protocol == bmc.Redfish {
		via, ok := j.searchRoute(j.m, own.At.Addr())
		if !ok {
			return nil
		}
		pin := j.pinAt(ctx, via.path.Dial, netip.AddrPortFrom(addr, own.At.Port()))
		candidates = slices.DeleteFunc(candidates, func(m *fleet.Machine) bool { return pin == "" || m.Power.Pin != pin })
		if len(candidates) == 0 {
			return nil
		}
		if pin != j.m.Power.Pin { // the login would fail at the certificate
			return candidates[0]
		}
	}
	seen, ok := j.identityAt(ctx, sighting{j.m, addr})
	if !ok {
		return nil
	}
	var holder *fleet.Machine
	j.Cluster.View(func(s *fleet.State) {
		for _, m := range candidates {
			complete := m.Power.CompleteIdentity(seen)
			if m.Power.Identity.Key() == complete.Key() && s.WeighBMC(m, complete).Allows() {
				holder = m
			}
		}
	})
	return holder
}

// neighbours lists the machines that could have swapped addresses with this one, and the machine itself.
// An IPMI login shows the user's name, so they have to share that.
func (j *job) neighbours(own bmc.Place) (found []*fleet.Machine) {
	j.Cluster.View(func(s *fleet.State) {
		network := s.BMCNetworkOf(own.At.Addr())
		for _, m := range s.SwitchedMachines() {
			place, ok := followedPlace(m)
			alike := ok && place.Protocol == own.Protocol && place.At.Port() == own.At.Port()
			sameUser := own.Protocol == bmc.Redfish || m.BMCUser == j.m.BMCUser
			if alike && sameUser && s.BMCNetworkOf(place.At.Addr()) == network {
				found = append(found, m)
			}
		}
	})
	return found
}

// identityAt logs in with the machine's account and pin, and reports whether that has worked.
func (c *Controller) identityAt(ctx context.Context, s sighting) (fleet.BMCIdentity, bool) {
	own := &job{Controller: c, m: s.m}
	t, err := own.target(ctx)
	if err != nil {
		return fleet.BMCIdentity{}, false
	}
	sameNetwork := false
	c.Cluster.View(func(st *fleet.State) { sameNetwork = st.BMCNetworkOf(s.addr) == own.network })
	takesAnyKey := t.Protocol != bmc.IPMI && t.Pin == "" // that was allowed only for the address on record
	if !sameNetwork || takesAnyKey {
		return fleet.BMCIdentity{}, false
	}
	via, ok := c.searchRoute(s.m, t.Addr)
	if !ok {
		return fleet.BMCIdentity{}, false
	}
	t.Addr = s.addr
	t.Dial = via.path.Dial
	host := siteAddr{via.site, netip.AddrPortFrom(s.addr, 0)}
	done, err := c.takeTurnAt(ctx, via.site, t)
	if err != nil {
		return fleet.BMCIdentity{}, false
	}
	defer done()
	if at, ok := c.refusedAt.Load(host); ok && time.Since(at.(time.Time)) < refusalLife {
		return fleet.BMCIdentity{}, false
	}
	d, err := c.open(ctx, t)
	if bmc.KindOf(err) == bmc.KindPassword {
		c.refusedAt.Store(host, time.Now())
	}
	if err != nil {
		return fleet.BMCIdentity{}, false
	}
	defer func() { _ = d.Close() }()
	system, err := bmc.ReadSystem(ctx, d)
	return system.Identity(), err == nil
}

// move stores the new address if the BMC there is the machine's, and reports whether it has.
func (c *Controller) move(ctx context.Context, s sighting) bool {
	seen, ok := c.identityAt(ctx, s)
	if !ok {
		return false
	}
	place, _ := bmc.PlaceOf(s.m)
	place.At = netip.AddrPortFrom(s.addr, place.At.Port())
	_, err := c.Cluster.Propose(ctx, fleet.MoveBMC{MachineID: s.m.ID, From: s.m.BMC, To: place.String(), Identity: seen})
	if err != nil { // it is another BMC with the same certificate, or has been moved already
		return false
	}
	c.Log.Info("BMC address changed; updated the machine record", "machine", s.m.Name, "from", s.m.BMC, "to", place.String())
	return true
}
