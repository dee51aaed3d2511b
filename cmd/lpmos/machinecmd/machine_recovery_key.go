package machinecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func machineRecoveryKey(node *cli.Node) *cobra.Command {
	var secretFile string
	cmd := &cobra.Command{Use: "recovery-key MACHINE", Short: "Show the recovery key of an encrypted machine",
		Args: cli.Exactly(1, "a machine ID, name, MAC address or serial number, or a disk serial number"),
		Long: "Shows the key that unlocks a machine's encrypted OS disk without its TPM. Only admins can read it, and " +
			"each read is audited. The keys of a forgotten machine are found by its name, ID or serial number, and " +
			"those of a removed disk by its serial number.\n\n" +
			"If the output is piped, it has only the current key. A terminal and --json also get the keys of " +
			"earlier installs that may still be on a disk.",
		Example: `  lpmos machine recovery-key web-01
  # After a restore with a new secret, use the old cluster's secret
  lpmos machine recovery-key web-01 --secret old-secret`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			secret, err := readClusterSecret(secretFile)
			if err != nil {
				return err
			}
			word, err := cli.WholeMachineID(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			list, err := c.RecoveryKeys(cmd.Context(), word)
			if err != nil {
				return err
			}
			openRecoveryKeys(list.Keys, secret)
			return printRecoveryKeys(node, cmd, list)
		})}
	cmd.Flags().StringVar(&secretFile, "secret", "", "open keys that were sealed with the earlier cluster secret in this `FILE`")
	return cmd
}

// readClusterSecret returns nil without a file.
func readClusterSecret(file string) (*trust.Secret, error) {
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the cluster secret: %w", err)
	}
	secret, err := trust.ParseSecret(strings.TrimSpace(string(text)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w; use the trust/secret file from one of the cluster's nodes", file, err)
	}
	return &secret, nil
}

// openRecoveryKeys works on this host, so the secret is sent nowhere. It may be nil.
func openRecoveryKeys(keys []types.RecoveryKey, secret *trust.Secret) {
	if secret == nil {
		return
	}
	for i, key := range keys {
		opened, err := secret.Open(fleet.RecoveryKeyPurpose(key.MachineID, key.TaskID, key.Generation), key.Sealed)
		if err == nil {
			keys[i].Key, keys[i].Sealed = string(opened), nil
		}
	}
}

// printRecoveryKeys fails if the first key is sealed, so that no script takes another for it.
func printRecoveryKeys(node *cli.Node, cmd *cobra.Command, list types.RecoveryKeyList) error {
	out, first := cmd.OutOrStdout(), list.Keys[0]
	var err error
	switch {
	case node.JSON || cli.IsTerminal(out):
		err = node.Print(out, list, func(w io.Writer) { showRecoveryKeys(w, list.Keys) })
	case first.Key != "":
		_, err = fmt.Fprintln(out, first.Key)
		if !first.Current {
			_, _ = fmt.Fprintln(cli.Notes(cmd), "warning: this key is not known to open the machine's current OS")
		}
		if !first.Current || len(list.Keys) > 1 {
			_, _ = fmt.Fprintf(cli.Notes(cmd), "this key is for %s; --json lists all keys with their disks\n", disksOfKey(first))
		}
	}
	if err != nil || first.Key != "" {
		return err
	}
	return &cli.Hinted{Err: errors.New("the recovery key is kept, but it was sealed with another cluster secret"),
		Hint: "specify the trust/secret file of the cluster that installed the machine with --secret FILE"}
}

func showRecoveryKeys(w io.Writer, keys []types.RecoveryKey) {
	for i, key := range keys {
		if i > 0 {
			_, _ = fmt.Fprintln(w)
		}
		label, text := "other key", key.Key
		if key.Current {
			label = "current key"
		}
		if text == "" {
			text = "(sealed with another cluster secret)"
		}
		cli.VerbatimRows(w, label, text)
		cli.Row(w, "for", disksOfKey(key))
		cli.Row(w, "created", cli.When(key.CreatedAt)+" by task "+key.TaskID)
	}
}

func disksOfKey(key types.RecoveryKey) string {
	var names []string
	for _, disk := range key.Disks {
		names = append(names, disk.String())
	}
	slices.Sort(names) // an OS and an agent may have described one disk differently
	text := plain.Disks(slices.Compact(names)) + " of " + key.MachineName
	if !key.Completed {
		text += " (unfinished install)"
	}
	return strings.Map(cli.Harmless, text)
}

func tpmText(tpm *wire.TPM) string {
	if tpm == nil {
		return "none found"
	}
	return cli.JoinWords(cmp.Or(tpm.Version, "unknown version"), tpm.Description)
}

func showEncryption(w io.Writer, m types.Machine) {
	cli.OptionalRows(w, "encrypted", m.EncryptionText)
	if m.RecoveryKeys > 0 {
		cli.Row(w, "recovery keys", fmt.Sprintf("%d; admins can run lpmos machine recovery-key %s", m.RecoveryKeys, m.Name))
	}
}
