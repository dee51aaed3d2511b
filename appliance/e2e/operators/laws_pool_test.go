package operators

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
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

	handOuts int
	tasks    []string // that have had a holder's user data
	// dropped is in its bay, but no agent sees it. missed is the same disk from the report that shows its loss,
	// until an admin accepts that.
	dropped, missed *disk
	// outsideErase is a batch that an admin has approved outside the pool. It may resume after the machine has rejoined.
	outsideErase string
	outsideDisks []string
	// reviewed has the tasks that a person has approved with a review of their own, in the mixed sequences.
	reviewed []string
}

func (t *tenancy) approve(row types.ReviewRow) {
	t.approved = nil
	for _, d := range row.Emptied {
		t.approved = append(t.approved, d.Serial)
	}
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
	if d := h.tenancy.missed; d != nil {
		h.fail("law 8: %s gets %s, which misses %s, and no admin has accepted that", p.name, h.name, d)
	}
	h.handTo(p.name, a)
}

func (h *host) handTo(holder string, a *types.Allocation) {
	h.tenancy.holder, h.tenancy.until = holder, a.Until
	h.tenancy.handOuts++
}

// noticeLoss is called for each report of a machine in the pool.
func (h *host) noticeLoss() {
	if d := h.tenancy.dropped; d != nil && d.reportedIn == h {
		h.tenancy.missed, d.reportedIn = d, nil
	}
}

// judgeNewCertificate is called when an erase has been completed.
func (h *host) judgeNewCertificate() {
	if h.tenancy == nil || h.tenancy.missed == nil {
		return
	}
	var list types.CertificateList
	var file []byte
	h.read(anna, "GET /certificates", nil, &list)
	h.read(anna, fmt.Sprint("GET /certificates/", list.Certificates[0].Number), nil, &file)
	if !strings.Contains(string(file), h.tenancy.missed.serial) {
		h.fail("law 8: the certificate of %s does not name the missing disk %s", h.name, h.tenancy.missed)
	}
	h.count(missingDiskCertified)
}

// writeInRescue leaves data on the disks, without a trace that an agent finds.
func (h *host) writeInRescue() {
	if h.tenancy.holder == "" {
		h.count(rescuedWhileFree)
	}
	for _, d := range h.disks {
		d.lastHolder = cmp.Or(h.tenancy.holder, "the rescue system")
	}
}

const newOS = "the new OS" // as a reader of user data

func secretOf(holder string) string { return "secret-of-" + holder }

// judgeSecrets is called with what a person or a disk gets of the machine's user data.
func (h *host) judgeSecrets(reader, text string) {
	for _, p := range holders {
		if !strings.Contains(text, secretOf(p.name)) {
			continue
		}
		if p.name != h.tenancy.holder {
			h.fail("law 9: %s gets the user data of %s, who no longer holds %s", reader, p.name, h.name)
		}
		if reader != newOS {
			h.count(secretShown)
		}
	}
	if h.tenancy.holder == "" && len(h.tenancy.tasks) > 0 {
		h.count(secretWithheld)
	}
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
	approved := h.tenancy.approved
	if t.BatchID != "" && t.BatchID == h.tenancy.outsideErase {
		approved = h.tenancy.outsideDisks
	}
	for _, d := range t.Plan.Disks() {
		if !slices.Contains(approved, d.Serial) {
			h.fail("law 1: %s writes to %s, which no admin has approved for the pool", h.name, d.Serial)
		}
	}
	if !t.Plan.Installs() && slices.Contains(h.tenancy.reviewed, t.ID) {
		return // the allocation continues
	}
	if !t.Plan.Installs() {
		if holder := h.tenancy.heldBy(); holder != "" {
			h.fail("law 10: %s is erased while %s holds it", h.name, holder)
		}
		if h.tenancy.holder != "" {
			h.count(timeEnded)
		}
		h.tenancy.holder = ""
		return
	}
	h.resetShown = slices.ContainsFunc(h.consents, func(c *consent) bool { return c.subject == t.ID && c.resets })
	h.judgeSecrets(newOS, string(t.Spec.UserData))
	for _, d := range h.disks {
		if d.lastHolder != "" && d.lastHolder != h.tenancy.holder && !slices.Contains(h.tenancy.approved, d.serial) {
			h.fail("law 6: %s gets a system on %s, whose disk %s has data of %s", h.tenancy.holder, h.name, d, d.lastHolder)
		}
		d.lastHolder, d.hadHolder = cmp.Or(h.tenancy.holder, "an admin"), true
	}
}

// covers reports whether a consent is the holder's, and erases only disks that were approved for the pool. t may be nil.
func (t *tenancy) covers(c consent) bool {
	if t == nil || t.heldBy() != c.by.name || c.subject == oneTimeBoot {
		return false
	}
	approved := 0
	for _, serial := range t.approved {
		approved += strings.Count(c.erases.disks, "["+serial+" ")
	}
	return approved == strings.Count(c.erases.disks, "[")
}

// allowsShutdown reports whether the machine is in the pool, and may lose its power. t may be nil.
func (t *tenancy) allowsShutdown() bool { return t != nil && (t.heldBy() == "" || t.asked) }
