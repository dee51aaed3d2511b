package api

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// This file decides which disks can be approved by identity. That takes vendor knowledge, which the rules do not have.

// diskCensus counts how many disks in the fleet have each serial number and WWN.
type diskCensus struct{ serials, wwns map[string]int }

func countDisks(st *fleet.State) *diskCensus {
	c := &diskCensus{serials: map[string]int{}, wwns: map[string]int{}}
	for _, m := range st.Machines() {
		if m.Inventory == nil {
			continue
		}
		for _, d := range m.Inventory.Disks {
			c.serials[d.Serial]++
			c.wwns[d.WWN]++
		}
	}
	return c
}

func (c *diskCensus) isUnique(id wire.DiskID) bool {
	hasOwnSerial := c.serials[id.Serial] == 1 && !quirks.Placeholder(id.Serial)
	hasOwnWWN := c.wwns[id.WWN] == 1 && isAssignedWWN(id.WWN)
	return hasOwnSerial || hasOwnWWN
}

// canApproveByIdentity reports whether the ID can only mean one disk of m.
func (d *batchDraft) canApproveByIdentity(st *fleet.State, m *fleet.Machine, id wire.DiskID) bool {
	if d.census == nil {
		d.census = countDisks(st)
	}
	return fleet.IsFixedLocalDisk(m, id) && d.census.isUnique(id)
}

// isAssignedWWN rejects placeholders such as 0x5000000000000001, and IDs that merely repeat the model and serial number.
func isAssignedWWN(wwn string) bool {
	for _, prefix := range []string{"0x", "naa.", "eui.", "uuid."} {
		digits, hasPrefix := strings.CutPrefix(strings.ToLower(wwn), prefix)
		if hasPrefix {
			significant := len(digits) - strings.Count(digits, "0") - strings.Count(digits, "-")
			return significant > 2 && !quirks.Placeholder(digits)
		}
	}
	return false
}

// anyContentsOffer says what an approval by identity would cover. It is nil unless the row is approved in advance.
func (d *batchDraft) anyContentsOffer(row *draftRow) *types.AnyContents {
	if row.err != nil || !row.task.InAdvance || row.task.Plan == nil {
		return nil
	}
	unread := row.machine.UnreadInstallerDisks(row.task.Plan)
	offer := &types.AnyContents{Required: len(unread) > 0}
	var excluded []string
	for _, disk := range row.task.Plan.Disks() {
		if d.canApproveByIdentity(d.state, row.machine, disk.DiskID) {
			offer.Disks = append(offer.Disks, disk.DiskID)
		} else {
			excluded = append(excluded, disk.String())
		}
	}
	// An installer's disks can be approved in no other way. If that took has_data, every reinstall would set it, and
	// so also confirm the loss of other disks.
	isOtherDisk := func(id wire.DiskID) bool { return !slices.Contains(unread, id) }
	offer.OnlyOldOS = replacesOnlyOwnOS(row.machine, row.task, row.task.Plan) && !slices.ContainsFunc(offer.Disks, isOtherDisk)
	if len(excluded) > 0 {
		offer.Limit = "the machine must still be approved again if the contents of " + plain.Disks(excluded) +
			" changed, because only fixed local disks with a unique serial number or WWN can be approved by identity"
	}
	return offer
}

// offerAnyContents completes a review whose Second is set.
func (s *Server) offerAnyContents(v *types.Review, d *batchDraft) {
	for i, row := range d.rows {
		offer := d.anyContentsOffer(row)
		v.Machines[i].AnyContents = offer
		if offer == nil || v.Second.First == "" {
			continue
		}
		first := row.task.ValidFirstApproval(s.cfg.Now())
		if first != nil && first.AnyContents == nil {
			offer.Limit = "this has no effect in a second approval, because " + first.By + " approved only the contents shown"
		}
	}
}

// firstApprovalNotices tells a second approver that the first has approved disks by identity.
func (s *Server) firstApprovalNotices(t *fleet.Task) []types.Notice {
	first := t.ValidFirstApproval(s.cfg.Now())
	if first == nil || first.AnyContents == nil || !t.InAdvance {
		return nil
	}
	text := first.By + " approved erasing the disks whatever they now hold; this applies only if you also choose that " +
		"option when you approve the batch"
	return []types.Notice{{Level: types.NoticeWarning, Title: "First approval covers any contents", Text: text + " (--any-contents)", Brief: text}}
}

// approveAnyContents adds the disks that the review has offered to each plan.
func (d *batchDraft) approveAnyContents(plans []fleet.BatchPlan) {
	places := map[string][]int{} // by plan hash, which also names the machine
	for _, row := range d.rows {
		offer := d.anyContentsOffer(row)
		if offer == nil {
			continue
		}
		for i, disk := range row.task.Plan.Disks() {
			if slices.Contains(offer.Disks, disk.DiskID) {
				places[row.task.PlanHash] = append(places[row.task.PlanHash], i)
			}
		}
	}
	for i := range plans {
		plans[i].AnyContents = places[plans[i].PlanHash]
	}
}

// checkInstallerDisks says in advance that a plain approval would be refused, or that any approval would be.
func (d *batchDraft) checkInstallerDisks(st *fleet.State) {
	for _, row := range d.rows {
		m, t := row.machine, row.task
		if row.err != nil {
			continue
		}
		unread := unreadInstallerDisks(m, t)
		i := slices.IndexFunc(unread, func(id wire.DiskID) bool { return !d.canApproveByIdentity(st, m, id) })
		switch {
		case i >= 0:
			d.leaveOutOrWarn(row, "Disks must be read first", m.RefuseUnreadDisk(unread[i], false))
		case len(unread) > 0:
			text := "profile " + m.Installed.Profile + " left no marker on its disks, so they can only be approved whatever they now hold"
			row.warnings = append(row.warnings, flagWarning("Disks must be approved with any contents", text, "this requires --any-contents", ""))
		}
	}
}

// unreadInstallerDisks returns the disks that the task's approval would have to cover with any contents. m may be nil.
func unreadInstallerDisks(m *fleet.Machine, t *fleet.Task) []wire.DiskID {
	if m == nil || t.Plan == nil {
		return nil
	}
	if !t.InAdvance || t.Approval != nil {
		return nil
	}
	return m.UnreadInstallerDisks(t.Plan)
}
