package networkcmd

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// review previews a change, asks for confirmation and makes the change.
type review struct {
	node        *cli.Node
	cmd         *cobra.Command
	verb        string // added, changed or removed
	dryRun, yes bool
}

// request sends a change. With a revision, it fails if the network has changed since the preview.
type request func(dryRun bool, revision *uint64) (types.SubnetResult, error)

func newReview(node *cli.Node, cmd *cobra.Command, verb string) *review {
	r := &review{node: node, cmd: cmd, verb: verb}
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "preview the changes without applying them")
	cmd.Flags().BoolVar(&r.yes, "yes", false, "do not ask for confirmation")
	return r
}

func (r *review) run(send request) error {
	result, err := send(r.dryRun || !r.yes, nil)
	if err != nil {
		return withFlagNames(r.cmd, err)
	}
	asks := result.Changed && !r.dryRun && !r.yes
	if asks {
		if err := r.confirm(result); err != nil {
			return err
		}
		result, err = send(false, new(result.Network.Revision))
		if err != nil {
			return withFlagNames(r.cmd, err)
		}
	}
	if r.dryRun && result.Changed {
		r.node.OfferCommand(r.cmd, "--yes")
	}
	result.DryRun = r.dryRun
	return r.node.Print(r.cmd.OutOrStdout(), result, func(w io.Writer) {
		if asks {
			printLaggingNodes(w, result.Nodes)
		} else if result.Changed {
			printPreview(w, result)
		}
		r.printOutcome(w, result)
	})
}

func (r *review) confirm(preview types.SubnetResult) error {
	if !cli.IsTerminal(r.cmd.InOrStdin()) {
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("standard input is not a terminal; nothing was changed")},
			Hint: "use --dry-run to preview the change, or --yes to apply it"}
	}
	if err := cli.Table(r.cmd.ErrOrStderr(), func(w io.Writer) { printPreview(w, preview) }); err != nil {
		return err
	}
	answer, err := cli.PromptLine(r.cmd, fmt.Sprintf("Network %s will be %s. Type yes to continue: ", preview.Network.Network, r.verb))
	if err == nil && !strings.EqualFold(answer, "yes") {
		return errors.New("not confirmed; nothing was changed")
	}
	return err
}

func (r *review) printOutcome(w io.Writer, result types.SubnetResult) {
	name := result.Network.Network
	switch {
	case !result.Changed:
		cli.Row(w, "network "+name+" already has these settings")
	case r.dryRun:
		cli.Row(w, "dry run: network "+name+" would be "+r.verb)
	default:
		cli.Row(w, r.verb+" network "+name)
		printResetHint(w, result)
	}
}

func printResetHint(w io.Writer, result types.SubnetResult) {
	if len(result.Network.Via) > 0 || result.Removed {
		return
	}
	var keys []string
	for _, c := range result.Changes {
		if c.Source == types.SourceCluster {
			keys = append(keys, c.Key)
		}
	}
	if len(keys) > 0 {
		cli.Row(w, "to use the configuration file again: lpmos network reset "+result.Network.Network+" "+strings.Join(keys, " "))
	}
}

func printLaggingNodes(w io.Writer, nodes []types.SubnetNode) {
	for _, n := range nodes {
		if n.Unreachable || n.Pending || n.Problem != "" {
			cli.Row(w, "warning: node "+describeNode(n))
		}
	}
}

// previewRows limits the leases and the overrides in a preview, so that the change itself stays on the screen.
const previewRows = 10

func printPreview(w io.Writer, result types.SubnetResult) {
	cli.Row(w, "network", result.Network.Network)
	printNodes(w, result.Nodes)
	for _, c := range result.Changes {
		if result.Removed {
			cli.Row(w, c.Key, cli.NetworkValue(c.Key, c.From))
		} else {
			cli.Row(w, c.Key, fmt.Sprintf("%s → %s (%s)", cli.NetworkValue(c.Key, c.From), cli.NetworkValue(c.Key, c.To), c.Source))
		}
	}
	cli.Row(w, "affects", plain.Count(result.LeaseCount, "lease"))
	if len(result.Leases) > 0 {
		_, _ = fmt.Fprintln(w)
		cli.Header(w, "ADDRESS", "MAC", "MACHINE", "EFFECT")
		for _, l := range result.Leases[:min(len(result.Leases), previewRows)] {
			cli.Row(w, l.Address, l.MAC, l.Machine, l.Detail)
		}
		printOmitted(w, result.LeaseCount, len(result.Leases))
	}
	if len(result.Overrides) > 0 {
		_, _ = fmt.Fprintln(w)
		cli.Header(w, "MACHINE", "OVERRIDES", "VALUE")
		for _, o := range result.Overrides[:min(len(result.Overrides), previewRows)] {
			cli.Row(w, o.Machine, o.Key, o.Value)
		}
		printOmitted(w, result.OverrideCount, len(result.Overrides))
	}
	_, _ = fmt.Fprintln(w)
	printWarnings(w, result.Warnings)
}

func printOmitted(w io.Writer, total, inJSON int) {
	if total > previewRows {
		cli.Row(w, fmt.Sprintf("and %d more; --json lists %d", total-previewRows, inJSON))
	}
}
