package peoplecmd

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// loginFlags say how lpmos login proves who it is.
type loginFlags struct {
	name, passwordFile string
	sso                bool
}

// ask returns what the node is to be sent. A node without an identity provider gets a name and a password.
func (f loginFlags) ask(cmd *cobra.Command, c *client.Client, address string) (in types.SignIn, err error) {
	if f.name == "" && f.passwordFile == "" {
		node, err := c.WhoAmI(cmd.Context())
		switch {
		case f.sso && err != nil:
			return in, cli.Unreachable(c, err)
		case f.sso && node.Provider == "":
			return in, &cli.Hinted{Err: &cli.ConflictError{Err: errors.New("this cluster has no identity provider")}, Hint: "sign in with --name, or have an admin run lpmos sso set"}
		case f.sso || node.LocalOff:
			return askBrowser(cmd, address, node.Provider)
		case node.Provider != "":
			_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "Signing in with a local account. To sign in through %s, add --sso.\n", node.Provider)
		}
	}
	if in.Name, err = askName(cmd, f.name); err != nil {
		return in, err
	}
	in.Password, err = Password(cmd, f.passwordFile, "Password: ")
	return in, err
}

// askBrowser has the person sign in with a browser, on any computer, and bring back a code. Nothing has to
// reach the terminal's host, and a link that a stranger sends signs nobody in by a click alone.
func askBrowser(cmd *cobra.Command, address, provider string) (types.SignIn, error) {
	verifier, challenge := auth.NewTerminalKey()
	_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "Open this link in a browser on any computer, and sign in through %s:\n\n  %s\n\nEnter the code shown in the browser: ",
		provider, client.TerminalLink(address, challenge))
	code, _ := cli.ReadLine(cmd.Context(), cmd.InOrStdin()) // a last line may lack its end
	if code == "" {
		_, _ = fmt.Fprintln(cmd.ErrOrStderr())
		return types.SignIn{}, &cli.Hinted{Err: cmp.Or(cmd.Context().Err(), errors.New("not signed in: no code was entered")), Hint: "in scripts, set LPMOS_TOKEN to an API token"}
	}
	return types.SignIn{Code: code, Verifier: verifier}, nil
}
