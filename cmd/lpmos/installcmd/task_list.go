package installcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// tasksAtTerminal is how many tasks a table shows to a person. Scripts get all of them.
const tasksAtTerminal = 200

func taskList(node *cli.Node) *cobra.Command {
	var f client.TaskFilter
	var limit int
	cmd := &cobra.Command{Use: "list", Short: "List tasks, newest first", Args: cobra.NoArgs,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) (err error) {
			if limit < 0 {
				return &cli.UsageError{Err: errors.New("--limit must not be negative; use --limit 0 for all tasks")}
			}
			isShortened := !cmd.Flags().Changed("limit") && node.ShowsTable(cmd.OutOrStdout())
			if isShortened {
				limit = tasksAtTerminal
			}
			if f.MachineID != "" {
				id, err := cli.MachineID(cmd.Context(), c, f.MachineID)
				if err != nil && client.StatusOf(err) != http.StatusNotFound { // a forgotten machine may still have tasks
					return err
				}
				f.MachineID = cmp.Or(id, f.MachineID)
			}
			tasks, more, err := c.NewestTasks(cmd.Context(), f, cmp.Or(limit, math.MaxInt))
			if err != nil {
				return err
			}
			if tasks == nil {
				tasks = []types.Task{} // [] rather than null in JSON
			}
			err = node.Print(cmd.OutOrStdout(), tasks, func(w io.Writer) {
				cli.Header(w, "ID", "STATUS", "IMAGE", "MACHINE", "MAC", "CREATED", "DETAIL")
				for _, t := range tasks {
					machine := t.MachineName
					if cli.IsArranged(w) { // the MAC may be left out
						machine = cli.TaskMachine(t)
					}
					cli.Row(w, t.ID, t.Status, work(t.Image, t.Erase), machine, t.TargetMAC, cli.When(t.CreatedAt), t.PhaseText)
				}
			})
			if err == nil && isShortened && more {
				_, _ = fmt.Fprintf(cli.Notes(cmd), "hint: these are the newest %d tasks; --limit 0 shows all\n", len(tasks))
			}
			return err
		})}
	cmd.Flags().IntVar(&limit, "limit", 0, "maximum `number` of tasks, or 0 for all (default: 200 for a table in a terminal, otherwise all)")
	cmd.Flags().StringVar(&f.Status, "status", "", "filter by status")
	cmd.Flags().StringVar(&f.RegionID, "region", "", "filter by region")
	cmd.Flags().StringVar(&f.MachineID, "machine", "", "filter by machine (ID, name, MAC address or serial number)")
	return cmd
}
