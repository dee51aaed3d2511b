package peoplecmd

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func LoginCommand(node *cli.Node) *cobra.Command {
	var f loginFlags
	var authorityFlag string
	cmd := &cobra.Command{Use: "login ADDRESS", Short: "Sign in to a node from another host", Args: cli.Exactly(1, "the node's address, or a login link"),
		Long: "Signs in and saves the session for your later commands on this host.\n" +
			"ADDRESS is the dashboard's address, such as 10.0.0.1:8080, or a link from lpmos login-link.\n\n" +
			"This is not needed on a node's own host: anyone who can read its data directory has access.",
		Example: "  lpmos login 10.0.0.1:8080 --name ada\n" +
			"  # Use single sign-on, with a browser on any computer\n" +
			"  lpmos login 10.0.0.1:8080 --sso\n" +
			"  # In a script, with the certificate from lpmos node authority --pem\n" +
			"  lpmos login 10.0.0.1:8080 --name ada --password-file pw --authority lpmos-ca.pem",
		RunE: func(cmd *cobra.Command, args []string) error {
			trusted, err := cli.ReadAuthority(authorityFlag)
			if err != nil {
				return err
			}
			address, code, err := cli.ParseAddress(args[0], trusted != "")
			if err != nil {
				return err
			}
			l := cli.SavedLogin{Node: address, Authority: trusted}
			if strings.HasPrefix(address, "https:") && l.Authority == "" {
				if l.Authority, err = askAuthority(cmd, address); err != nil {
					return err
				}
			}
			c, err := client.New(address, l.Authority.HTTP())
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			in := types.SignIn{Code: code}
			if code == "" {
				if in, err = f.ask(cmd, c, address); err != nil {
					return err
				}
			}
			who, key, err := c.SignIn(cmd.Context(), in)
			switch refused := client.StatusOf(err) == http.StatusUnauthorized; {
			case refused && in.Code == "" && cli.HasNoAccounts(cmd.Context(), c):
				return cli.ErrNoAccounts(c)
			case refused && in.Code == "":
				return &cli.Hinted{Err: err, Hint: "an admin can check the account with lpmos user list, and set a new password with lpmos user passwd NAME"}
			case refused:
				return err
			case err != nil:
				return cli.Unreachable(c, err)
			}
			l.Cookie, l.Name = key.Cookie.Name+"="+key.Cookie.Value, who.Name
			if err := l.Write(); err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), who, func(w io.Writer) { _, _ = fmt.Fprintf(w, "signed in at %s as %s (%s)\n", address, who.Name, who.Role) })
		}}
	cmd.Flags().StringVar(&f.name, "name", "", "username; you are prompted if it is omitted")
	cmd.Flags().StringVar(&f.passwordFile, "password-file", "", "read the password from the first line of this `FILE`")
	cmd.Flags().StringVar(&authorityFlag, "authority", "", "trust the CA with this `FINGERPRINT` or PEM file, from lpmos node authority (LPMOS_AUTHORITY)")
	cmd.Flags().BoolVar(&f.sso, "sso", false, "sign in through the identity provider (the default if local accounts are disabled)")
	cmd.MarkFlagsMutuallyExclusive("sso", "name")
	cmd.MarkFlagsMutuallyExclusive("sso", "password-file")
	return cmd
}

// askAuthority decides whether to trust the node: either this host trusts its certificate, or the user
// confirms its certificate authority.
func askAuthority(cmd *cobra.Command, address string) (cli.Authority, error) {
	errLooked := errors.New("looked")
	var chain []*x509.Certificate
	look := client.Pinned("", func(c []*x509.Certificate) error { chain = c; return errLooked })
	ctx, cancel := context.WithTimeout(cmd.Context(), 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, address, nil)
	if err != nil {
		return "", &cli.UsageError{Err: err}
	}
	if _, err := look.Do(req); !errors.Is(err, errLooked) {
		return "", fmt.Errorf("cannot reach node %s: %w", address, err)
	}
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	if _, err := chain[0].Verify(x509.VerifyOptions{Intermediates: between, DNSName: req.URL.Hostname()}); err == nil {
		return "", nil // trusted like any other web site
	}
	last := chain[len(chain)-1]
	if len(chain) < 2 {
		return "", &cli.Hinted{Err: errors.New("this host does not trust the node's certificate, and the node did not send a CA certificate"), Hint: "specify the CA's PEM file with --authority"}
	}
	sum := trust.FingerprintOf(last)
	if !cli.IsTerminal(cmd.InOrStdin()) {
		return "", &cli.Hinted{Err: &cli.UsageError{Err: errors.New("the node's CA is not trusted yet, and cannot be confirmed because standard input is not a terminal")},
			Hint: "run lpmos node authority on the node, and pass the fingerprint with --authority"}
	}
	out := cmd.ErrOrStderr()
	_, _ = fmt.Fprintf(cli.Folded(out), "This host does not trust the node's CA yet. Its fingerprint is:\n\n  %s\n\nDoes this match the output of lpmos node authority on the node? Type yes or no: ", sum)
	answer, err := cli.ReadLine(cmd.Context(), cmd.InOrStdin())
	if err != nil || answer != "yes" {
		return "", errors.New("not signed in")
	}
	return cli.Authority(hex.EncodeToString(sum[:])), nil
}

func askName(cmd *cobra.Command, name string) (string, error) {
	if name != "" {
		return name, nil
	}
	if !cli.IsTerminal(cmd.InOrStdin()) {
		return "", &cli.Hinted{Err: &cli.UsageError{Err: errors.New("cannot prompt for a username: standard input is not a terminal")}, Hint: "use --name and --password-file"}
	}
	_, _ = fmt.Fprint(cli.Notes(cmd), "Name: ")
	return cli.ReadLine(cmd.Context(), cmd.InOrStdin())
}

func LogoutCommand(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "logout", Short: "Sign out of the session created by lpmos login", Args: cobra.NoArgs,
		Example: "  lpmos logout",
		RunE: func(cmd *cobra.Command, _ []string) error {
			l, err := cli.ReadLogin()
			if err != nil {
				return err
			}
			if l.Cookie == "" {
				return &cli.Hinted{Err: &cli.ConflictError{Err: errors.New("you are not signed in")}, Hint: "to sign in, run lpmos login ADDRESS"}
			}
			c, err := l.Client(l.Node)
			if err != nil {
				return err
			}
			// Delete the file whatever the node answers: the user wants no session left on this host.
			ended := c.SignOut(cmd.Context())
			path, err := cli.LoginFile()
			if err == nil {
				err = os.Remove(path)
			}
			if err != nil {
				return fmt.Errorf("cannot delete the saved session: %w", err)
			}
			if ended != nil {
				return fmt.Errorf("the session was deleted locally, but node %s did not revoke it; it will expire within 30 minutes: %w", l.Node, ended)
			}
			return node.Done(cmd.OutOrStdout(), "signed out", l.Name)
		}}
}

func LoginLinkCommand(node *cli.Node) *cobra.Command {
	var user, dashboard string
	cmd := &cobra.Command{Use: "login-link", Short: "Print a one-time dashboard sign-in link (on the node's host)", Args: cobra.NoArgs,
		Long: "Prints a one-time sign-in link for the dashboard, valid for 10 minutes. Run this command on the node's\n" +
			"host as a user who can read the data directory. Use it to regain access without a password.",
		Example: "  sudo lpmos login-link\n" +
			"  # For a user who forgot their password\n" +
			"  sudo lpmos login-link --user ada",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			code, err := c.NewLoginCode(cmd.Context(), user)
			if client.StatusOf(err) == http.StatusServiceUnavailable {
				return &cli.Hinted{Err: err, Hint: "lpmos status, lpmos machine list and lpmos backup work on this host without signing in"}
			}
			if err != nil {
				return err
			}
			if dashboard == "" {
				dashboard = cmp.Or(cli.DashboardOf(cmd.Context(), c), cli.DefaultNode)
			}
			link := client.LoginLink(dashboard, code.Code)
			return node.Print(cmd.OutOrStdout(), map[string]any{"link": link, "expires_at": code.ExpiresAt}, func(w io.Writer) { _, _ = fmt.Fprintln(w, link) })
		})}
	cmd.Flags().StringVar(&user, "user", "", "sign in as this user instead of as an administrator without an account")
	cmd.Flags().StringVar(&dashboard, "address", "", "dashboard `ADDRESS` to use in the link, if it differs from the node's address")
	return cmd
}

func SetupCodeCommand(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "setup-code", Short: "Print a code for creating the first administrator (on the node's host)", Args: cobra.NoArgs,
		Long: "Prints a setup code. Enter it in the dashboard to create the first administrator. Run this command on\n" +
			"the node's host. To create an administrator without a browser, run lpmos user add NAME --role admin.",
		Example: "  sudo lpmos setup-code",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			code, err := c.NewSetupCode(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), code, func(w io.Writer) { _, _ = fmt.Fprintln(w, code.Code) })
		})}
}
