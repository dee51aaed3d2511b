package view

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/ui/api/types"
)

func diskProgress(t *fleet.Task, p *wire.Progress) (disks []types.DiskProgress) {
	if p == nil {
		return nil
	}
	for _, d := range p.Disks {
		disks = append(disks, types.DiskProgress{ID: d.Disk.String(), WWN: d.Disk.WWN, SizeBytes: d.Disk.SizeBytes, Command: d.Command, State: d.State, Text: t.DiskText(d)})
	}
	return disks
}

// clearingPhase is the phase of an install that is clearing its OS disks. Otherwise the text is empty.
func clearingPhase(t *fleet.Task, p *wire.Progress) (types.Phase, string) {
	if t.Status != wire.StatusInstalling || t.Plan == nil || p == nil {
		return "", ""
	}
	isOther := func(d wire.DiskErasure) bool { return !slices.Contains(t.Plan.Cleared(), d.Disk) }
	disks := slices.DeleteFunc(slices.Clone(p.Disks), isOther)
	if disksLeft(disks) == 0 {
		return "", ""
	}
	slowest := slices.MinFunc(disks, func(a, b wire.DiskErasure) int { return cmp.Compare(a.Percentage, b.Percentage) })
	return types.PhaseErasing, fmt.Sprintf("clearing old data %.0f %%", slowest.Percentage) + outlook(disks)
}

// erasePhase is the phase of a task that is erasing, where that differs from an install's. Otherwise the text is empty.
func erasePhase(t *fleet.Task, p *wire.Progress) (types.Phase, string) {
	if !t.Spec.OnlyErases() {
		return clearingPhase(t, p)
	}
	switch {
	case t.Status == wire.StatusInstalling && p != nil:
		return types.PhaseErasing, fmt.Sprintf("erasing %.0f %%", p.Percentage) + outlook(p.Disks)
	case t.Status == wire.StatusCompleted:
		return types.PhaseErased, plain.Count(len(t.DiskErasures()), "disk") + " erased with method " + string(t.Spec.Erase)
	case t.Status == wire.StatusInterrupted:
		return types.PhaseFailed, "erase interrupted: " + leftText(t)
	case t.Status == wire.StatusCancelled && !t.StartedAt.IsZero():
		return types.PhaseDiscovered, "cancelled: " + leftText(t)
	}
	return "", ""
}

// othersText returns the text to append to an install's phase while other disks are being erased. p may be nil.
func othersText(p *wire.Progress) string {
	if p == nil || disksLeft(p.Disks) == 0 {
		return ""
	}
	return "; emptying " + plain.Count(disksLeft(p.Disks), "other disk") + outlook(p.Disks)
}

// outlook returns the text to append to a percentage: a stuck or failed disk, or else the time remaining.
func outlook(disks []wire.DiskErasure) string {
	var longest int64
	for _, d := range disks {
		switch {
		case d.State == wire.EraseFailed || d.State == wire.EraseKeptData:
			return "; disk " + d.Disk.String() + " failed"
		case d.StillSeconds > 0:
			return "; disk " + d.Disk.String() + " is stuck"
		}
		longest = max(longest, d.SecondsLeft)
	}
	if longest == 0 {
		return ""
	}
	return ", " + plain.Roughly(time.Duration(longest)*time.Second) + " left"
}

// RunsNothing reports whether switching the machine off stops nothing: it is erased, and is off or
// waits in the agent.
func (l Presenter) RunsNothing(m *fleet.Machine, t *fleet.Task) bool {
	hasWork := m.NextBoot != nil || (t != nil && t.Open())
	return m.Erased != nil && !hasWork && (l.AgentResponds(m) || m.IsOff())
}

// AgentResponds reports whether the machine is running the agent, and that agent has been heard from just now.
func (l Presenter) AgentResponds(m *fleet.Machine) bool {
	return m.RunsAgent() && l.Now.Sub(l.contact(m)) <= Silence
}

// leftText sums up an erase that has ended early.
func leftText(t *fleet.Task) string {
	disks := t.DiskErasures()
	return fmt.Sprintf("data may remain on %d of %s", disksLeft(disks), plain.Count(len(disks), "disk"))
}

func disksLeft(disks []wire.DiskErasure) (n int) {
	for _, d := range disks {
		if d.State != wire.EraseDone {
			n++
		}
	}
	return n
}

// methodsText counts the disks by how far they have got: "1 disk erased by method clear, 2 by method quick".
func methodsText(e *fleet.Erased) string {
	count := map[wire.EraseMethod]int{}
	for _, d := range e.Each {
		if d.Method != "" || !slices.Contains(e.Kept, d.DiskID) { // kept disks are counted apart
			count[d.Method]++
		}
	}
	if len(e.Each) == 0 { // the cluster has yet to finish its upgrade
		count[e.Method] = e.Disks
	}
	text := ""
	for _, method := range []wire.EraseMethod{wire.ErasePurge, wire.EraseClear, wire.EraseQuick} {
		switch {
		case count[method] == 0:
		case text == "":
			text = plain.Count(count[method], "disk") + " erased with method " + string(method)
		default:
			text += fmt.Sprintf(", %d with method %s", count[method], method)
		}
	}
	text = cmp.Or(text, "no erased disks remain")
	if count[wire.EraseQuick] > 0 {
		text += " (data is still recoverable)"
	}
	if count[""] > 0 {
		text += "; " + plain.Count(count[""], "disk") + " not erased"
	}
	return text
}

func erasedText(m *fleet.Machine) string {
	e := m.Erased
	text := methodsText(e)
	kept := slices.DeleteFunc(slices.Clone(e.Kept), func(id wire.DiskID) bool { return isVirtualMedium(m, id) })
	if len(kept) > 0 {
		text += "; " + plain.Count(len(kept), "disk") + " with data kept"
	}
	if e.NotReached > 0 {
		text += "; " + plain.Count(e.NotReached, "storage area") + " not covered by the erase"
	}
	return text
}

// isVirtualMedium recognises a file that the BMC offers as a disk, which is not in the machine.
func isVirtualMedium(m *fleet.Machine, id wire.DiskID) bool {
	return m.Inventory != nil && slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool {
		return d.ID() == id && planning.Remote(d) && !planning.Networked(d)
	})
}

// erased parts the last erase, which may be nil, from what is known of the disks now.
func erased(e *fleet.Erased) (*types.Erased, []fleet.ErasedDisk) {
	if e == nil {
		return nil, nil
	}
	return &types.Erased{TaskID: e.TaskID, Method: e.Method, At: e.At, Disks: e.Disks, Kept: e.Kept, Partial: e.Partial, NotReached: e.NotReached}, e.Each
}
