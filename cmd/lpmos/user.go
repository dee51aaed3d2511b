package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func userCommand(node *nodeFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "user", Short: "Manage users"}
	cmd.AddCommand(userList(node), userAdd(node), userPasswd(node), userRole(node), userTie(node), userUntie(node),
		&cobra.Command{Use: "disable NAME", Short: "Disable a user and end their sessions", Args: exactly(1, aUser),
			Example: "  lpmos user disable ada",
			RunE:    node.act("disabled", setDisabled(true))},
		&cobra.Command{Use: "enable NAME", Short: "Enable a disabled user", Args: exactly(1, aUser),
			Example: "  lpmos user enable ada",
			RunE:    node.act("enabled", setDisabled(false))},
		&cobra.Command{Use: "remove NAME", Short: "Remove a user with their sessions and API tokens", Args: exactly(1, aUser),
			Example: "  lpmos user remove ada",
			RunE:    node.act("removed", (*client.Client).DeleteUser)})
	return cmd
}

const aUser = "a user's name"

func setDisabled(disabled bool) func(*client.Client, context.Context, string) error {
	return func(c *client.Client, ctx context.Context, name string) error {
		_, err := c.ChangeUser(ctx, name, types.UserChange{Disabled: &disabled})
		return err
	}
}

func userList(node *nodeFlags) *cobra.Command {
	return listCommand(node, "List the users", (*client.Client).Users, func(w io.Writer, all []types.User) {
		// Scripts that know nothing of an identity provider get the columns that they know.
		columns := []any{"NAME", "ROLE", "STATE", "SESSIONS", "CREATED", "CHANGED"}
		if slices.ContainsFunc(all, func(u types.User) bool { return u.SSO != nil || u.TiedTo != "" }) {
			columns = append(columns, "SIGN-IN")
		}
		header(w, columns...)
		for _, u := range all {
			state := "enabled"
			switch {
			case u.Disabled:
				state = "disabled"
			case u.Suspended:
				state = "suspended"
			}
			cells := []any{u.Name, u.Role, state, u.Sessions, when(u.CreatedAt), when(u.ChangedAt), signInOf(u)}
			row(w, cells[:len(columns)]...)
		}
	})
}

func userAdd(node *nodeFlags) *cobra.Command {
	var role, file string
	cmd := &cobra.Command{Use: "add NAME", Short: "Create a user", Args: exactly(1, aUser),
		Long: "Creates a user. The first user of a cluster has to be an admin.\n\n" +
			"You are asked for the password, or it is read from a file. It cannot be an argument, because other\n" +
			"users of this host could read it there.",
		Example: "  lpmos user add ada --role admin\n" +
			"  # In a script\n" +
			"  lpmos user add grace --password-file pw",
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			secret, err := newPassword(cmd, file, "Password for "+args[0])
			if err != nil {
				return err
			}
			u, err := c.CreateUser(cmd.Context(), types.NewUser{Name: args[0], Role: role, Password: secret})
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), u, func(w io.Writer) { fmt.Fprintf(w, "added %s (%s)\n", u.Name, u.Role) })
		})}
	cmd.Flags().StringVar(&role, "role", "operator", "viewer (read only), operator (creates and approves tasks) or admin (full access)")
	cmd.Flags().StringVar(&file, "password-file", "", "read the password from the first line of this `FILE`")
	return cmd
}

func userPasswd(node *nodeFlags) *cobra.Command {
	var file, oldFile string
	cmd := &cobra.Command{Use: "passwd [NAME]", Short: "Change a user's password, or your own", Args: func(_ *cobra.Command, args []string) error {
		if len(args) > 1 {
			return &usageError{errors.New("give one user's name, or none for your own password")}
		}
		return nil
	},
		Long:    "Changes a password and ends all of that user's sessions. Without a name, changes your own.",
		Example: "  # Your own\n  lpmos user passwd\n  # Somebody else's, as an admin\n  lpmos user passwd grace",
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if len(args) == 0 {
				old, err := password(cmd, oldFile, "Your current password: ")
				if err != nil {
					return err
				}
				secret, err := newPassword(cmd, file, "Your new password")
				if err != nil {
					return err
				}
				if err := c.ChangePassword(cmd.Context(), types.NewPassword{Old: old, New: secret}); err != nil {
					return err
				}
				return node.print(cmd.OutOrStdout(), map[string]string{"changed": "password"}, func(w io.Writer) { fmt.Fprintln(w, "changed; sign in again") })
			}
			secret, err := newPassword(cmd, file, "New password for "+args[0])
			if err != nil {
				return err
			}
			if _, err := c.ChangeUser(cmd.Context(), args[0], types.UserChange{Password: &secret}); err != nil {
				return err
			}
			return node.done(cmd.OutOrStdout(), "changed", args[0])
		})}
	cmd.Flags().StringVar(&file, "password-file", "", "read the new password from the first line of this `FILE`")
	cmd.Flags().StringVar(&oldFile, "old-password-file", "", "read your current password from the first line of this `FILE`")
	return cmd
}

func userRole(node *nodeFlags) *cobra.Command {
	return &cobra.Command{Use: "role NAME ROLE", Short: "Change a user's role and end their sessions", Args: exactly(2, "a user's name and a role: viewer, operator or admin"),
		Long: "Changes a user's role, and ends their sessions. The roles are:\n\n" +
			"  viewer    only reads\n" +
			"  operator  also creates and approves tasks\n" +
			"  admin     may do everything",
		Example: "  lpmos user role grace admin",
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			u, err := c.ChangeUser(cmd.Context(), args[0], types.UserChange{Role: &args[1]})
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), u, func(w io.Writer) { fmt.Fprintf(w, "%s is %s\n", u.Name, u.Role) })
		})}
}

func sessionCommand(node *nodeFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "session", Short: "See who is signed in, and end sessions"}
	cmd.AddCommand(
		listCommand(node, "List the sessions", (*client.Client).Sessions, func(w io.Writer, all []types.Session) {
			header(w, "ID", "USER", "ROLE", "FROM", "STARTED", "LAST SEEN", "EXPIRES")
			for _, v := range all {
				row(w, v.ID, v.User, v.Role, v.From, when(v.CreatedAt), when(v.SeenAt), when(v.ExpiresAt))
			}
		}),
		&cobra.Command{Use: "end SESSION", Short: "End a session, on every node at once", Args: exactly(1, "a session's id"),
			Example: "  # Find its id first\n" +
				"  lpmos session list\n" +
				"  lpmos session end SESSION",
			RunE: node.act("ended", (*client.Client).EndSession)})
	return cmd
}

func tokenCommand(node *nodeFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "token", Short: "Manage API tokens"}
	var role string
	var days int
	create := &cobra.Command{Use: "create NAME", Short: "Create an API token; its key is shown only once", Args: exactly(1, "a name for the token"),
		Long: "Creates a token with which a program uses the API, and prints its key. The key is shown only this\n" +
			"once. Give it to lpmos as LPMOS_TOKEN, or to the API in the header Authorization: Bearer KEY.",
		Example: "  # For monitoring, which only reads\n" +
			"  lpmos token create prometheus --days 365\n" +
			"  # For a pipeline that installs machines\n" +
			"  lpmos token create ci --role operator",
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
			t, err := c.CreateAPIToken(cmd.Context(), types.NewAPIToken{Name: args[0], Role: role, Days: days})
			if err != nil {
				return err
			}
			if err := node.print(cmd.OutOrStdout(), t, func(w io.Writer) { fmt.Fprintln(w, t.Key) }); err != nil || node.json {
				return err
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "this key is shown only once and is valid until %s. Use it as LPMOS_TOKEN, or in the header Authorization: Bearer KEY\n", when(t.ExpiresAt))
			return nil
		})}
	create.Flags().StringVar(&role, "role", "viewer", "viewer, operator or admin")
	create.Flags().IntVar(&days, "days", 90, "number of days the token is valid")
	cmd.AddCommand(create,
		listCommand(node, "List the API tokens", (*client.Client).APITokens, func(w io.Writer, all []types.APIToken) {
			columns := []any{"NAME", "ID", "ROLE", "USER", "CREATED", "EXPIRES"}
			if slices.ContainsFunc(all, func(t types.APIToken) bool { return t.Suspended }) {
				columns = append(columns, "STATE")
			}
			header(w, columns...)
			for _, t := range all {
				state := "valid"
				if t.Suspended {
					state = "suspended"
				}
				cells := []any{t.Name, t.ID, t.Role, t.User, when(t.CreatedAt), when(t.ExpiresAt), state}
				row(w, cells[:len(columns)]...)
			}
		}),
		&cobra.Command{Use: "revoke TOKEN", Short: "Revoke an API token", Args: exactly(1, "a token's id or name"),
			Example: "  lpmos token revoke ci",
			RunE:    node.act("revoked", (*client.Client).RevokeAPIToken)})
	return cmd
}
