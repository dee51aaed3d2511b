package machinecmd

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

// maxChangesShown keeps the question on one screen.
const maxChangesShown = 20

// confirmChanges tries a list, and asks if it would rename known machines or replace their addresses: one mistyped MAC
// is enough for that. It returns the list to read again, and records the answer in o.
func confirmChanges(cmd *cobra.Command, c *client.Client, source hostSource, o *client.ImportOptions) (io.Reader, error) {
	data, err := io.ReadAll(io.LimitReader(source.list, hostlist.MaxBytes+1)) // the node refuses one that is too large
	if err != nil {
		return nil, err
	}
	preview := *o
	preview.DryRun = true
	trial, err := c.ImportMachines(cmd.Context(), bytes.NewReader(data), preview)
	if err != nil {
		return nil, err
	}
	source.annotate(&trial)
	var changes, actions []string
	renamed, renumbered := 0, 0
	for _, r := range trial.Rows {
		row := fmt.Sprintf("%s %d", source.rowName(), r.Line)
		if r.Renames != "" {
			renamed++
			changes = append(changes, fmt.Sprintf("%s renames %s to %s", row, r.Renames, r.Name))
		}
		if len(r.Replaces) > 0 {
			renumbered++
			changes = append(changes, fmt.Sprintf("%s replaces %s of %s", row, strings.Join(r.Replaces, ", "), r.Name))
		}
	}
	if len(changes) == 0 {
		return bytes.NewReader(data), nil
	}
	for _, change := range changes[:min(len(changes), maxChangesShown)] {
		cli.Row(cmd.ErrOrStderr(), change)
	}
	if len(changes) > maxChangesShown {
		cli.Row(cmd.ErrOrStderr(), fmt.Sprintf("and %d more; use --dry-run to list them all", len(changes)-maxChangesShown))
	}
	word := "replace"
	if renamed > 0 {
		word = "rename"
		actions = append(actions, "rename "+plain.Count(renamed, "machine"))
		cli.Row(cmd.ErrOrStderr(), "Rows are matched to existing machines by MAC address or serial number, even if the name differs.")
	}
	if renumbered > 0 {
		actions = append(actions, "replace IP addresses of "+plain.Count(renumbered, "machine"))
	}
	answer, err := cli.PromptLine(cmd, "Type "+word+" to import the list and "+strings.Join(actions, " and ")+": ")
	if err != nil {
		return nil, err
	}
	if answer != word {
		return nil, fmt.Errorf("confirmation failed: expected %s; nothing was imported", word)
	}
	o.Rename = true
	return bytes.NewReader(data), nil
}

// changeConfirmation returns the flag that answers confirmChanges, if that would ask.
func changeConfirmation(trial types.HostImport) []string {
	if slices.ContainsFunc(trial.Rows, func(r types.HostRow) bool { return r.Renames != "" || len(r.Replaces) > 0 }) {
		return []string{"--yes"}
	}
	return nil
}
