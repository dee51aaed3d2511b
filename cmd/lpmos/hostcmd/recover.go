//go:build linux

package hostcmd

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus"
)

func RecoverCommand(node *cli.Node) *cobra.Command {
	r := backup.Recover{By: "operator (lpmos recover)"}
	var yes bool
	cmd := &cobra.Command{Use: "recover", Short: "Go on with one node after most of the cluster is lost for good", Args: cobra.NoArgs,
		Long: "Turns a stopped node into a cluster of its own, with all that it knows. Use it when most nodes of\n" +
			"the cluster will never come back. Whatever only they knew is lost.\n\n" +
			"If those nodes did come back, two clusters would manage the same machines. So keep them off, empty\n" +
			"their data directories, and join them again.\n\n" +
			"Sessions, API tokens and approvals that were not used yet are no longer valid afterwards. This\n" +
			"cannot be undone, so run lpmos backup before you stop the node. A backup does not need the other\n" +
			"nodes.",
		Example: "  sudo lpmos backup before-recovery.age\n" +
			"  sudo systemctl stop lpmos\n" +
			"  sudo lpmos recover\n" +
			"  sudo systemctl start lpmos",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if r.DataDir == "" {
				return &cli.UsageError{Err: errors.New("give --data-dir, the directory of the surviving node")}
			}
			privateUmask()
			r.Log = errorLog(cmd)
			r.Confirm = func(s *consensus.Survivor) error { return confirmRecover(cmd, s, yes) }
			id, index, err := r.Run(cmd.Context())
			if errors.Is(err, backup.ErrAlone) {
				return &cli.Hinted{Err: &cli.ConflictError{Err: err}, Hint: "start it with lpmos up"}
			}
			if err != nil {
				return hintForce(err)
			}
			return node.Print(cmd.OutOrStdout(), map[string]any{"node_id": id, "index": index}, func(w io.Writer) {
				cli.Row(w, "recovered", "node "+id+" is a cluster of its own, at entry "+fmt.Sprint(index))
				cli.Row(w, "next", "lpmos up --data-dir "+r.DataDir+"; then lpmos token add for each program, and lpmos node token for each other node")
			})
		}}
	cmd.Flags().StringVar(&r.DataDir, "data-dir", "", "`DIR` of the surviving node")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&r.Force, "force", false, "recover even if another node of the cluster is still running")
	return cmd
}

func showSurvivor(w io.Writer, s *consensus.Survivor) {
	cli.Row(w, "node", s.Node+" continues alone, with a new epoch")
	for _, m := range s.Others() {
		cli.Row(w, "removed", cli.JoinWords("node", m.ID, m.Name, m.Region, m.Address))
	}
	cli.Row(w, "last entry", fmt.Sprintf("%d, from %s", s.Last, cli.When(s.LastAt)))
	if s.Snapshot > 0 {
		cli.Row(w, "committed", fmt.Sprintf("at least up to entry %d", s.Snapshot))
	}
	cli.Row(w, "lost", "whatever the others committed after entry "+fmt.Sprint(s.Last)+": everything done since "+cli.When(s.LastAt)+" may be missing")
	if s.Last > s.Snapshot {
		cli.Row(w, "kept", fmt.Sprintf("entries %d to %d, even those that the others never committed", s.Snapshot+1, s.Last))
	}
	showEnded(w, false)
}

// confirmRecover shows what may be lost, and asks for confirmation unless yes is set.
func confirmRecover(cmd *cobra.Command, s *consensus.Survivor, yes bool) error {
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { showSurvivor(w, s) }); err != nil || yes {
		return err
	}
	if !cli.IsTerminal(cmd.InOrStdin()) {
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("standard input is not a terminal; nothing was changed")}, Hint: "give --yes"}
	}
	prompt := fmt.Sprintf("\nType the id of the surviving node (%s): ", s.Node)
	return cli.Confirm(cmd, prompt, "id", "nothing was changed", func(answer string) bool { return answer == s.Node })
}
