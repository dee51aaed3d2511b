package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/api/view"
)

// approvalFlags are the flags of the commands that approve erasing a disk.
type approvalFlags struct {
	planHash, serial, notes string
	yes, showOnly           bool
}

func (a *approvalFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&a.planHash, "plan-hash", "", "approve only the plan with this hash")
	f.StringVar(&a.serial, "expect-serial", "", "serial number, WWN or path of the disk that may be erased; of several, with commas between them")
	f.StringVar(&a.notes, "notes", "", "note to store with the approval")
	f.BoolVar(&a.yes, "yes", false, "do not ask for confirmation")
	confirmFlag(cmd, shutDownMachines)
	f.BoolVar(&a.showOnly, "plan", false, "show the plan and change nothing")
}

// check makes sure that the user knows which disk is erased, by flags or at the terminal. The node
// compares planHash. howToShow is the command that prints the plan.
func (a *approvalFlags) check(cmd *cobra.Command, plan *wire.Plan, hash, howToShow string) error {
	switch {
	case a.serial != "" && len(plan.Disks()) > 1 && !areDisks(plan.Disks(), a.serial):
		return &hinted{&conflictError{fmt.Errorf("the plan erases %d disks (%s), and --expect-serial does not name them all; nothing was approved", len(plan.Disks()), strings.Join(plan.DiskNames(), ", "))},
			"give each of them, with commas between; " + howToShow + " shows what it would erase"}
	case a.serial != "" && !areDisks(plan.Disks(), a.serial):
		return &hinted{&conflictError{fmt.Errorf("the plan erases %s, not %s; nothing was approved", plan.Erase, a.serial)},
			howToShow + " shows what it would erase"}
	case a.yes && a.serial == "" && a.planHash == "":
		return &hinted{&usageError{errors.New("--yes needs to know what may be erased; nothing was approved")},
			"give --expect-serial with the disk's serial, or --plan-hash with the plan you saw"}
	case a.yes:
		return nil
	case a.planHash != "":
		return &usageError{errors.New("--plan-hash needs --yes")}
	case !isTerminal(cmd.InOrStdin()):
		return &hinted{&usageError{errors.New("standard input is not a terminal; nothing was approved")},
			"give --yes, with --expect-serial or --plan-hash"}
	}
	if err := table(cmd.ErrOrStderr(), func(w io.Writer) { showPlan(w, plan, hash) }); err != nil {
		return err
	}
	named := disksToName(plan)
	for _, disk := range named {
		kind := idKind(disk.DiskID)
		prompt := fmt.Sprintf("\nType the %s of the disk to erase (%s): ", kind, disk)
		if err := confirm(cmd, prompt, kind, "nothing was approved", func(answer string) bool { return isDisk(disk.DiskID, answer) }); err != nil {
			return err
		}
	}
	n := len(plan.Disks())
	if len(named) == n {
		return nil
	}
	prompt := fmt.Sprintf("\nType %d to erase %d disks: ", n, n)
	return confirm(cmd, prompt, "number of disks", "nothing was approved", func(answer string) bool { return answer == strconv.Itoa(n) })
}

// disksToName returns the disks whose serials are asked for. If that leaves some out, all are counted too.
func disksToName(plan *wire.Plan) []wire.PlanDisk {
	disks := plan.Disks()
	switch {
	case len(disks) == 1:
		return disks
	case plan.Erasure != nil:
		return nil
	case plan.Storage != nil:
		return slices.DeleteFunc(disks, func(d wire.PlanDisk) bool { return d.Contents.Blank() })
	}
	return disks
}

// areDisks reports whether what somebody typed names each of the disks.
func areDisks(disks []wire.PlanDisk, typed string) bool {
	names := []string{typed} // one serial may contain a comma
	if len(disks) > 1 {
		names = strings.Split(typed, ",")
	}
	for _, disk := range disks {
		if !slices.ContainsFunc(names, func(name string) bool { return isDisk(disk.DiskID, name) }) {
			return false
		}
	}
	return true
}

// showPlan shows what is erased and what is kept, like the dashboard's dialog.
func showPlan(w io.Writer, p *wire.Plan, hash string) {
	layout := view.LayoutOfPlan(p)
	for _, disk := range p.Disks() {
		row(w, "ERASE", diskLine(disk))
		for _, line := range contents(disk.Contents) {
			row(w, " ", "  "+line)
		}
		if disk.Emptied {
			row(w, " ", "  to be left empty ("+commandText(disk.Command)+")")
		} else if layout != nil {
			row(w, " ", "  becomes "+layout.Purpose(disk.DiskID))
		}
	}
	if p.Image.SizeBytes > 0 {
		row(w, "write", fmt.Sprintf("%s (%s), hostname %s", p.Image.Name, size(p.Image.SizeBytes), p.FirstBoot.Hostname))
	} else if p.Installs() {
		row(w, "boot", p.Image.Name)
	}
	for _, d := range p.Relabel {
		row(w, "relabel", diskLine(d.PlanDisk))
	}
	for _, d := range p.Untouched {
		row(w, "keep", diskLine(d))
		purpose := layout.Purpose(d.DiskID)
		if purpose != "" {
			row(w, " ", "  stays "+purpose+", with its data")
		}
	}
	showLayout(w, layout)
	noteLabel := "layout"
	if p.Erasure != nil {
		noteLabel = "note"
		for _, sentence := range p.Erasure.NotReached {
			proseRow(w, "NOT REACHED", sentence)
		}
	}
	fastBoot, notes := finding.FastBootNote(p)
	for _, note := range notes {
		proseRow(w, noteLabel, note)
	}
	if fastBoot != "" {
		proseRow(w, "BOOT", fastBoot)
	}
	for _, warning := range p.Warnings {
		proseRow(w, "note", warning)
	}
	row(w, "plan", hash)
}

// diskLine describes a disk with its identifiers.
func diskLine(d wire.PlanDisk) string {
	also := ""
	if d.Serial != "" {
		also = wwn(d.WWN)
	}
	return fmt.Sprintf("%s %s, %s, %s %s%s", d.Name, d.Model, size(d.SizeBytes), idKind(d.DiskID), d, also)
}

// idKind names the identifier that a disk's String uses: not every disk has a serial number.
func idKind(d wire.DiskID) string {
	switch {
	case d.Serial != "":
		return "serial"
	case d.WWN != "":
		return "WWN"
	}
	return "path"
}

// isDisk reports whether what somebody typed names the disk.
func isDisk(d wire.DiskID, typed string) bool {
	return typed != "" && (typed == d.Serial || typed == d.WWN || typed == d.Path)
}

func wwn(s string) string {
	if s == "" {
		return ""
	}
	return ", WWN " + s
}

// contents lists what is on a disk.
func contents(c wire.Contents) []string {
	if c.Blank() {
		return []string{"empty"}
	}
	var out []string
	if c.OS != "" {
		out = append(out, "system: "+c.OS)
	}
	for _, p := range c.Partitions {
		out = append(out, fmt.Sprintf("partition %d: %s %s", p.Number, size(p.SizeBytes), joinWords(p.Type, p.Filesystem, p.Label, p.FSLabel)))
	}
	if len(c.Signatures) > 0 {
		out = append(out, "holds: "+strings.Join(c.Signatures, ", "))
	}
	if c.Marker != nil {
		out = append(out, "installed by task "+c.Marker.TaskID)
	}
	if c.Unreadable != "" {
		out = append(out, "cannot be read: "+c.Unreadable)
	}
	return out
}
