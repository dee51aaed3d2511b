package operators

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// tenancy is what people have been told about a machine of the pool. The pool's approval takes the place of the
// consents of law 1.
type tenancy struct {
	approved []string // serials
	holder   string
	until    time.Time
	// asked says that the holder has asked for an install or a restart.
	asked bool
}

// heldBy is empty once the time is up, though the machine may not have been taken away yet.
func (t *tenancy) heldBy() string {
	if !t.until.IsZero() && !time.Now().Before(t.until) {
		return ""
	}
	return t.holder
}

// judgeHandOut is called when a person is told that they hold the machine.
func (h *host) judgeHandOut(p person, a *types.Allocation) {
	if other := h.tenancy.heldBy(); other != "" && other != p.name {
		h.fail("law 5: %s gets %s, which %s holds", p.name, h.name, other)
	}
	for _, d := range h.disks {
		if d.lastHolder != "" && d.lastHolder != p.name && d.reportedIn == h {
			h.fail("law 6: %s gets %s, whose disk %s has data of %s", p.name, h.name, d, d.lastHolder)
		}
		if d.hadHolder && d.lastHolder == "" {
			h.count(handedOn)
		}
	}
	h.tenancy.holder, h.tenancy.until = p.name, a.Until
}

// judgeUse is called when a request about the machine has been accepted.
func (h *host) judgeUse(p person) {
	if h.tenancy.holder != p.name {
		h.fail("law 5: %s uses %s, whose holder is %q", p.name, h.name, h.tenancy.holder)
	}
	h.tenancy.asked = true
}

// judgePoolWrite is judgeWrite in a pool. A system may write to all of its disks, without a trace that an agent finds.
func (h *host) judgePoolWrite(t *fleet.Task) {
	for _, d := range t.Plan.Disks() {
		if !slices.Contains(h.tenancy.approved, d.Serial) {
			h.fail("law 1: %s writes to %s, which no admin has approved for the pool", h.name, d.Serial)
		}
	}
	if !t.Plan.Installs() {
		if holder := h.tenancy.heldBy(); holder != "" {
			h.fail("law 1: %s is erased while %s holds it", h.name, holder)
		}
		if h.tenancy.holder != "" {
			h.count(timeEnded)
		}
		h.tenancy.holder = ""
		return
	}
	for _, d := range h.disks {
		if d.lastHolder != "" && d.lastHolder != h.tenancy.holder && !slices.Contains(h.tenancy.approved, d.serial) {
			h.fail("law 6: %s gets a system on %s, whose disk %s has data of %s", h.tenancy.holder, h.name, d, d.lastHolder)
		}
		d.lastHolder, d.hadHolder = h.tenancy.holder, true
	}
}

// allowsShutdown reports whether the machine is in the pool, and may lose its power. t may be nil.
func (t *tenancy) allowsShutdown() bool { return t != nil && (t.heldBy() == "" || t.asked) }
