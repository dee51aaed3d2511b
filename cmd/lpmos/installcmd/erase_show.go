package installcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/types"
)

// showNotReached begins a review with the places where data may remain, since they decide what the erase is worth.
func showNotReached(w io.Writer, review types.Review) {
	var notes confirm.SharedNotes
	for _, m := range review.Machines {
		if m.Erasure != nil {
			for _, sentence := range m.Erasure.NotReached {
				notes.Add("NOT REACHED", sentence, m.Name)
			}
		}
	}
	notes.ShowFirst(w)
}

// showErase is the table of a review that installs nothing. It has a line for each disk.
func (r *reviewFlags) showErase(w io.Writer, review types.Review) {
	cli.Row(w, "method", review.Erase)
	_, _ = fmt.Fprintln(w)
	cli.Header(w, "MACHINE", "ACTION", "DISK", "CONTENTS", "HOW")
	var notes confirm.SharedNotes
	for _, m := range review.Machines {
		action := r.noteRow(&notes, m)
		if len(m.Emptied) == 0 {
			cli.Row(w, m.Name, action, "", "", "")
		}
		for _, d := range m.Emptied {
			cli.Row(w, m.Name, diskAction(action, m, d.PlanDisk), erasedName(m, d.PlanDisk), d.ContentsText+seenAt(m, &d.PlanDisk), confirm.HowText(d.PlanDisk))
		}
		for _, d := range confirm.KeptDisks(m) {
			cli.Row(w, m.Name, "keep", cli.JoinWords(d.ID, cli.Size(d.SizeBytes), d.Model), d.ContentsText, "")
		}
		for _, note := range m.Notes {
			notes.Add("NOTE", note, m.Name)
		}
	}
	notes.Show(w, review.Warnings, review.Notices...)
}

// erasedName adds the WWN where the serial is not enough, as for the namespaces of one NVMe device.
func erasedName(m types.ReviewRow, d wire.PlanDisk) string {
	sharesSerial := func(other types.EmptiedDisk) bool { return other.String() == d.String() && other.WWN != d.WWN }
	isUsedToo := func(other types.UsedDisk) bool { return other.String() == d.String() && other.WWN != d.WWN }
	isKeptToo := func(other types.DiskSummary) bool { return other.ID == d.String() }
	if slices.ContainsFunc(m.Emptied, sharesSerial) || slices.ContainsFunc(m.Used, isUsedToo) || slices.ContainsFunc(m.Untouched, isKeptToo) {
		return cli.JoinWords(d.String(), d.WWN, cli.Size(d.SizeBytes), d.Model)
	}
	return cli.JoinWords(d.String(), cli.Size(d.SizeBytes), d.Model)
}

// diskAction is the action of a machine for one of its disks, which may be blank though others are not.
func diskAction(action string, m types.ReviewRow, d wire.PlanDisk) string {
	switch {
	case (action == actionErase || action == actionEraseData) && confirm.MayHoldData(d, m.PlanDisks):
		return "ERASE (may hold data)"
	case action != actionEraseData:
		return action
	case d.Contents.Blank():
		return actionErase
	case slices.Contains(m.OldSystem, d.DiskID):
		return actionEraseOS
	case slices.Contains(m.OtherData, d.DiskID):
		return actionEraseData + " (other data)"
	case m.ContentsOf(d.DiskID).Role == types.RoleOS:
		return actionEraseOS
	}
	return action
}

// imageDiskAction is the action for the disk that gets the image. The data may be on the plan's other
// disks alone.
func imageDiskAction(action string, m types.ReviewRow) string {
	isBlank := m.Erase != nil && m.Erase.Contents.Blank()
	if isBlank && confirm.MayHoldData(*m.Erase, m.PlanDisks) {
		return diskAction(action, m, *m.Erase)
	}
	if action == actionEraseData && isBlank && (len(m.Emptied) > 0 || len(m.Used) > 1) {
		return actionErase
	}
	if m.Erase != nil && !isBlank {
		return diskAction(action, m, *m.Erase)
	}
	return action
}

// showEmptying shows how far each disk has come, or what is left on it.
func showEmptying(w io.Writer, t types.Task) {
	for _, d := range t.Emptying {
		cli.Row(w, "disk", emptyingLine(t, d))
	}
}

func emptyingLine(t types.Task, d types.DiskProgress) string {
	name := d.ID
	sharesSerial := func(other types.DiskProgress) bool { return other.ID == d.ID && other.WWN != d.WWN }
	if slices.ContainsFunc(t.Emptying, sharesSerial) {
		name += " " + d.WWN
	}
	return fmt.Sprintf("%s (%s, %s): %s", name, cli.Size(d.SizeBytes), confirm.CommandText(d.Command), d.Text)
}

// showDisks prints a line when a disk has reached a new state or another tenth of its way.
func (p *batchProgress) showDisks(t types.Task) {
	for i, d := range t.Emptying {
		figures := t.Progress.Disks[i]
		step := fmt.Sprint(d.State, int(figures.Percentage/10), figures.SecondsLeft > 0, figures.StillSeconds > 0, t.FinishedAt.IsZero())
		if d.State == wire.EraseDone {
			step = string(d.State)
		}
		p.once(fmt.Sprint(t.ID, t.Generation, i), step, t.MachineName+": disk "+emptyingLine(t, d))
	}
}

// work names what a task installs, in the column of images.
func work(image string, erase wire.EraseMethod) string {
	if erase != "" {
		return "(erase: " + string(erase) + ")"
	}
	return image
}

// showWork shows the image of a task or batch, or the method and disks of one that only erases.
func showWork(w io.Writer, image string, erase wire.EraseMethod, disks []string) {
	if erase == "" {
		showImage(w, image)
		return
	}
	cli.Row(w, "erase", "method "+string(erase))
	cli.OptionalRows(w, "only", strings.Join(disks, ", "))
}

// certificateHint says how to get the certificates of a batch that has ended.
func certificateHint(b types.Batch) string {
	if len(b.Machines) == 1 {
		return "to get the erase certificate, run lpmos machine certificate " + b.Machines[0].Name
	}
	return "to save the erase certificates, run lpmos machine certificate export DIR " + b.ID
}
