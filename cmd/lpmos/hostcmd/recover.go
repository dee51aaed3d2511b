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
	cmd := &cobra.Command{Use: "recover", Short: "Recover the cluster from one node after a loss of quorum or damage to its log", Args: cobra.NoArgs,
		Long: "Converts a stopped node into a single-node cluster, keeping its data. Use this command when most\n" +
			"nodes are permanently lost. Changes that were not replicated to this node are lost.\n\n" +
			"If the lost nodes started again, two clusters would manage the same machines. Keep those nodes\n" +
			"stopped, move their data directories aside, and then rejoin them.\n\n" +
			"If a cluster's only node cannot start because damage has cost it log entries, this command keeps\n" +
			"everything before the damage and moves the damaged files aside.\n\n" +
			"After a cluster's only node was rolled back to a VM snapshot, use --force before the node starts.\n\n" +
			"Recovery invalidates all sessions, API tokens and unused approvals. It\n" +
			"cannot be undone, so run lpmos backup before you stop the node. A backup does not need the other\n" +
			"nodes.",
		Example: "  sudo lpmos backup before-recovery.age\n" +
			"  sudo systemctl stop lpmos\n" +
			"  sudo lpmos recover\n" +
			"  sudo systemctl start lpmos",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if r.DataDir == "" {
				return &cli.UsageError{Err: errors.New("specify the surviving node's data directory with --data-dir")}
			}
			privateUmask()
			r.Log = errorLog(cmd)
			r.Confirm = func(s *consensus.Survivor) error {
				return confirmRecover(cmd, s.Node, func(w io.Writer) { showSurvivor(w, s) }, yes)
			}
			next := "lpmos up --data-dir " + r.DataDir +
				"; then run lpmos token add for each API client, and lpmos node token for each additional node"
			r.ConfirmDamage = func(d *consensus.Damaged) error {
				next = "start the node as usual, for example with sudo systemctl start lpmos; then run lpmos token add for each API client"
				return confirmRecover(cmd, d.Node, func(w io.Writer) { showDamage(w, d) }, yes)
			}
			var aside string
			r.MovedAside = func(folder string) { aside = folder }
			id, index, err := r.Run(cmd.Context())
			if errors.Is(err, backup.ErrAlone) {
				return &cli.Hinted{Err: &cli.ConflictError{Err: err},
					Hint: "start the node with lpmos up, or sudo systemctl start lpmos; if it was rolled back to a VM snapshot, use --force first"}
			}
			if errors.Is(err, consensus.ErrRepairsItself) {
				return &cli.Hinted{Err: &cli.ConflictError{Err: err}, Hint: "start the node with lpmos up, or sudo systemctl start lpmos"}
			}
			if err != nil {
				return hintForce(err)
			}
			result := map[string]any{"node_id": id, "index": index}
			if aside != "" {
				result["damaged_files"] = aside
			}
			return node.Print(cmd.OutOrStdout(), result, func(w io.Writer) {
				cli.Row(w, "recovered", "node "+id+" is now a single-node cluster, at log entry "+fmt.Sprint(index))
				if aside != "" {
					cli.Row(w, "damaged files", aside)
				}
				cli.Row(w, "next", next)
			})
		}}
	cmd.Flags().StringVar(&r.DataDir, "data-dir", "", "data directory (`DIR`) of the surviving node")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&r.Force, "force", false, "recover even if another node of the cluster is still running, or if this is the only node")
	return cmd
}

func showSurvivor(w io.Writer, s *consensus.Survivor) {
	if len(s.Others()) == 0 {
		cli.Row(w, "node", s.Node+" starts a new epoch, as after a restore")
		cli.Row(w, "last entry", fmt.Sprintf("%d, from %s", s.Last, cli.When(s.LastAt)))
		showRevoked(w)
		return
	}
	cli.Row(w, "node", s.Node+" becomes a single-node cluster with a new epoch")
	for _, m := range s.Others() {
		cli.Row(w, "removed", cli.JoinWords("node", m.ID, m.Name, m.Region, m.Address))
	}
	cli.Row(w, "last entry", fmt.Sprintf("%d, from %s", s.Last, cli.When(s.LastAt)))
	if s.Snapshot > 0 {
		cli.Row(w, "committed", fmt.Sprintf("at least up to entry %d", s.Snapshot))
	}
	cli.Row(w, "lost", "anything that other nodes committed after entry "+fmt.Sprint(s.Last)+"; changes made since "+cli.When(s.LastAt)+" may be missing")
	if s.Last > s.Snapshot {
		cli.Row(w, "kept", fmt.Sprintf("entries %d to %d, including any that the other nodes never committed", s.Snapshot+1, s.Last))
	}
	showEnded(w, false)
}

// confirmRecover shows what may be lost, and asks for confirmation unless yes is set.
func confirmRecover(cmd *cobra.Command, nodeID string, show func(io.Writer), yes bool) error {
	if err := cli.Table(cmd.ErrOrStderr(), show); err != nil || yes {
		return err
	}
	if !cli.IsTerminal(cmd.InOrStdin()) {
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("standard input is not a terminal; nothing was changed")}, Hint: "use --yes to skip the confirmation prompt"}
	}
	prompt := fmt.Sprintf("\nType the ID of the surviving node to confirm (%s): ", nodeID)
	return cli.Confirm(cmd, prompt, "ID", "nothing was changed", func(answer string) bool { return answer == nodeID })
}
