package reconciler

import (
	"context"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	// maxLateness is the longest that a working leader takes to end an allocation. A leader that is later was
	// suspended, or could not write, so the holder could not extend the allocation either.
	maxLateness = 5 * time.Minute
	// minNotice ends the extensions. Each one quarters the allocation's notice period, so together they add at most
	// a third to the first, however often the leader changes or restarts.
	minNotice = time.Second
)

// expiredInOutage reports whether an allocation that is due expired while nobody could extend it. An allocation whose
// holder was not warned yet gets its notice period from ExpireAllocation.
func (s *Steward) expiredInOutage(a *fleet.Allocation, now time.Time) bool {
	// The time in office is measured on the monotonic clock, because a host may boot with the time at which it stopped.
	inOffice := time.Since(s.leadingSince)
	return a.Warned && a.Notice >= minNotice && now.Sub(a.Until) > min(inOffice, maxLateness)
}

// extendAfterOutage gives those allocations their notice period. The new expiry is in the log, so the holder sees it
// everywhere, and the next leader keeps it.
func (s *Steward) extendAfterOutage(ctx context.Context, now time.Time) {
	type extension struct {
		pool string
		body fleet.ExtendAllocation
	}
	var extensions []extension
	s.Cluster.View(func(st *fleet.State) {
		for _, p := range st.MachinePools() {
			for _, m := range st.Members(p) {
				if !m.ExpiryIsDue(now) || !s.expiredInOutage(m.Allocation(), now) {
					continue
				}
				notice := m.Allocation().Notice
				if p.Longest > 0 { // the limit may have been lowered since
					notice = min(notice, p.Longest)
				}
				body := fleet.ExtendAllocation{MachineID: m.ID, Until: now.Add(notice), OnlyLater: true}
				extensions = append(extensions, extension{p.Name, body})
			}
		}
	})
	for _, e := range extensions {
		s.proposeAll(fleet.WithOrigin(ctx, fleet.Origin{Name: "pool " + e.pool}), []fleet.Body{e.body})
	}
}
