package peoplecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func UserCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "user", Short: "Manage users"}
	cmd.AddCommand(userList(node), userAdd(node), userPasswd(node), userRole(node), userTie(node), userUntie(node),
		&cobra.Command{Use: "disable NAME", Short: "Disable a user and revoke their sessions and API tokens", Args: cli.Exactly(1, aUser),
			Example: "  lpmos user disable ada",
			RunE:    node.Act("disabled", setDisabled(true))},
		&cobra.Command{Use: "enable NAME", Short: "Enable a disabled user", Args: cli.Exactly(1, aUser),
			Example: "  lpmos user enable ada",
			RunE:    node.Act("enabled", setDisabled(false))},
		&cobra.Command{Use: "remove NAME", Short: "Remove a user and revoke their sessions and API tokens", Args: cli.Exactly(1, aUser),
			Example: "  lpmos user remove ada",
			RunE:    removeUser(node)})
	return cmd
}

const aUser = "a username"

func setDisabled(disabled bool) func(*client.Client, context.Context, string) error {
	return func(c *client.Client, ctx context.Context, name string) error {
		_, err := c.ChangeUser(ctx, name, types.UserChange{Disabled: &disabled})
		return err
	}
}

func userList(node *cli.Node) *cobra.Command {
	return cli.ListCommand(node, "List users", (*client.Client).Users, func(w io.Writer, all []types.User) {
		// Scripts that know nothing of an identity provider get the columns that they know.
		columns := []any{"NAME", "ROLE", "STATE", "SESSIONS", "CREATED", "CHANGED"}
		if slices.ContainsFunc(all, func(u types.User) bool { return u.SSO != nil || u.TiedTo != "" }) {
			columns = append(columns, "SIGN-IN")
		}
		cli.Header(w, columns...)
		for _, u := range all {
			state := "enabled"
			switch {
			case u.Disabled:
				state = "disabled"
			case u.Suspended:
				state = "suspended"
			}
			cells := []any{u.Name, u.Role, state, u.Sessions, cli.When(u.CreatedAt), cli.When(u.ChangedAt), signInOf(u)}
			cli.Row(w, cells[:len(columns)]...)
		}
	})
}

func userAdd(node *cli.Node) *cobra.Command {
	var role, file string
	cmd := &cobra.Command{Use: "add NAME", Short: "Create a user", Args: cli.Exactly(1, aUser),
		Long: "Creates a user. The first user in a cluster must be an admin.\n\n" +
			"Enter the password at the prompt, or use --password-file. Passwords are not accepted as arguments,\n" +
			"because other users of this host could see them.",
		Example: "  lpmos user add ada --role admin\n" +
			"  # In a script\n" +
			"  lpmos user add grace --password-file pw",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			secret, err := NewPassword(cmd, file, "Password for "+args[0])
			if err != nil {
				return err
			}
			u, err := c.CreateUser(cmd.Context(), types.NewUser{Name: args[0], Role: role, Password: secret})
			if err != nil {
				return err
			}
			defer noteEarlierUser(cmd, c, u.Name)
			return node.Print(cmd.OutOrStdout(), u, func(w io.Writer) { _, _ = fmt.Fprintf(w, "added %s (%s)\n", u.Name, u.Role) })
		})}
	cmd.Flags().StringVar(&role, "role", "operator", "role of the user: viewer (read only), holder (uses machines from pools), operator (creates and approves tasks) or admin (full access)")
	cmd.Flags().StringVar(&file, "password-file", "", "read the password from the first line of this `FILE`")
	return cmd
}

func userPasswd(node *cli.Node) *cobra.Command {
	var file, oldFile string
	cmd := &cobra.Command{Use: "passwd [NAME]", Short: "Change a user's password, or your own", Args: func(_ *cobra.Command, args []string) error {
		if len(args) > 1 {
			return &cli.UsageError{Err: errors.New("specify one username, or omit it to change your own password")}
		}
		return nil
	},
		Long:    "Changes a user's password and revokes all of their sessions. Omit NAME to change your own password.",
		Example: "  # Change your own password\n  lpmos user passwd\n  # Change another user's password (admins only)\n  lpmos user passwd grace",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if len(args) == 0 {
				old, err := Password(cmd, oldFile, "Your current password: ")
				if err != nil {
					return err
				}
				secret, err := NewPassword(cmd, file, "Your new password")
				if err != nil {
					return err
				}
				if err := c.ChangePassword(cmd.Context(), types.NewPassword{Old: old, New: secret}); err != nil {
					return err
				}
				return node.Print(cmd.OutOrStdout(), map[string]string{"changed": "password"}, func(w io.Writer) { _, _ = fmt.Fprintln(w, "password changed; sign in again") })
			}
			secret, err := NewPassword(cmd, file, "New password for "+args[0])
			if err != nil {
				return err
			}
			if _, err := c.ChangeUser(cmd.Context(), args[0], types.UserChange{Password: &secret}); err != nil {
				return err
			}
			return node.Done(cmd.OutOrStdout(), "changed", args[0])
		})}
	cmd.Flags().StringVar(&file, "password-file", "", "read the new password from the first line of this `FILE`")
	cmd.Flags().StringVar(&oldFile, "old-password-file", "", "read your current password from the first line of this `FILE`")
	return cmd
}

func userRole(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "role NAME ROLE", Short: "Change a user's role and revoke their sessions", Args: cli.Exactly(2, "a username and a role: viewer, holder, operator or admin"),
		Long: "Changes a user's role and revokes their sessions. API tokens with a higher role are lowered permanently. The roles are:\n\n" +
			"  viewer    has read-only access\n" +
			"  holder    uses machines from pools\n" +
			"  operator  creates and approves tasks\n" +
			"  admin     has full access",
		Example: "  lpmos user role grace admin",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			u, err := c.ChangeUser(cmd.Context(), args[0], types.UserChange{Role: &args[1]})
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), u, func(w io.Writer) { _, _ = fmt.Fprintf(w, "%s is %s\n", u.Name, u.Role) })
		})}
}

func SessionCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "session", Short: "List and revoke user sessions"}
	cmd.AddCommand(
		cli.ListCommand(node, "List sessions", (*client.Client).Sessions, func(w io.Writer, all []types.Session) {
			cli.Header(w, "ID", "USER", "ROLE", "FROM", "STARTED", "LAST SEEN", "EXPIRES")
			for _, v := range all {
				cli.Row(w, v.ID, v.User, v.Role, v.From, cli.When(v.CreatedAt), cli.When(v.SeenAt), cli.When(v.ExpiresAt))
			}
		}),
		&cobra.Command{Use: "end SESSION", Short: "Revoke a session on all nodes", Args: cli.Exactly(1, "a session ID"),
			Example: "  # Look up the session ID first\n" +
				"  lpmos session list\n" +
				"  lpmos session end SESSION",
			RunE: node.Act("ended", (*client.Client).EndSession)})
	return cmd
}

func TokenCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "token", Short: "Manage API tokens"}
	var role string
	var days int
	create := &cobra.Command{Use: "add NAME", Short: "Create an API token; its key is shown only once", Args: cli.Exactly(1, "a name for the token"),
		Long: "Creates an API token and prints its key. The key is shown only once. For the CLI, set LPMOS_TOKEN\n" +
			"to the key. For API requests, send the header Authorization: Bearer KEY.",
		Example: "  # A read-only token for monitoring\n" +
			"  lpmos token add prometheus --days 365\n" +
			"  # For a pipeline that installs machines\n" +
			"  lpmos token add ci --role operator",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			t, err := c.CreateAPIToken(cmd.Context(), types.NewAPIToken{Name: args[0], Role: role, Days: days})
			if err != nil {
				return err
			}
			defer noteInherited(cmd, c, t.Name, role)
			if err := node.Print(cmd.OutOrStdout(), t, func(w io.Writer) { _, _ = fmt.Fprintln(w, t.Key) }); err != nil || node.JSON {
				return err
			}
			_, _ = fmt.Fprintf(cli.Notes(cmd), "this key is shown only once and is valid until %s. Use it as LPMOS_TOKEN, or in the header Authorization: Bearer KEY\n", cli.When(t.ExpiresAt))
			return nil
		})}
	create.Flags().StringVar(&role, "role", "viewer", "role of the token: viewer, holder, operator or admin")
	create.Flags().IntVar(&days, "days", 90, "number of days the token is valid")
	var withExpired bool
	fetch := func(c *client.Client, ctx context.Context) ([]types.APIToken, error) {
		if withExpired {
			return c.APITokensWithExpired(ctx)
		}
		return c.APITokens(ctx)
	}
	list := cli.ListCommand(node, "List API tokens", fetch, func(w io.Writer, all []types.APIToken) {
		columns := []any{"NAME", "ID", "ROLE", "USER", "CREATED", "EXPIRES"}
		if slices.ContainsFunc(all, func(t types.APIToken) bool { return t.Suspended || t.Expired }) {
			columns = append(columns, "STATE")
		}
		cli.Header(w, columns...)
		for _, t := range all {
			state := "valid"
			if t.Expired {
				state = "expired"
			} else if t.Suspended {
				state = "suspended"
			}
			cells := []any{t.Name, t.ID, t.Role, t.User, cli.When(t.CreatedAt), cli.When(t.ExpiresAt), state}
			cli.Row(w, cells[:len(columns)]...)
		}
	})
	list.Flags().BoolVar(&withExpired, "expired", false, "include expired tokens")
	cmd.AddCommand(create, list,
		&cobra.Command{Use: "revoke TOKEN", Short: "Revoke an API token", Args: cli.Exactly(1, "a token ID or name"),
			Example: "  lpmos token revoke ci",
			RunE:    revokeToken(node)})
	return cmd
}
