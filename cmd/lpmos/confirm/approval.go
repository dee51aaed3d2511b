package confirm

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/wwn"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// ApprovalFlags are the flags of the commands that approve erasing a disk.
type ApprovalFlags struct {
	PlanHash, serial, Notes string
	Yes, ShowOnly, OverCap  bool
}

func (a *ApprovalFlags) Add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&a.PlanHash, "plan-hash", "", "approve only the plan with this hash")
	f.StringVar(&a.serial, "expect-serial", "", "serial number, WWN or path of the disk to erase; separate multiple disks with commas")
	f.StringVar(&a.Notes, "note", "", "note to store with the approval")
	f.BoolVar(&a.Yes, "yes", false, "skip the confirmation prompt")
	f.BoolVar(&a.OverCap, "over-cap", false, "approve without a second approver even if the policy's approval cap is exceeded (admins only)")
	ConfirmFlag(cmd, ShutDownMachines)
	f.BoolVar(&a.ShowOnly, "dry-run", false, "show the plan without making changes")
}

// Check makes sure that the user knows which disk is erased, by flags or at the terminal. The node
// compares planHash. howToShow is the command that prints the plan.
func (a *ApprovalFlags) Check(cmd *cobra.Command, plan *wire.Plan, disks types.PlanDisks, hash, howToShow string) error {
	switch {
	case a.serial != "" && len(plan.Disks()) > 1 && !areDisks(plan.Disks(), a.serial):
		return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("the plan erases %d disks (%s), but --expect-serial does not list them all; nothing was approved", len(plan.Disks()), strings.Join(plan.DiskNames(), ", "))},
			Hint: "list every disk, separated by commas; run " + howToShow + " to see the plan"}
	case a.serial != "" && !areDisks(plan.Disks(), a.serial):
		return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("the plan erases %s, not %s; nothing was approved", plan.Erase, a.serial)},
			Hint: howToShow + " shows which disks would be erased"}
	case a.Yes && a.serial == "" && a.PlanHash == "":
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("--yes requires --expect-serial or --plan-hash; nothing was approved")},
			Hint: "pass the disk serial number to --expect-serial, or the hash of the reviewed plan to --plan-hash"}
	case a.Yes:
		return nil
	case a.PlanHash != "":
		return &cli.UsageError{Err: errors.New("--plan-hash requires --yes")}
	case !cli.IsTerminal(cmd.InOrStdin()):
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("cannot prompt for confirmation: standard input is not a terminal; nothing was approved")},
			Hint: "use --yes with --expect-serial or --plan-hash"}
	}
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { ShowPlan(w, plan, disks, hash) }); err != nil {
		return err
	}
	named := disksToName(plan)
	for _, disk := range named {
		kind := idKind(disk.DiskID)
		prompt := fmt.Sprintf("\nType the %s of the disk to erase (%s): ", kind, disk)
		if err := cli.Confirm(cmd, prompt, kind, "nothing was approved", func(answer string) bool { return IsDisk(disk.DiskID, answer) }); err != nil {
			return err
		}
	}
	n := len(plan.Disks())
	if len(named) == n {
		return nil
	}
	note := ""
	unseen := slices.DeleteFunc(slices.Clone(plan.Disks()), func(d wire.PlanDisk) bool { return !MayHoldData(d, disks) })
	if len(unseen) > 0 {
		note = fmt.Sprintf(" (%d that MAY HOLD DATA)", len(unseen))
	}
	prompt := fmt.Sprintf("\nType %d to erase %d disks%s: ", n, n, note)
	return cli.Confirm(cmd, prompt, "number of disks", "nothing was approved", func(answer string) bool { return answer == strconv.Itoa(n) })
}

// Confirmation returns the flags that approve a plan and its change of power without a question. hash is empty if
// nothing is erased.
func Confirmation(hash string, change fleet.PowerChange) (flags []string) {
	if hash != "" {
		flags = append(flags, "--yes", "--plan-hash", hash)
	}
	if change == fleet.ChangeRestart {
		flags = append(flags, "--confirm", "1")
	}
	return flags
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
		if !slices.ContainsFunc(names, func(name string) bool { return IsDisk(disk.DiskID, name) }) {
			return false
		}
	}
	return true
}

// ShowPlan shows what is erased and what is kept, like the dashboard's dialog.
func ShowPlan(w io.Writer, p *wire.Plan, disks types.PlanDisks, hash string) {
	if p.Erasure != nil {
		for _, sentence := range p.Erasure.NotReached {
			cli.Row(w, "NOT REACHED", sentence)
		}
	}
	layout := view.LayoutOfPlan(p)
	for _, disk := range p.Disks() {
		cli.Row(w, "ERASE", diskLine(disk))
		for _, line := range lossLines(disk.Contents, disks.ContentsOf(disk.DiskID)) {
			cli.Row(w, " ", "  "+line)
		}
		if disk.Emptied {
			cli.Row(w, " ", "  will be left empty ("+HowText(disk)+")")
		} else if layout != nil {
			cli.Row(w, " ", "  becomes "+layout.Purpose(disk.DiskID))
		}
	}
	if p.Image.SizeBytes > 0 {
		cli.Row(w, "write", fmt.Sprintf("%s (%s), hostname %s", p.Image.Name, cli.Size(p.Image.SizeBytes), p.FirstBoot.Hostname))
	} else if p.Installs() {
		cli.Row(w, "boot", p.Image.Name)
		cli.OptionalRows(w, "hostname", p.FirstBoot.Hostname)
	}
	for _, d := range p.Relabel {
		cli.Row(w, "relabel", diskLine(d.PlanDisk))
		showContents(w, disks.ContentsOf(d.DiskID))
	}
	for _, d := range p.Untouched {
		if isCD(disks.ContentsOf(d.DiskID)) {
			continue
		}
		action := "keep"
		if disks.IsAtRisk(d.DiskID) {
			action = ActionAtRisk
		}
		cli.Row(w, action, diskLine(d))
		showContents(w, disks.ContentsOf(d.DiskID))
		purpose := layout.Purpose(d.DiskID)
		if purpose != "" && !disks.IsAtRisk(d.DiskID) {
			cli.Row(w, " ", "  kept as "+purpose+", data preserved")
		}
	}
	ShowLayout(w, layout)
	noteLabel := "layout"
	if p.Erasure != nil || p.Image.SizeBytes == 0 { // an installer chooses its own layout
		noteLabel = "note"
	}
	fastBoot, notes := finding.FastBootNote(p)
	for _, note := range notes {
		cli.Row(w, noteLabel, note)
	}
	if fastBoot != "" {
		cli.Row(w, "BOOT", fastBoot)
	}
	for _, warning := range p.Warnings {
		label := "WARNING"
		if view.IsRoutine(p, warning) {
			label = "NOTE"
		}
		cli.Row(w, label, warning)
	}
	cli.Row(w, "plan", hash)
}

// diskLine describes a disk with its identifiers.
func diskLine(d wire.PlanDisk) string {
	also := ""
	if d.Serial != "" {
		also = WWN(d.WWN)
	}
	return fmt.Sprintf("%s %s, %s, %s %s%s", d.Name, d.Model, cli.Size(d.SizeBytes), idKind(d.DiskID), d, also)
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

// IsDisk reports whether what somebody typed names the disk.
func IsDisk(d wire.DiskID, typed string) bool {
	return typed != "" && (typed == d.Serial || typed == d.WWN || typed == d.Path || wwn.Same(d.WWN, typed))
}

func WWN(s string) string {
	if s == "" {
		return ""
	}
	return ", WWN " + s
}

// TaskNoun is what the tasks with this method, or without one, are called.
func TaskNoun(erase wire.EraseMethod) string {
	if erase != "" {
		return "erase"
	}
	return "install"
}

// HowText describes how a plan erases a disk: the erase command, and its fallback if there is one.
func HowText(d wire.PlanDisk) string {
	if d.Fallback == "" {
		return CommandText(d.Command)
	}
	return CommandText(d.Command) + ", falling back to " + CommandText(d.Fallback)
}

// CommandText says what a command does to a disk.
func CommandText(command wire.EraseCommand) string {
	texts := map[wire.EraseCommand]string{
		wire.CommandSignatures:        "remove signatures",
		wire.CommandFormat:            "format with erase",
		wire.CommandFormatCrypto:      "format with a new key",
		wire.CommandSanitizeBlock:     "sanitize (block erase)",
		wire.CommandSanitizeCrypto:    "sanitize (new key)",
		wire.CommandSanitizeOverwrite: "sanitize (overwrite)",
	}
	return cmp.Or(texts[command], string(command))
}
