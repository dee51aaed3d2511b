package peoplecmd

import (
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// caller is the result of whoami.
type caller struct {
	Name       string      `json:"name"`
	Role       people.Role `json:"role"`
	Node       string      `json:"node"`                // its name
	Address    string      `json:"address"`             // or the path of its socket
	Credential string      `json:"credential"`          // socket, token or session
	ExpiresAt  time.Time   `json:"expires_at,omitzero"` // of a token
}

func WhoamiCommand(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "whoami", Short: "Show the current user, role and node", Args: cobra.NoArgs,
		Long: "Shows the username, role, node and credentials that lpmos commands " +
			"use. The exit code is 4 if the credentials are missing or the node rejects them.",
		Example: `  lpmos whoami
  lpmos whoami --jq .role`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			who, err := c.WhoAmI(cmd.Context())
			if err != nil {
				return err
			}
			credential, source := credentialOf(c)
			if who.Name == "" && who.TokenExpiresAt.IsZero() { // the next request explains an expired token
				return notSignedIn(c, source)
			}
			cluster, err := c.Cluster(cmd.Context())
			if err != nil {
				return err
			}
			me := caller{Name: who.Name, Role: who.Role, Node: cluster.Node, Address: c.Address(), Credential: credential, ExpiresAt: who.TokenExpiresAt}
			if c.Local() {
				me.Address = c.Name()
			}
			for _, m := range cluster.Members {
				if m.ID == cluster.Node {
					me.Node = m.Name
				}
			}
			return node.Print(cmd.OutOrStdout(), me, func(w io.Writer) {
				cli.Row(w, "name", me.Name)
				cli.Row(w, "role", me.Role)
				cli.Row(w, "node", me.Node+" at "+me.Address)
				cli.Row(w, "credential", source)
				if !me.ExpiresAt.IsZero() {
					cli.Row(w, "expires", cli.When(me.ExpiresAt))
				}
			})
		})}
}

// credentialOf returns the kind of a client's credential, and where it comes from. Both are empty if it has none.
func credentialOf(c *client.Client) (kind, source string) {
	switch {
	case c.Local():
		return "socket", "the node's local socket, which grants admin access"
	case c.Key().Token != "":
		return "token", "the API token in LPMOS_TOKEN"
	case c.Key().Cookie != nil:
		path, _ := cli.LoginFile() // the session was read from it
		return "session", "the session that lpmos login saved in " + path
	}
	return "", ""
}

func notSignedIn(c *client.Client, source string) error {
	detail := "you are not signed in to node " + c.Address()
	if source != "" {
		detail = fmt.Sprintf("node %s does not accept %s", c.Address(), source)
	}
	return &client.Error{Problem: *types.NewProblem(http.StatusUnauthorized, detail)}
}
