package machinecmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// maxRenamesShown keeps the question on one screen.
const maxRenamesShown = 20

// confirmRenames tries a list, and asks if it would rename known machines: one mistyped MAC is enough for
// that. It returns the list to read again, and records the answer in o.
func confirmRenames(cmd *cobra.Command, c *client.Client, list io.Reader, o *client.ImportOptions) (io.Reader, error) {
	data, err := io.ReadAll(io.LimitReader(list, hostlist.MaxBytes+1)) // the node refuses one that is too large
	if err != nil {
		return nil, err
	}
	preview := *o
	preview.DryRun = true
	trial, err := c.ImportMachines(cmd.Context(), bytes.NewReader(data), preview)
	if err != nil {
		return nil, err
	}
	renames := 0
	for _, r := range trial.Rows {
		if r.Renames == "" {
			continue
		}
		renames++
		if renames <= maxRenamesShown {
			cli.Row(cmd.ErrOrStderr(), fmt.Sprintf("line %d renames %s to %s", r.Line, r.Renames, r.Name))
		}
	}
	if renames == 0 {
		return bytes.NewReader(data), nil
	}
	if renames > maxRenamesShown {
		cli.Row(cmd.ErrOrStderr(), fmt.Sprintf("and %d more; use --dry-run to list them all", renames-maxRenamesShown))
	}
	cli.Row(cmd.ErrOrStderr(), "Rows are matched to existing machines by MAC address or serial number, even if the name differs.")
	answer, err := cli.PromptLine(cmd, "Type rename to import the list and rename "+plain.Count(renames, "machine")+": ")
	if err != nil {
		return nil, err
	}
	if answer != "rename" {
		return nil, errors.New("confirmation failed: expected rename; nothing was imported")
	}
	o.Rename = true
	return bytes.NewReader(data), nil
}

// renameConfirmation returns the flag that answers confirmRenames, if that would ask.
func renameConfirmation(trial types.HostImport) []string {
	if slices.ContainsFunc(trial.Rows, func(r types.HostRow) bool { return r.Renames != "" }) {
		return []string{"--yes"}
	}
	return nil
}
