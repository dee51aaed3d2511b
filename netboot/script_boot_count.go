package netboot

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
)

// oneBoot is how long firmware may take to get from one entry of its boot order to the next.
const oneBoot = 10 * time.Minute

// continuesBoot reports whether a machine's last script was for the same boot. Firmware that fails over one IP version
// goes on to the other, and must not reach the limit of boots twice as fast.
func (s *scripts) continuesBoot(m Machine, d Decision) bool {
	seen := s.events.Of(m.MAC)
	if s.loaders.Elsewhere != nil {
		seen = slices.Concat(seen, s.loaders.Elsewhere(m.MAC))
		slices.SortStableFunc(seen, func(a, b event.Event) int { return a.At.Compare(b.At) })
	}
	var first event.Event // of a boot that has not tried the other version
	follows := func(e event.Event) bool {
		return e.At.Sub(first.At) < oneBoot && e.Action == first.Action && e.Addr.Is6() != first.Addr.Is6()
	}
	for _, e := range seen {
		switch {
		case e.Step != event.StepScript, !e.At.After(d.ReportedAt):
		case follows(e):
			first = event.Event{}
		default:
			first = e
		}
	}
	return follows(event.Event{At: s.now(), Addr: m.Addr, Action: d.Action})
}
