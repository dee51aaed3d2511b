package power

import (
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAHeldRequestWaitsAndThenBegins(t *testing.T) {
	t.Parallel()
	var released atomic.Bool
	var held atomic.Int32
	r := newRig(t, 1, func(c *Controller) {
		c.Hold = func(m *fleet.Machine) bool {
			if m.Power.Request == nil || m.Power.Request.Action != fleet.PowerCycle || released.Load() {
				return false
			}
			held.Add(1)
			return true
		}
	})
	h := r.add("redfish", true)
	r.cycle(h)
	r.Until("the request has been held for several scans", func() bool { return held.Load() > 10 })
	if got := h.history(); got != "" {
		t.Errorf("got %q, want nothing done to the machine", got)
	}
	released.Store(true)
	r.Until("the machine is switched", func() bool { return h.history() != "" })
}
