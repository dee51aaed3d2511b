package view

import (
	"fmt"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/types"
)

// CopiesOf finds the copies of an image or file.
func CopiesOf(st roster.Status, of fleet.Content) *types.Copies {
	c := &types.Copies{}
	var each, start []string
	for _, m := range st.Members {
		h, known := m.Described.Images[of.Digest]
		whole, text := known && h.Have == h.Total, m.Name
		switch {
		case !m.Reachable:
			c.Silent = append(c.Silent, m.Name)
			text += " (unreachable)"
			if whole {
				start = append(start, m.Name)
			}
		case whole:
			c.Complete = append(c.Complete, m.Name)
		case known:
			c.Incomplete = append(c.Incomplete, m.Name)
			text += fmt.Sprintf(" (%d of %d chunks)", h.Have, h.Total)
		default:
			c.Incomplete = append(c.Incomplete, m.Name)
			text += " (no copy)"
		}
		each = append(each, text)
	}
	c.Text = strings.Join(each, ", ")
	if len(c.Complete) > 0 {
		return c
	}
	advice := of.Upload
	if len(start) > 0 {
		advice = "start " + strings.Join(start, " or ") + ", or " + advice
	} else if len(c.Silent) > 0 { // one of them may have died before it could report its copy
		advice = "start " + strings.Join(c.Silent, " and ") + ", or " + advice
	} else if isDamaged(st, of.Digest) {
		advice = "its stored data is damaged, so " + advice
	}
	c.Problem = fmt.Sprintf("no reachable node has a complete copy of %s: %s; %s", of.Title, c.Text, advice)
	return c
}

// isDamaged reports whether every node answers and only parts of an image or file are left. An import is complete on
// its node, so the rest was lost.
func isDamaged(st roster.Status, digest string) bool {
	hasPart := false
	for _, m := range st.Members {
		if !m.Reachable || Holds(m, digest) {
			return false
		}
		hasPart = hasPart || m.Described.Images[digest].Total > 0
	}
	return hasPart
}

// CopyFinder finds copies for a Presenter, from one look at the cluster. A nil one finds nothing.
type CopyFinder struct {
	View   func(func(*fleet.State))
	Status func() roster.Status

	sourcesOnce sync.Once
	sources     []imageSource
	overlaps    []fleet.Overlap
}

func (f *CopyFinder) OfImage(name, digest string) *types.Copies {
	if f == nil {
		return nil
	}
	return CopiesOf(f.Status(), fleet.ImageContent(name, digest))
}

// OfPlan finds the image of an install that has not begun, and says whether it would wait. m may be nil.
func (f *CopyFinder) OfPlan(m *fleet.Machine, p *wire.Plan) *types.Copies {
	c := f.OfImage(p.Image.Name, p.Image.Digest)
	if c == nil || c.Problem != "" {
		return c
	}
	if wait := f.LocalWait(m, planImage(p)); wait != "" {
		c.Wait = ReviewWait(m.Name, wait)
	}
	return c
}

func planImage(p *wire.Plan) fleet.Content { return fleet.ImageContent(p.Image.Name, p.Image.Digest) }

// ofTask finds the image of an open task that has a plan.
func (f *CopyFinder) ofTask(t *fleet.Task, m *fleet.Machine) *types.Copies {
	if t.Plan == nil || !t.Spec.NeedsImage() || !t.Open() {
		return nil
	}
	if t.Status == wire.StatusInstalling {
		return f.OfImage(t.Plan.Image.Name, t.Plan.Image.Digest)
	}
	return f.OfPlan(m, t.Plan)
}

// ImageWait returns the phase of a machine whose install or profile waits for copies. The text
// is empty if it does not.
func (l Presenter) ImageWait(m *fleet.Machine, t *fleet.Task) (types.Phase, string) {
	if l.Copies == nil || m.Held != nil || m.IDConflict != "" {
		return "", ""
	}
	if next := m.PendingBoot(t); next != nil && next.Approval != nil {
		var files []fleet.Content
		l.Copies.View(func(st *fleet.State) { files = st.ErasingFiles(next) })
		for _, f := range files {
			if phase, text := l.approvedWait(m, f); text != "" {
				return phase, text
			}
		}
	}
	if t == nil || !t.Open() || t.Status == wire.StatusInstalling {
		return "", ""
	}
	if t.Plan == nil || !t.Spec.NeedsImage() {
		return l.restartWait(m, t)
	}
	image := planImage(t.Plan)
	if t.Status != wire.StatusApproved {
		return l.unapprovedWait(m, t, image)
	}
	if phase, text := l.approvedWait(m, image); text != "" {
		return phase, text
	}
	if c := CopiesOf(l.Copies.Status(), image); len(c.Complete) == 1 && len(c.Incomplete) > 0 {
		return types.PhaseQueued, "approved, waiting up to a minute for a second copy of the image (only " + c.Complete[0] + " has a copy so far)"
	}
	return "", ""
}

func (l Presenter) approvedWait(m *fleet.Machine, of fleet.Content) (types.Phase, string) {
	if problem := CopiesOf(l.Copies.Status(), of).Problem; problem != "" {
		return types.PhaseWaiting, "approved, but nothing will be erased while " + problem
	}
	if wait := l.Copies.LocalWait(m, of); wait != "" {
		return types.PhaseQueued, "approved, waiting until " + wait
	}
	return "", ""
}

// unapprovedWait is what a task shows before its approval, or after that has expired during the wait.
func (l Presenter) unapprovedWait(m *fleet.Machine, t *fleet.Task, image fleet.Content) (types.Phase, string) {
	if t.Status != wire.StatusPendingApproval || t.Problem != "" || t.FirstApproval != nil {
		return l.restartWait(m, t)
	}
	wait := l.Copies.LocalWait(m, image)
	if wait == "" {
		return "", ""
	}
	return types.PhaseWaiting, "waiting for approval; to keep the approval from expiring, wait until " + wait + " before you approve"
}

// restartWait is for a server that keeps running although its task allows a restart.
func (l Presenter) restartWait(m *fleet.Machine, t *fleet.Task) (types.Phase, string) {
	r := m.Power.Request
	if r == nil || r.For == "" || r.Action != fleet.PowerCycle || r.Step != fleet.PowerCheck || t.Spec.OnlyErases() {
		return "", ""
	}
	var img *fleet.Image
	l.Copies.View(func(st *fleet.State) { img = st.Image(t.Spec.ImageName()) })
	if img == nil {
		return "", ""
	}
	image := fleet.ImageContent(img.Name, img.Digest)
	if problem := CopiesOf(l.Copies.Status(), image).Problem; problem != "" {
		return types.PhaseWaiting, "reboot postponed while " + problem
	}
	wait := l.Copies.LocalWait(m, image)
	if wait == "" {
		return "", ""
	}
	return types.PhaseQueued, "reboot postponed until " + wait
}
