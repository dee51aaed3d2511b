package peoplecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Allocations outlive users and tokens, so the commands that add or remove those list the machines concerned. The
// lookups are best effort: their failure must never keep an admin from revoking access.

const (
	maxHeldNames = 10
	reassignHint = "To transfer a machine with its data: lpmos machine reassign MACHINE --user USER --for PURPOSE\n" +
		"To erase a machine and return it to its pool: lpmos machine return MACHINE"
)

type holdings []types.MachinePool

func readHoldings(cmd *cobra.Command, c *client.Client) holdings {
	pools, _ := c.Pools(cmd.Context()) // they only add a note
	return pools
}

// of returns a text such as "2 machines (a, b)" for the matching holders, or "".
func (pools holdings) of(matches func(fleet.Holder) bool) string {
	var names []string
	for _, pool := range pools {
		for _, m := range pool.Machines {
			if a := m.Held(); a != nil && matches(a.Holder) {
				names = append(names, m.Name)
			}
		}
	}
	count := len(names)
	if count == 0 {
		return ""
	}
	slices.Sort(names)
	if count > maxHeldNames {
		names = append(names[:maxHeldNames], "…")
	}
	return fmt.Sprintf("%s (%s)", plain.Count(count, "machine"), strings.Join(names, ", "))
}

func (pools holdings) revokedNotes(token types.APIToken) []string {
	held := pools.of(fleet.Holder{Name: token.Name}.Is)
	if held == "" {
		return nil
	}
	return []string{fmt.Sprintf("Group %s still holds %s. A new token named %[1]s inherits the machines and their user data.",
		token.Name, held)}
}

func printHeldNotes(cmd *cobra.Command, notes ...string) {
	if len(notes) > 0 {
		_, _ = fmt.Fprintf(cli.Notes(cmd), "%s\n%s\n", strings.Join(notes, "\n"), reassignHint)
	}
}

// userRemovalNotes includes the user's tokens, which are removed too.
func userRemovalNotes(cmd *cobra.Command, c *client.Client, key string) (notes []string) {
	users, _ := c.Users(cmd.Context())
	i := slices.IndexFunc(users, func(u types.User) bool { return u.ID == key || strings.EqualFold(u.Name, key) })
	if i < 0 {
		return nil
	}
	user := users[i]
	pools := readHoldings(cmd, c)
	if held := pools.of(fleet.Holder{UserID: user.ID}.Is); held != "" {
		notes = append(notes, fmt.Sprintf("User %s still holds %s. A new user with the same name will not inherit any machines.", user.Name, held))
	}
	tokens, _ := c.APITokens(cmd.Context())
	for _, token := range tokens {
		if token.User == user.Name {
			notes = append(notes, pools.revokedNotes(token)...)
		}
	}
	return notes
}

func tokenRemovalNotes(cmd *cobra.Command, c *client.Client, key string) []string {
	tokens, _ := c.APITokens(cmd.Context())
	i := slices.IndexFunc(tokens, func(t types.APIToken) bool { return t.ID == key || t.Name == key })
	if i < 0 {
		return nil
	}
	return readHoldings(cmd, c).revokedNotes(tokens[i])
}

func removeUser(node *cli.Node) func(*cobra.Command, []string) error {
	return node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		notes := userRemovalNotes(cmd, c, args[0]) // first, since callers may remove their own access
		if err := c.DeleteUser(cmd.Context(), args[0]); err != nil {
			return err
		}
		defer printHeldNotes(cmd, notes...)
		return node.Done(cmd.OutOrStdout(), "removed", args[0])
	})
}

func revokeToken(node *cli.Node) func(*cobra.Command, []string) error {
	return node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		notes := tokenRemovalNotes(cmd, c, args[0])
		if err := c.RevokeAPIToken(cmd.Context(), args[0]); err != nil {
			return err
		}
		defer printHeldNotes(cmd, notes...)
		return node.Done(cmd.OutOrStdout(), "revoked", args[0])
	})
}

// noteEarlierUser lists the machines of a removed user who had the new user's name.
func noteEarlierUser(cmd *cobra.Command, c *client.Client, name string) {
	held := readHoldings(cmd, c).of(func(h fleet.Holder) bool { return h.UserID != "" && h.Name == name })
	if held != "" {
		printHeldNotes(cmd, fmt.Sprintf("A previous user named %s still holds %s. The new user does not inherit any machines.", name, held))
	}
}

// noteInherited lists the machines that a new token can use because of its name.
func noteInherited(cmd *cobra.Command, c *client.Client, name, role string) {
	if role == "viewer" {
		return
	}
	if held := readHoldings(cmd, c).of(fleet.Holder{Name: name}.Is); held != "" {
		_, _ = fmt.Fprintf(cli.Notes(cmd), "This token inherits %s from group %s, including the user data. "+
			"If that is not intended, revoke it and choose another name.\n", held, name)
	}
}
