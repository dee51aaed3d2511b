package peoplecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func ssoTest(node *cli.Node) *cobra.Command {
	var dashboard string
	cmd := &cobra.Command{Use: "test", Short: "Show the claims of a sign-in, and the role that they give", Args: cobra.NoArgs,
		Long: "Prints a link, and waits up to 15 minutes for somebody to open it and sign in at the provider. That can be you, " +
			"or a colleague who is turned away. Nobody is signed in to LPMOS by it.\n\nThe exit code is 1 if the sign-in gives no role.",
		Example: "  lpmos sso test",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			begun, err := c.BeginSSOTest(cmd.Context())
			if err != nil {
				return err
			}
			dashboard = cmp.Or(dashboard, cli.DashboardOf(cmd.Context(), c), cli.DefaultNode)
			_, _ = fmt.Fprintf(cli.Notes(cmd), "Open this link in a browser, on any computer, and sign in:\n\n  %s/#test=%s\n\n", strings.TrimSuffix(dashboard, "/"), begun.Ticket)
			test, err := awaitSSOTest(cmd.Context(), c, begun.Ticket)
			if err != nil {
				return err
			}
			if test.Problem != "" {
				return errors.New(test.Problem)
			}
			err = node.Print(cmd.OutOrStdout(), test, func(w io.Writer) { printSSOTest(w, test) })
			if err == nil && test.Role == "" {
				return &cli.Hinted{Err: errors.New("this sign-in gives no role"), Hint: "lpmos sso show lists the groups that give one"}
			}
			return err
		})}
	cmd.Flags().StringVar(&dashboard, "address", "", "the dashboard's `ADDRESS` as the browser reaches it, if it differs from the node's own")
	return cmd
}

func awaitSSOTest(ctx context.Context, c *client.Client, ticket string) (types.SSOTest, error) {
	for {
		test, err := c.SSOTest(ctx, ticket)
		if err != nil || test.Done {
			return test, err
		}
		select {
		case <-ctx.Done():
			return test, ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

func printSSOTest(w io.Writer, test types.SSOTest) {
	for _, claim := range test.Claims {
		cli.Row(w, claim.In, claim.Name+" = "+claim.Value)
	}
	cli.Row(w, "user", test.Name)
	cli.Row(w, "role", cmp.Or(test.Role, "none"))
	for _, note := range test.Notes {
		cli.Row(w, "note", note)
	}
}
