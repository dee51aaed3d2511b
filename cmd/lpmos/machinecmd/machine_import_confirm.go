package machinecmd

import (
	"bytes"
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

// maxChangesShown keeps the question on one screen.
const maxChangesShown = 20

func isRisky(r types.HostRow) bool { return len(r.Cautions) > 0 }

// confirmChanges tries a list, and asks if it has risky changes: one mistyped MAC is enough for those.
// It returns the list to read again, and records the answer in o.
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
	var changes []string
	word, risky := "replace", 0
	for _, r := range trial.Rows {
		for _, caution := range r.Cautions {
			changes = append(changes, fmt.Sprintf("%s %d (%s): %s", source.rowName(), r.Line, r.Name, caution))
		}
		if isRisky(r) {
			risky++
		}
		if r.Renames != "" {
			word = "rename"
		}
	}
	if risky == 0 {
		return bytes.NewReader(data), nil
	}
	for _, change := range changes[:min(len(changes), maxChangesShown)] {
		cli.Row(cmd.ErrOrStderr(), change)
	}
	if len(changes) > maxChangesShown {
		cli.Row(cmd.ErrOrStderr(), fmt.Sprintf("and %d more; use --dry-run to list them all", len(changes)-maxChangesShown))
	}
	answer, err := cli.PromptLine(cmd, "Type "+word+" to import the list, with risky changes to "+plain.Count(risky, "machine")+": ")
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
	if slices.ContainsFunc(trial.Rows, isRisky) {
		return []string{"--yes"}
	}
	return nil
}
