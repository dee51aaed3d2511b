package machinecmd

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
)

func machineKnownHosts(node *cli.Node) *cobra.Command {
	var filter string
	cmd := &cobra.Command{Use: "known-hosts [FILTER…]", Short: "Print the SSH host keys of installed machines", Args: cobra.ArbitraryArgs,
		Long: "Prints a known_hosts file with the host keys that each OS reported on first boot. The keys are\n" +
			"reported without TLS, so trust them only if you trust the provisioning network.",
		Example: "  lpmos machine known-hosts > rack_hosts\n  lpmos machine known-hosts rack=r7 > r7_hosts",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			filter, err := filterOfArguments(cmd.Context(), c, args, filter)
			if err != nil {
				return err
			}
			list, err := c.KnownHosts(cmd.Context(), filter)
			if err != nil {
				return err
			}
			if len(list.Machines) == 0 && slices.ContainsFunc(args, mayBeName) {
				return cli.NotFound("no host keys found: LPMOS has not installed an OS on %s", cli.JoinWords(args...))
			}
			if node.JSON {
				return cli.PrintJSON(cmd.OutOrStdout(), list)
			}
			cli.OptionalRows(cmd.ErrOrStderr(), "hint:", list.WhyNone)
			var file strings.Builder
			for _, m := range list.Machines {
				if len(m.Keys) == 0 {
					cli.Row(cmd.ErrOrStderr(), "WARNING: machine "+m.Name+" did not report a host key")
				}
				if m.KeysUnverified {
					cli.Row(cmd.ErrOrStderr(), "WARNING: the host key of machine "+m.Name+" was read from its SSH port and is not verified")
				}
				for _, key := range m.Keys {
					file.WriteString(strings.Join(m.Hosts, ",") + " " + key + "\n")
				}
			}
			_, err = io.WriteString(cmd.OutOrStdout(), file.String())
			return err
		})}
	confirm.SelectFlag(cmd, &filter)
	return cmd
}
