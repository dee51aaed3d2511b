package peoplecmd

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func userTie(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "tie LOCAL SSO-USER", Short: "Link a local account to the same person's SSO account",
		Args: cli.Exactly(2, "a local username and an SSO username"),
		Long: "Linked accounts count as one approver when a plan requires two approvals. The local\n" +
			"account keeps its password and role.",
		Example: "  lpmos user tie ada ada.lovelace@example.com",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			u, err := c.TieUser(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), u, func(w io.Writer) {
				_, _ = fmt.Fprintf(w, "%s and %s are linked and count as one approver\n", u.Name, u.TiedTo)
			})
		})}
}

func userUntie(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "untie LOCAL", Short: "Unlink a local account from its SSO account", Args: cli.Exactly(1, aUser),
		Example: "  lpmos user untie ada",
		RunE: node.Act("untied", func(c *client.Client, ctx context.Context, name string) error {
			_, err := c.TieUser(ctx, name, "")
			return err
		})}
}

// signInOf says how a user signs in.
func signInOf(u types.User) string {
	switch {
	case u.SSO != nil:
		return "sso"
	case u.TiedTo != "":
		return "local, tied to " + u.TiedTo
	}
	return "local"
}
