package api

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type listLeasesIn struct {
	All bool `query:"all" doc:"Include expired leases"`
}

type leaseAddress struct {
	Address string `path:"address" maxLength:"45"`
}

func (s *Server) leaseRoutes() {
	route(s, http.MethodGet, "/leases", 200, auth.Viewer, "List this node's leases and the addresses of known machines", s.listLeases)
	route(s, http.MethodPost, "/leases/{address}/release", 200, auth.Operator, "Release an address that this node has leased or put on hold", s.releaseLease)
}

func (s *Server) listLeases(_ context.Context, in *listLeasesIn) (*struct{ Body types.LeaseList }, error) {
	list := types.LeaseList{Leases: []types.Lease{}}
	var lent []types.Lease
	if s.cfg.Leases != nil {
		lent = s.cfg.Leases.Leases()
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			assigned := m.AssignedAddresses()
			for mac, addr := range m.Addresses {
				if assigned[mac] != addr {
					list.Leases = append(list.Leases, types.Lease{Address: addr, State: shared.LeaseKept, MAC: mac, MachineID: m.ID, Machine: m.Name})
				}
			}
			for mac, addr := range assigned {
				list.Leases = append(list.Leases, types.Lease{Address: addr, State: shared.LeaseKept, MAC: mac, MachineID: m.ID, Machine: m.Name, Why: "assigned manually"})
			}
		}
		for _, l := range st.LongLeases() {
			if !st.IsRenewed(l) && st.LongLease(l.Address, s.cfg.Now()) != nil {
				list.Leases = append(list.Leases, restingLease(st, l))
			}
		}
		for _, l := range lent {
			long := st.LongLease(l.Address, s.cfg.Now())
			isOfBMC := long != nil && long.BMC && long.MAC == l.MAC
			if isOfBMC || (l.State == shared.LeaseReserved && st.MachineByAddress(l.Address) != nil) {
				continue // already listed
			}
			if m := st.MachineByMAC(l.MAC); m != nil {
				l.MachineID, l.Machine = m.ID, m.Name
				if (m.Addresses[l.MAC] == l.Address || m.AssignedAddresses()[l.MAC] == l.Address) && l.State != shared.LeaseResting {
					continue // a lease from before it was known
				}
			}
			if l.State == shared.LeaseEnded && !in.All {
				continue
			}
			l.Node = s.cfg.Name
			list.Leases = append(list.Leases, l)
		}
	})
	slices.SortStableFunc(list.Leases, func(a, b types.Lease) int {
		return cmp.Or(parsed(a.Address).Compare(parsed(b.Address)), cmp.Compare(a.MAC, b.MAC))
	})
	return &struct{ Body types.LeaseList }{list}, nil
}

// releaseLease changes this node's lease table, which is not replicated so that unknown clients cost
// the cluster nothing. The action therefore goes to the node's log, not the audit.
func (s *Server) releaseLease(ctx context.Context, in *leaseAddress) (*struct{ Body types.Lease }, error) {
	addr, err := netip.ParseAddr(in.Address)
	if err != nil || !addr.Is4() {
		return nil, types.NewProblem(http.StatusBadRequest, fmt.Sprintf("%.60q is not an IPv4 address", in.Address))
	}
	var owner *fleet.Machine
	var resting *types.Lease
	s.cfg.Cluster.View(func(st *fleet.State) {
		owner = st.MachineByAddress(addr.String())
		long := st.LongLease(addr.String(), time.Time{}) // also one that has run out
		if long != nil && !st.IsRenewed(long) {
			resting = new(restingLease(st, long))
		}
		former := st.FormerUser(addr.String(), s.cfg.Now())
		if long == nil && former != nil {
			resting = &types.Lease{Address: addr.String(), State: shared.LeaseResting, MAC: former.TargetMAC(),
				MachineID: former.ID, Machine: former.Name, Why: "a previous lease may still be in use"}
		}
	})
	if resting != nil { // every node knows this one
		_, err := s.cfg.Cluster.Propose(ctx, fleet.EndLease{MAC: resting.MAC, Address: resting.Address, ByHand: true})
		return &struct{ Body types.Lease }{*resting}, err
	}
	if owner != nil {
		return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("%s is assigned to machine %s; forget the machine to free the address", addr, owner.Name))
	}
	var was types.Lease
	ok := false
	if s.cfg.Leases != nil {
		if was, ok, err = s.cfg.Leases.Release(addr); err != nil {
			return nil, err
		}
	}
	if !ok {
		return nil, types.NewProblem(http.StatusNotFound, fmt.Sprintf("node %s has no lease for %s; release the address on the node that leased it", s.cfg.Name, addr))
	}
	c := auth.CallerOf(ctx)
	s.log.Info("address released manually", slog.String("address", was.Address), slog.String("was", was.State), slog.String("mac", was.MAC),
		slog.String("by", c.Name), slog.String("from", c.From))
	was.Node = s.cfg.Name
	return &struct{ Body types.Lease }{was}, nil
}

// restingLease is a long lease of an address that its card is no longer meant to have, or a BMC's reservation.
func restingLease(st *fleet.State, l *fleet.LongLease) types.Lease {
	if l.BMC {
		return types.Lease{Address: l.Address, State: shared.LeaseKept, MAC: l.MAC, Why: "registered BMC"}
	}
	row := types.Lease{Address: l.Address, State: shared.LeaseResting, MAC: l.MAC, Until: l.FreeAt(), Why: "a previous long-term lease may still be in use"}
	if m := st.MachineByMAC(l.MAC); m != nil {
		row.MachineID, row.Machine = m.ID, m.Name
	}
	return row
}

func parsed(addr string) netip.Addr {
	a, _ := netip.ParseAddr(addr) // invalid addresses sort first
	return a
}
