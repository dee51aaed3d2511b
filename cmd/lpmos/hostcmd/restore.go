//go:build linux

package hostcmd

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
)

func RestoreCommand(node *cli.Node) *cobra.Command {
	r := backup.Restore{By: "operator (lpmos restore)"}
	pass := &PassphraseFlag{}
	cmd := &cobra.Command{Use: "restore FILE", Short: "Restore a node from a backup", Args: cli.Exactly(1, "a backup file"),
		Long: "Creates a data directory from a backup. The restored node starts as a single-node cluster, and all\n" +
			"other nodes must rejoin with empty data directories. Restoring invalidates all sessions, API tokens\n" +
			"and unused approvals.\n\n" +
			"A backup that was made on a node contains the cluster secret, so the cluster keeps its identity and all\n" +
			"of its secrets. For any other backup, use --secret. Without the secret, or with --new-secret, the node\n" +
			"generates a new identity on first startup, which invalidates join tokens and loses the stored BMC passwords,\n" +
			"webhooks and SSO client secret. Recovery keys are kept, but reading them still needs the old secret.\n\n" +
			"Backups do not include images. Import them again, or first copy the images directory from the old\n" +
			"data directory into the new one. Images that the backup does not know are kept; see\n" +
			"lpmos image unregistered.",
		Example: "  sudo lpmos restore lpmos.age --data-dir /var/lib/lpmos",
		RunE: func(cmd *cobra.Command, args []string) error {
			if r.DataDir == "" {
				return &cli.UsageError{Err: errors.New("specify the directory to restore into with --data-dir")}
			}
			if r.NewSecret && r.Secret != "" {
				return &cli.UsageError{Err: errors.New("specify either --secret or --new-secret, not both")}
			}
			privateUmask()
			r.File, r.Log = args[0], errorLog(cmd)
			r.Passphrase = func() (backup.Passphrase, error) { return pass.ask(cmd) }
			done, err := r.Run(cmd.Context())
			if errors.Is(err, backup.ErrUnencrypted) {
				return &cli.Hinted{Err: err, Hint: "if you are sure that the backup was not tampered with, use --unencrypted"}
			}
			if err != nil {
				return hintForce(err)
			}
			withOldSecret := "restore with --secret"
			if done.HasSecret {
				withOldSecret = "restore without --new-secret"
			}
			if node.JSON && done.NewIdentity && done.RecoveryKeys > 0 {
				_, _ = fmt.Fprintln(cli.Notes(cmd), "warning: the recovery keys are kept, but reading them needs the old cluster secret")
			}
			return node.Print(cmd.OutOrStdout(), done, func(w io.Writer) {
				cli.Row(w, "restored", r.DataDir)
				ShowBackup(w, done.Info)
				cli.Row(w, "node", done.NodeID+", in a single-node cluster")
				if done.NewIdentity {
					cli.Row(w, "identity", "new: the cluster gets a new CA")
					cli.Row(w, "lost", "BMC passwords, webhooks and the SSO client secret (set them again, or "+withOldSecret+")")
					if done.RecoveryKeys > 0 {
						cli.Row(w, "recovery keys", fmt.Sprintf("%d kept, but sealed: reading them needs the old cluster secret; "+
							"%s, or run lpmos machine recovery-key MACHINE --secret FILE", done.RecoveryKeys, withOldSecret))
					}
					if done.NewFirmwareCA {
						cli.Row(w, "firmware", "machines that boot over HTTPS need the new certificate: lpmos firmware-ca")
					}
				} else {
					cli.Row(w, "identity", "kept: cluster "+done.Cluster)
				}
				cli.Row(w, "encryption", "the recovery keys of installs after this backup are lost; see docs/encryption.md")
				showEnded(w, done.NewIdentity)
				cli.Row(w, "next", "lpmos up --data-dir "+r.DataDir)
			})
		}}
	cmd.Flags().StringVar(&r.DataDir, "data-dir", "", "data directory (`DIR`) to restore into")
	cmd.Flags().StringVar(&r.Secret, "secret", "", "use the cluster secret in this `FILE` (trust/secret from any node), for a backup that lacks it")
	cmd.Flags().BoolVar(&r.NewSecret, "new-secret", false, "ignore the secret in the backup, and give the cluster a new secret and CA")
	cmd.Flags().BoolVar(&r.Force, "force", false, "restore even if a node of the cluster is still running")
	cmd.Flags().BoolVar(&r.Unsealed, "unencrypted", false, "accept an unencrypted backup from an older lpmos")
	pass.add(cmd)
	return cmd
}

// showRevoked lists what a new epoch ends; see fleet.RaiseEpoch.
func showRevoked(w io.Writer) {
	cli.Row(w, "cancelled", "every unused approval and every pending boot into a boot profile")
	cli.Row(w, "pools", "must be approved again, and the expiry of every allocation is suspended")
	cli.Row(w, "sessions", "all revoked: sign in again, or run lpmos login-link")
	cli.Row(w, "API tokens", "all revoked: create new tokens for monitoring and scripts with lpmos token add")
}

// showEnded lists what does not survive a restore or the recovery of a quorum.
func showEnded(w io.Writer, newIdentity bool) {
	showRevoked(w)
	if newIdentity {
		cli.Row(w, "join tokens", "all revoked")
	} else {
		cli.Row(w, "join tokens", "unused tokens remain valid until they expire, unless an API token created them")
	}
	cli.Row(w, "other nodes", "must rejoin with empty data directories: run lpmos node token here for each node")
}

// hintForce suggests --force if the old cluster is still running.
func hintForce(err error) error {
	var alive *backup.StillThere
	if errors.As(err, &alive) {
		return &cli.Hinted{Err: &cli.ConflictError{Err: err}, Hint: "if these nodes no longer belong to that cluster, use --force"}
	}
	return err
}

// errorLog is the log for commands that print their own progress.
func errorLog(cmd *cobra.Command) *slog.Logger {
	return slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelError}))
}

// privateUmask keeps new files from other users: this process writes into a node's data directory, and
// some libraries leave permissions to the umask.
func privateUmask() { syscall.Umask(0o077) }
