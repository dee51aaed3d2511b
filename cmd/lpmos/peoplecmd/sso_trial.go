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
	cmd := &cobra.Command{Use: "test", Short: "Test a sign-in and show its claims and resulting role", Args: cobra.NoArgs,
		Long: "Prints a test link and waits up to 15 minutes for someone to open it and sign in to the provider. Open it yourself, " +
			"or send it to a user who is denied access. The test does not create an LPMOS session.\n\nThe exit code is 1 if the user gets no role.",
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
				return &cli.Hinted{Err: errors.New("this user is not granted any role"), Hint: "run lpmos sso show to see which groups are mapped to roles"}
			}
			return err
		})}
	cmd.Flags().StringVar(&dashboard, "address", "", "dashboard `ADDRESS` to use in the link, if it differs from the node's address")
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
