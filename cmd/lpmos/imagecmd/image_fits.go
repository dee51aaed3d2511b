package imagecmd

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

func imageFits(node *cli.Node) *cobra.Command {
	var filter string
	cmd := &cobra.Command{Use: "fits NAME", Short: "Check which machines an image will boot on", Args: cli.Exactly(1, "an image name (use --select to choose machines)"),
		Long: "Checks an image's bootloader, binaries and drivers against each machine's latest inventory. It changes\n" +
			"nothing.",
		Example: "  lpmos image fits debian-13 --select rack=r7",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			fits, err := c.ImageFits(cmd.Context(), args[0], filter)
			if err != nil {
				return err
			}
			cli.OptionalRows(cmd.ErrOrStderr(), "hint:", fits.WhyNone)
			return node.Print(cmd.OutOrStdout(), fits, func(w io.Writer) {
				cli.Header(w, "MACHINE", "VERDICT", "WHY")
				for _, m := range fits.Machines {
					cli.Row(w, m.Name, cli.Enum(m.Verdict), m.Why)
				}
			})
		})}
	cmd.Flags().StringVar(&filter, "select", "", "check only machines that match this `filter`, such as rack=r7")
	return cmd
}
