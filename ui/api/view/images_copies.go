package view

import (
	"fmt"
	"strings"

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
			text += " (silent)"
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
			text += " (nothing)"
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
	}
	c.Problem = fmt.Sprintf("no node that answers has all of %s: %s; %s", of.Title, c.Text, advice)
	return c
}

// CopyFinder finds copies for a Presenter, from one look at the cluster. A nil one finds nothing.
type CopyFinder struct {
	View   func(func(*fleet.State))
	Status func() roster.Status
}

func (f *CopyFinder) OfImage(name, digest string) *types.Copies {
	if f == nil {
		return nil
	}
	return CopiesOf(f.Status(), fleet.ImageContent(name, digest))
}

// ofTask finds the image of an open task that has a plan.
func (f *CopyFinder) ofTask(t *fleet.Task) *types.Copies {
	if t.Plan == nil || !t.Plan.Installs() || !t.Open() {
		return nil
	}
	return f.OfImage(t.Plan.Image.Name, t.Plan.Image.Digest)
}

// ImageWait returns the phase of a machine whose approved install or profile waits for copies. The text
// is empty if it does not.
func (l Presenter) ImageWait(m *fleet.Machine, t *fleet.Task) (types.Phase, string) {
	const waits = "approved, but nothing is erased while "
	if l.Copies == nil || m.Held != nil || m.IDConflict != "" {
		return "", ""
	}
	if next := m.NextBoot; next != nil && next.Approval != nil {
		var files []fleet.Content
		l.Copies.View(func(st *fleet.State) { files = st.ErasingFiles(next) })
		for _, f := range files {
			if c := CopiesOf(l.Copies.Status(), f); c.Problem != "" {
				return types.PhaseWaiting, waits + c.Problem
			}
		}
	}
	if t == nil || t.Status != wire.StatusApproved {
		return "", ""
	}
	switch c := l.Copies.ofTask(t); {
	case c == nil:
	case c.Problem != "":
		return types.PhaseWaiting, waits + c.Problem
	case len(c.Complete) == 1 && len(c.Incomplete) > 0:
		return types.PhaseQueued, "approved, waits up to a minute for a second copy of the image, which only " + c.Complete[0] + " has so far"
	}
	return "", ""
}
