package installcmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/types"
)

// ShowPreface begins a review with what an erase will not reach, and with what the policy says to n approvals.
func ShowPreface(w io.Writer, review types.Review, overCap bool, n int) {
	showNotReached(w, review)
	switch second := review.Second; {
	case overCap && second.Text != "":
		cli.Row(w, "OVER THE CAP: the second approval will be skipped")
		_, _ = fmt.Fprintln(w)
	case second.First != "":
		cli.Row(w, "SECOND APPROVAL: "+cmp.Or(second.Refusal, second.First+" gave the first approval"))
		_, _ = fmt.Fprintln(w)
	case second.Text != "" && n > second.After:
		cli.Row(w, "SECOND APPROVAL: "+second.Text)
		showWaysPastCap(w, second)
		_, _ = fmt.Fprintln(w)
	}
}

func (r *reviewFlags) show(w io.Writer, review types.Review, ch choice) {
	ShowPreface(w, review, r.overCap, ch.Confirm)
	if review.Erase != "" {
		r.showErase(w, review)
		return
	}
	showImage(w, review.Image)
	cli.OptionalRows(w, "preset", review.Preset)
	cli.OptionalRows(w, "roll", review.RollText)
	showReviewSettings(w, review, r.showUserData)
	confirm.ShowReviewLayouts(w, review)
	_, _ = fmt.Fprintln(w)
	cli.Header(w, withUntouched(w, "UNTOUCHED", "MACHINE", "HOSTNAME", "ACTION", "DISK", "CONTENTS")...)
	var notes confirm.SharedNotes
	for _, m := range review.Machines {
		action, erased := r.noteRow(&notes, m), ""
		if d := m.Erase; d != nil {
			erased = cli.JoinWords(d.String(), cli.Size(d.SizeBytes), d.Model)
		}
		seen := ""
		if r.whyNot(m) == "" {
			seen = seenAt(m, m.Erase)
		}
		if m.Used != nil {
			seen += becomes(m, m.Used[0])
		}
		cli.Row(w, withUntouched(w, untouchedDisks(m), m.Name, m.Hostname, imageDiskAction(action, m), erased, m.Contents+seen)...)
		showFurtherDisks(w, m, action)
		for _, d := range m.Emptied {
			diskRow(w, diskAction(action, m, d.PlanDisk), erasedName(m, d.PlanDisk), d.ContentsText+"; will be left empty ("+confirm.HowText(d.PlanDisk)+")")
		}
		showOtherDisks(w, m)
	}
	if cli.ForPerson(w) && r.soleRefusal(review) != nil {
		notes.Drop("LEFT OUT") // the error follows
	}
	if cli.ForPerson(w) && r.ssh != nil && r.ssh.standalone {
		notes.Drop("NO PXE")
	}
	notes.Show(w, slices.Concat(review.Warnings, review.ImageWaits), review.Notices...)
	for _, m := range review.Machines {
		showAnswers(w, m.Name, m.Answers)
	}
}

// withUntouched returns the cells of a review's row. Scripts rely on the last column, UNTOUCHED. A terminal leaves it
// out, because each kept disk has its own line.
func withUntouched(w io.Writer, untouched string, cells ...any) []any {
	if cli.ForPerson(w) {
		return cells
	}
	return append(cells, untouched)
}

func untouchedDisks(m types.ReviewRow) string {
	var kept []string
	for _, d := range m.Relabel {
		if !m.OthersAtRisk {
			kept = append(kept, d.ID+" "+cli.Size(d.SizeBytes)+" (except its cidata label)")
		}
	}
	for _, d := range confirm.KeptDisks(m) {
		if d.KeptAs == "" {
			kept = append(kept, d.ID+" "+cli.Size(d.SizeBytes))
		}
	}
	return strings.Join(kept, ", ")
}

// diskRow is a line for another disk of the machine above it.
func diskRow(w io.Writer, action, disk, contents string) {
	cli.Row(w, withUntouched(w, " ", " ", " ", action, disk, contents)...)
}

// showFurtherDisks has a line for the second disk of a mirror, and for each data disk.
func showFurtherDisks(w io.Writer, m types.ReviewRow, action string) {
	for i, d := range m.Used {
		if i > 0 {
			diskRow(w, diskAction(action, m, d.PlanDisk), erasedName(m, d.PlanDisk), d.ContentsText+becomes(m, d))
		}
	}
}

// becomes follows a disk's contents. Only an installer knows what it makes of its disks.
func becomes(m types.ReviewRow, d types.UsedDisk) string {
	if m.Profile != "" {
		return ""
	}
	return "; becomes " + d.Becomes
}

// showOtherDisks has a line for each disk that LPMOS does not erase, so that the reader sees what is where.
func showOtherDisks(w io.Writer, m types.ReviewRow) {
	row := func(action string, d types.DiskSummary, contents string) {
		diskRow(w, action, cli.JoinWords(d.ID, cli.Size(d.SizeBytes), d.Model), contents)
	}
	for _, d := range m.Relabel {
		row("relabel", d, d.ContentsText)
	}
	for _, d := range confirm.KeptDisks(m) {
		if d.KeptAs == "" {
			row("keep", d, d.ContentsText)
		} else {
			row("keep", d, "kept as "+d.KeptAs+", data preserved; "+d.ContentsText)
		}
	}
	for _, d := range m.AtRisk {
		row(confirm.ActionAtRisk, d, d.ContentsText)
	}
}

// The actions of a review's rows that are approved.
const (
	actionErase     = "erase"
	actionEraseOS   = "erase old OS"
	actionEraseData = "ERASE DATA"
)

// noteRow returns what is done with a machine of a review, and collects what there is to say about it.
func (r *reviewFlags) noteRow(notes *confirm.SharedNotes, m types.ReviewRow) (action string) {
	action = actionErase
	switch why := r.whyNot(m); {
	case why != "":
		action = "leave out"
		notes.Add("LEFT OUT", why, m.Name)
	case m.PlanHash == "":
		action = "approve later"
		notes.Add("LATER", laterNoteOfBatch(m.Start), m.Name)
	case m.HasData:
		action = actionEraseData
	}
	if s := m.Start; s != nil && r.whyNot(m) == "" {
		notes.Add("START", s.Text, m.Name)
		r.noteAdvance(notes, m)
	}
	if m.Allocation != nil {
		notes.Add("HOLDER", cli.AllocationText(m.Allocation), m.Name)
	}
	if m.UplinkText != "" && r.whyNot(m) == "" {
		notes.Add("NO PXE", m.UplinkText, m.Name)
	}
	for _, line := range m.NetworkLines {
		notes.Add("NETWORK", line, m.Name)
	}
	if m.FastBootText != "" && r.whyNot(m) == "" {
		notes.Add("BOOT", m.FastBootText, m.Name)
	}
	notes.AddWarnings(m)
	return action
}

// seenAt follows a disk's contents if they are those of an earlier boot. d may be nil.
func seenAt(m types.ReviewRow, d *wire.PlanDisk) string {
	if m.Start == nil || !m.Start.InAdvance || d == nil || confirm.MayHoldData(*d, m.PlanDisks) {
		return ""
	}
	return " (seen " + cli.When(m.Start.ReportedAt) + ")"
}
