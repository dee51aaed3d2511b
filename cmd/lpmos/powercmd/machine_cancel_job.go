package powercmd

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
)

const forceRisk = "The BMC may still hold the job, which then destroys the data on its drives at any later boot, even after an install. " +
	"Check the BMC's job queue first, and delete the job there."

// MachineCancelJob is "machine cancel-job".
func MachineCancelJob(node *cli.Node) *cobra.Command {
	var force bool
	cmd := &cobra.Command{Use: "cancel-job MACHINE", Short: "Cancel a BIOS or RAID change, or dismiss its failure (admins only)",
		Long: "Cancels a machine's open BIOS or RAID job, or dismisses a failed one. BIOS values that were already sent stay pending.\n\n" +
			"A RAID job that was already sent stays open, and blocks tasks and boots, until it is gone from the BMC. " +
			"LPMOS deletes only a job that it can identify as its own. " +
			"--force closes it without that. " + forceRisk,
		Example: "  lpmos machine cancel-job db-1",
		Args:    cli.Exactly(1, "a machine"),
		RunE: node.WithMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			m, err := c.Machine(cmd.Context(), id)
			if err != nil {
				return err
			}
			shown, jobID := m.BMCJob, ""
			if shown != nil {
				jobID = shown.ID
			}
			if force && shown != nil && shown.Open && shown.RAID != nil {
				printLine(cli.Notes(cmd), m.Name+": "+shown.Subject+": "+shown.Text)
				printLine(cli.Notes(cmd), "WARNING: "+forceRisk)
				if err := confirm.ConfirmCount(cmd, 1, "close 1 RAID job that may still run"); err != nil {
					return err
				}
			}
			m, err = c.CancelBMCJob(cmd.Context(), id, jobID, force && shown != nil)
			if err != nil {
				return err
			}
			err = node.Print(cmd.OutOrStdout(), m, func(w io.Writer) {
				result := m.BMCJob.Text
				if shown != nil && !shown.Open {
					result = "failure dismissed"
				}
				printLine(w, m.Name+": "+m.BMCJob.Subject+": "+result)
			})
			switch {
			case m.BMCJob.Open:
				printLine(cli.Notes(cmd), "hint: LPMOS now deletes the job on the BMC, if it can identify it; check with lpmos machine show "+m.Name)
			case m.BMCJob.RAID == nil && shown != nil && shown.Open:
				printLine(cli.Notes(cmd), "hint: values that are pending still take effect at the next boot; list them with lpmos machine bios "+m.Name)
			}
			return err
		})}
	cmd.Flags().BoolVar(&force, "force", false, "close a RAID job although the BMC has not confirmed that it is gone")
	confirm.ConfirmFlag(cmd, "jobs that --force closes, which is 1")
	return cmd
}
