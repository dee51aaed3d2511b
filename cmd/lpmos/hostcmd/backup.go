package hostcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

// BackupWork is the cost of one passphrase attempt. Tests lower it.
var BackupWork = backup.Work

const lacksSecret = "the backup lacks the cluster secret, which a restore needs for recovery keys, BMC passwords and webhooks"

func BackupCommand(node *cli.Node) *cobra.Command {
	var force bool
	var keep string
	pass := &PassphraseFlag{}
	cmd := &cobra.Command{Use: "backup FILE", Short: "Back up the cluster state to a file", Args: cli.Exactly(1, "an output file"),
		Long: "Saves machines, tasks, image metadata, nodes and the audit log to a single file.\n\n" +
			"The backup is encrypted and cannot be restored without its passphrase. Store the two separately. You\n" +
			"are prompted for the passphrase unless you set --passphrase-file or LPMOS_PASSPHRASE_FILE.\n\n" +
			"A backup that is made on a node, as root, contains the cluster secret. Its passphrase therefore protects the\n" +
			"recovery keys, BMC passwords, webhooks and the cluster's CA. To restore those from a backup that is made\n" +
			"elsewhere, you also need the file trust/secret from a node's data directory. No backup includes image data.\n\n" +
			"A node without quorum backs up its local copy of the state and marks the backup as\n" +
			"unconfirmed.\n\n" +
			"To schedule a daily backup, run lpmos setup --backup-dir DIR on a node.",
		Example: "  lpmos backup lpmos.age\n" +
			"  # In a nightly job, without prompts\n" +
			"  lpmos backup /mnt/backup/lpmos.age --force --passphrase-file /etc/lpmos/passphrase",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			b := BackupFile{File: args[0], Force: force, Work: BackupWork,
				Passphrase: func() (backup.Passphrase, error) { return pass.Choose(cmd) }}
			info, err := b.fetchAndRotate(cmd, c, cmp.Or(keep, os.Getenv("LPMOS_BACKUP_KEEP")))
			if err != nil {
				return err
			}
			if !info.HasSecret && !c.Local() {
				_, _ = fmt.Fprintln(cli.Notes(cmd), "warning:", lacksSecret+"; run sudo lpmos backup on a node, "+
					"or keep a copy of trust/secret from a node's data directory")
			}
			if info.Unconfirmed {
				warnUnconfirmed(cmd, c)
			}
			return node.Print(cmd.OutOrStdout(), info, func(w io.Writer) {
				cli.Row(w, "backup", args[0], cli.Size(uint64(info.Bytes)))
				ShowBackup(w, info)
				if info.RecoveryKeys > 0 {
					cli.Row(w, "recovery keys", info.RecoveryKeys)
				}
				if info.HasSecret {
					cli.Row(w, "cluster secret", "included: the passphrase protects all of the cluster's secrets")
				} else {
					cli.Row(w, "cluster secret", "not included")
				}
				cli.Row(w, "sha256", info.SHA256)
			})
		})}
	cmd.Flags().BoolVar(&force, "force", false, "overwrite the file if it exists")
	cmd.Flags().StringVar(&keep, "keep", "", "keep this cluster's newest `N` files named lpmos-YYYY-MM-DD.age in the directory, "+
		"and never overwrite or delete another cluster's (or set LPMOS_BACKUP_KEEP)")
	pass.add(cmd)
	return cmd
}

// warnUnconfirmed writes to standard error, so that a timer that discards the output still logs it.
func warnUnconfirmed(cmd *cobra.Command, c *client.Client) {
	why := "See lpmos status."
	if v, err := c.Cluster(cmd.Context()); err == nil && v.Problem != "" {
		why = v.Problem
	}
	_, _ = fmt.Fprintln(cli.Notes(cmd), "warning: the backup contains only this node's local state.", why)
}

func ShowBackup(w io.Writer, info backup.Info) {
	cli.Row(w, "created", fmt.Sprintf("%s by node %s", cli.When(info.Created), info.Node))
	cli.Row(w, "index", info.Index)
	cli.Row(w, "machines", info.Machines)
	cli.Row(w, "tasks", info.Tasks)
	cli.Row(w, "state", info.StateSHA256)
	if info.Unconfirmed {
		cli.Row(w, "UNCONFIRMED", "created without quorum; changes that were not replicated to this node are missing")
	}
}

// BackupFile writes a backup to a file. It encrypts here rather than on the node, so the passphrase
// stays on this host and no plaintext reaches the disk.
type BackupFile struct {
	File       string
	Force      bool
	Work       int // cost of one passphrase attempt; see backup.Work
	Passphrase func() (backup.Passphrase, error)

	beforeRename func(backup.Info) error // may be nil
	warn         func(string)            // may be nil
}

// reportTimeout limits a report to the node, which is also sent after Ctrl-C.
const reportTimeout = 15 * time.Second

// reportFailure keeps a download from counting as the last backup.
func reportFailure(ctx context.Context, c *client.Client, id string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	if err := c.ReportFailedBackup(ctx, id); err != nil {
		// Not wrapped: the exit code is that of the first failure.
		return fmt.Errorf("lpmos status may still count this backup: %v", err)
	}
	return nil
}

// addSecret adds the cluster secret if this is the node's host. A backup without it is better than none.
func (b BackupFile) addSecret(plain []byte, c *client.Client) []byte {
	if !c.Local() {
		return plain
	}
	complete, err := backup.WithSecret(plain, c.DataDir())
	if err == nil {
		return complete
	}
	if b.warn != nil {
		b.warn(lacksSecret + ": " + err.Error())
	}
	return plain
}

// Fetch writes the backup under a temporary name, reads it as a restore would, and only then renames
// it.
func (b BackupFile) Fetch(ctx context.Context, c *client.Client) (info backup.Info, err error) {
	switch found, err := os.Stat(b.File); {
	case err == nil && found.IsDir():
		return info, &cli.UsageError{Err: fmt.Errorf("%s is a directory; specify an output file", b.File)}
	case err == nil && !b.Force:
		return info, &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%s already exists; nothing was written", b.File)}, Hint: "choose a different filename, or use --force to overwrite the file"}
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return info, fmt.Errorf("cannot write backup: %w", err)
	}
	defer func() {
		if errors.Is(err, syscall.ENOSPC) {
			err = &cli.Hinted{Err: err, Hint: "write the backup to another filesystem, such as /dev/shm, and copy it off this host"}
		}
	}()
	pass, err := b.Passphrase()
	if err != nil {
		return info, err
	}
	part, err := os.OpenFile(b.File+".part", os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return info, fmt.Errorf("cannot write backup: %w", err)
	}
	var id string
	defer func() {
		_ = part.Close() // already closed on success
		if err != nil {
			err = errors.Join(err, os.Remove(part.Name()))
		}
		if err != nil && id != "" {
			err = errors.Join(err, reportFailure(ctx, c, id))
		}
	}()
	var plain bytes.Buffer
	id, err = c.DownloadBackup(ctx, &plain)
	if err != nil {
		return info, err
	}
	contents := b.addSecret(plain.Bytes(), c)
	out, err := backup.Encrypt(part, pass, b.Work)
	if err != nil {
		return info, fmt.Errorf("cannot write backup: %w", err)
	}
	_, err = out.Write(contents)
	if err := cmp.Or(err, out.Close()); err != nil {
		return info, fmt.Errorf("cannot write backup: %w", err)
	}
	if info, _, err = backup.Read(part, func() (backup.Passphrase, error) { return pass, nil }, false); err != nil {
		return info, fmt.Errorf("the backup from the node is incomplete or corrupt: %w", err)
	}
	if err := errors.Join(part.Sync(), part.Close()); err != nil {
		return info, fmt.Errorf("cannot write backup: %w", err)
	}
	if b.beforeRename != nil {
		if err := b.beforeRename(info); err != nil {
			return info, err
		}
	}
	if err := os.Rename(part.Name(), b.File); err != nil {
		return info, fmt.Errorf("cannot write backup: %w", err)
	}
	if err := atomicfile.SyncDir(filepath.Dir(b.File)); err != nil {
		return info, fmt.Errorf("cannot write backup: %w", err)
	}
	return info, nil
}
