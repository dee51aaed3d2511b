package clustercmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

func nodeAuthority(node *cli.Node) *cobra.Command {
	var asPEM bool
	cmd := &cobra.Command{Use: "authority", Short: "Print the fingerprint or certificate of the cluster CA", Args: cobra.NoArgs,
		Long: "Prints the fingerprint of the cluster CA, which is the same on every node and is not secret. To trust\n" +
			"the cluster from another host, set LPMOS_AUTHORITY to the fingerprint or to a CA certificate file.\n\n" +
			"For a node with a custom tls_cert, use the CA that issued that certificate instead.",
		Example: "  lpmos node authority\n  # For curl --cacert and Prometheus\n  lpmos node authority --pem > lpmos-ca.pem",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			ca, err := c.Authority(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), ca, func(w io.Writer) {
				if asPEM {
					_, _ = fmt.Fprint(w, ca.Certificate)
				} else {
					cli.Row(w, ca.Fingerprint)
				}
			})
		})}
	cmd.Flags().BoolVar(&asPEM, "pem", false, "print the PEM certificate instead of the fingerprint")
	return cmd
}
