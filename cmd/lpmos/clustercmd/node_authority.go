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
	cmd := &cobra.Command{Use: "authority", Short: "Print the fingerprint or certificate by which other hosts trust this cluster", Args: cobra.NoArgs,
		Long: "Prints the fingerprint of the cluster's certificate authority, which is the same on every node and\n" +
			"is not secret. On another host, set LPMOS_AUTHORITY to it or to a file with the certificate.\n\n" +
			"For a node with its own tls_cert, use the authority that issued that certificate instead.",
		Example: "  lpmos node authority\n  # For curl --cacert and Prometheus\n  lpmos node authority --pem > lpmos-ca.pem",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			ca, err := c.Authority(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), ca, func(w io.Writer) {
				if asPEM {
					fmt.Fprint(w, ca.Certificate)
				} else {
					cli.Row(w, ca.Fingerprint)
				}
			})
		})}
	cmd.Flags().BoolVar(&asPEM, "pem", false, "print the certificate instead")
	return cmd
}
