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
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// store shows the table, and has it confirmed.
func (f *discoverFlags) store(cmd *cobra.Command, node *cli.Node, c *client.Client, d types.BMCDiscovery) error {
	if f.dryRun || d.Changes == 0 {
		err := node.Print(cmd.OutOrStdout(), d, func(w io.Writer) {
			showDiscovered(w, d)
			cli.Row(w, "nothing was changed")
		})
		return cmp.Or(err, leftOutBMCs(d))
	}
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { showDiscovered(w, d) }); err != nil {
		return err
	}
	summary := plain.Count(d.Changes, "BMC")
	if added := countAction(d, api.BMCIsNew); added > 0 {
		summary += " and " + plain.Count(added, "new machine")
	}
	if err := confirm.ConfirmCount(cmd, d.Changes, "store "+summary); err != nil {
		return err
	}
	d, err := c.ConfirmDiscovery(cmd.Context(), d.ID, d.Changes)
	if err != nil {
		return err
	}
	err = node.Print(cmd.OutOrStdout(), d, func(w io.Writer) {
		cli.Row(w, "stored "+summary)
		if countAction(d, api.BMCIsNew) > 0 {
			cli.Row(w, "to install the new machines: lpmos install --select "+selectionOf(d.Labels)+" --restart --wait-for-machines 20m --wait")
			cli.Row(w, "to power them on and check them first: lpmos machine check --select "+selectionOf(d.Labels)+" --restart")
		}
	})
	return cmp.Or(err, leftOutBMCs(d))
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

func showDiscovered(w io.Writer, d types.BMCDiscovery) {
	cli.Row(w)
	cli.Header(w, "BMC", "MODEL", "SERIAL", "MACS", "POWER", "MACHINE", "NOTE")
	for _, b := range d.BMCs {
		macs := strings.Join(b.MACs, " ")
		if len(b.MACs) > 1 {
			macs = fmt.Sprintf("%s +%d", b.MACs[0], len(b.MACs)-1)
		}
		machine := b.Machine
		switch b.Action {
		case api.BMCIsNew:
			machine = "new: " + b.Machine
		case api.BMCUnchanged:
			machine = "unchanged: " + b.Machine
		case api.BMCLeftOut:
			machine = "LEFT OUT"
		}
		cli.Row(w, b.Address, b.Model, b.Serial, macs, b.Power, machine, b.Note)
	}
	cli.Row(w)
	if d.AddsNetwork {
		cli.Row(w, d.Network+" will be added as a BMC network with these credentials.")
	}
	if len(d.Labels) > 0 && countAction(d, api.BMCIsNew) > 0 {
		cli.Row(w, "New machines get the labels "+cli.LabelText(d.Labels)+".")
	}
}

func countAction(d types.BMCDiscovery, action string) (n int) {
	for _, b := range d.BMCs {
		if b.Action == action {
			n++
		}
	}
	return n
}

func leftOutBMCs(d types.BMCDiscovery) error {
	if n := countAction(d, api.BMCLeftOut); n > 0 {
		return &cli.Hinted{Err: fmt.Errorf("skipped %d of %s", n, plain.Count(len(d.BMCs), "BMC")), Hint: "see the table for details; for BMCs with a different password, run this command again with --ask-password"}
	}
	return nil
}
