package clustercmd

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// nodeCertificate is a line of lpmos node certificates.
type nodeCertificate struct {
	ID        string    `json:"id"`
	Name      string    `json:"name"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	Detail    string    `json:"detail,omitempty"`
}

func certificateOf(m types.Member) nodeCertificate {
	c := nodeCertificate{ID: m.ID, Name: m.Name, ExpiresAt: m.Described.CertificateExpires}
	switch {
	case !m.Reachable:
		c.Detail = "unreachable; the certificate is renewed at the next startup if due"
	case c.ExpiresAt.IsZero():
		c.Detail = "not reported by this node's version; run lpmos doctor on its host"
	case c.ExpiresAt.Sub(m.SeenAt) < 14*24*time.Hour:
		c.Detail = "renewal is overdue; run lpmos node renew " + m.Name
	}
	return c
}

func nodeCertificates(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "certificates", Short: "Show when node certificates expire", Args: cobra.NoArgs,
		Long: "Shows when each node's certificate expires. Certificates are valid for 90 days and are renewed\n" +
			"automatically after 60 days. To renew a certificate now, run lpmos node renew.",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			v, err := c.Cluster(cmd.Context())
			if err != nil {
				return err
			}
			var list struct {
				Nodes     []nodeCertificate `json:"nodes"`
				Authority time.Time         `json:"authority_expires_at,omitzero"`
			}
			for _, m := range v.Members {
				list.Nodes = append(list.Nodes, certificateOf(m))
				list.Authority = cmp.Or(list.Authority, m.Described.AuthorityExpires)
			}
			return node.Print(cmd.OutOrStdout(), list, func(w io.Writer) {
				cli.Header(w, "NAME", "EXPIRES", "DETAIL")
				for _, n := range list.Nodes {
					cli.Row(w, n.Name, cli.When(n.ExpiresAt), n.Detail)
				}
				cli.Row(w, "(authority)", cli.When(list.Authority), "")
			})
		})}
}

func nodeRenew(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "renew [NODE]", Short: "Renew a node's certificate (default: this node)", Args: atMostOneNode,
		Long: "Immediately renews the certificate of the specified node (default: this node). The node keeps its\n" +
			"key and its connections. No quorum is required.",
		Example: "  lpmos node renew n2",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if len(args) == 0 {
				v, err := c.Cluster(cmd.Context())
				if err != nil {
					return err
				}
				args = []string{v.Node}
			}
			m, err := member(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			r, err := c.RenewCertificate(cmd.Context(), m.ID)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), nodeCertificate{ID: m.ID, Name: m.Name, ExpiresAt: r.ExpiresAt}, func(w io.Writer) {
				_, _ = fmt.Fprintf(cli.Folded(w), "renewed the certificate of %s; it expires %s\n", m.Name, cli.When(r.ExpiresAt))
			})
		})}
}
