package powercmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// store shows the table, and has it confirmed.
func (f *discoverFlags) store(cmd *cobra.Command, node *cli.Node, c *client.Client, d types.BMCDiscovery) error {
	if f.dryRun || d.Changes == 0 {
		err := node.Print(cmd.OutOrStdout(), d, func(w io.Writer) {
			f.showDiscovered(w, d)
			cli.Row(w, f.unsaved())
		})
		return cmp.Or(err, f.checkResults(d))
	}
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { f.showDiscovered(w, d) }); err != nil {
		return err
	}
	summary := plain.Count(d.Changes, "BMC")
	if added := countAction(d, shared.BMCIsNew); added > 0 {
		summary += " and " + plain.Count(added, "new machine")
	}
	if err := confirm.ConfirmCountOr(cmd, "confirm", d.Changes, "store "+summary, f.unsaved()); err != nil {
		return err
	}
	d, err := c.ConfirmDiscovery(cmd.Context(), d.ID, d.Changes)
	if err != nil {
		return f.interrupted(cmd, err)
	}
	err = node.Print(cmd.OutOrStdout(), d, func(w io.Writer) {
		cli.Row(w, "stored "+summary)
		if countAction(d, shared.BMCIsNew) > 0 {
			cli.Row(w, "to install the new machines: lpmos install --select "+selectionOf(d.Labels)+" --restart --wait-for-machines 20m --wait")
			cli.Row(w, "to power them on and check them first: lpmos machine check --select "+selectionOf(d.Labels)+" --restart")
		}
	})
	return cmp.Or(err, f.checkResults(d))
}

// selectionOf is a filter for new machines that needs no quotes in a shell.
func selectionOf(labels map[string]string) string {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if labels[key] != "" && plain.ValidName(key) && plain.ValidName(labels[key]) {
			return key + "=" + labels[key]
		}
	}
	return "state=declared"
}

func (f *discoverFlags) showDiscovered(w io.Writer, d types.BMCDiscovery) {
	cli.Row(w)
	cli.Header(w, "BMC", "MODEL", "SERIAL", "MACS", "POWER", "MACHINE", "NOTE")
	for _, b := range d.BMCs {
		macs := strings.Join(b.MACs, " ")
		if len(b.MACs) > 1 {
			macs = fmt.Sprintf("%s +%d", b.MACs[0], len(b.MACs)-1)
		}
		machine := b.Machine
		switch b.Action {
		case shared.BMCIsNew:
			machine = "new: " + b.Machine
		case shared.BMCUnchanged:
			machine = "unchanged: " + b.Machine
		case shared.BMCLeftOut:
			machine = "LEFT OUT"
		}
		if f.awaitsChange(b) {
			machine = ""
			b.Note = "the login works; the BMC shows its server only after the password change"
		}
		cli.Row(w, b.Address, b.Model, b.Serial, macs, b.Power, machine, b.Note)
	}
	cli.Row(w)
	if d.AddsNetwork && (f.list != nil || f.newPasswordFile != "") {
		cli.Row(w, d.Network+" will be added as a BMC network without default credentials.")
	} else if d.AddsNetwork {
		cli.Row(w, d.Network+" will be added as a BMC network with these credentials.")
	}
	if len(d.Labels) > 0 && countAction(d, shared.BMCIsNew) > 0 {
		cli.Row(w, "New machines get the labels "+cli.LabelText(d.Labels)+".")
	}
}

func countAction(d types.BMCDiscovery, action string) int {
	return countFunc(d.BMCs, func(b types.DiscoveredBMC) bool { return b.Action == action })
}

func countFunc[T any](all []T, matches func(T) bool) (n int) {
	for _, one := range all {
		if matches(one) {
			n++
		}
	}
	return n
}

// checkResults fails the command unless all that it was asked for has been done.
func (f *discoverFlags) checkResults(d types.BMCDiscovery) error {
	total := plain.Count(len(d.BMCs), "BMC")
	if n := countAction(d, shared.BMCLeftOut) - countFunc(d.BMCs, f.awaitsChange); n > 0 {
		hint := "for BMCs with a different password, run this command again with --ask-password, or with --passwords and a delivery list"
		if f.list != nil || f.newPasswordFile != "" {
			hint = "fix the cause before you run this command again, because many BMCs lock the account after three failed logins"
		}
		return &cli.Hinted{Err: fmt.Errorf("skipped %d of %s", n, total), Hint: "see the table for details; " + hint}
	}
	if n := countFunc(d.BMCs, func(b types.DiscoveredBMC) bool { return b.IPMIFailed }); n > 0 {
		return &cli.Hinted{Err: fmt.Errorf("IPMI was not enabled on %d of %s", n, total), Hint: "see the table for details, then run lpmos machine bmc MACHINE --enable-ipmi"}
	}
	return f.checkMatches(d)
}
