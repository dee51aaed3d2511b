package peoplecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func SSOCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "sso", Short: "Manage single sign-on through an OpenID Connect provider"}
	cmd.AddCommand(ssoShow(node), ssoSet(node), ssoCheck(node), ssoTest(node), ssoLocal(node), ssoRemove(node))
	return cmd
}

func ssoShow(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "show", Short: "Show the identity provider settings and the redirect URLs to register", Args: cobra.NoArgs,
		Example: "  lpmos sso show",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			status, err := c.SSO(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), status, func(w io.Writer) { printSSO(w, status) })
		})}
}

func printSSO(w io.Writer, s types.SSOStatus) {
	rows := func(name string, values []string) {
		for _, value := range values {
			cli.Row(w, name, value)
		}
	}
	if s.Issuer == "" {
		cli.Row(w, "issuer", "none; run lpmos sso set to configure a provider")
		rows("redirect address", s.RedirectURLs)
		return
	}
	secret, local := "none", "off"
	if s.HasSecret {
		secret = "set"
	}
	if s.LocalAccounts {
		local = "on"
	}
	cli.Row(w, "issuer", s.Issuer)
	cli.Row(w, "client ID", s.ClientID)
	cli.Row(w, "client secret", secret)
	if s.CA != "" {
		cli.Row(w, "authority", "custom CA")
	}
	if len(s.Scopes) > 0 {
		cli.Row(w, "scopes", strings.Join(s.Scopes, " "))
	}
	if s.AskConsent {
		cli.Row(w, "consent", "requested at each sign-in")
	}
	cli.Row(w, "groups claim", s.GroupsClaim)
	rows("admin group", s.AdminGroups)
	rows("operator group", s.OperatorGroups)
	rows("holder group", s.HolderGroups)
	rows("viewer group", s.ViewerGroups)
	cli.Row(w, "access lasts", fmt.Sprintf("%d min after the provider last verified the user", s.AccessMinutes))
	cli.Row(w, "rechecked", fmt.Sprintf("every %d s, if the provider issues refresh tokens", s.RecheckSeconds))
	cli.Row(w, "local accounts", local)
	rows("redirect address", s.RedirectURLs)
}

// ssoFlags are those of lpmos sso set.
type ssoFlags struct {
	types.SSOSettings
	secretFile, caFile  string
	askSecret, noSecret bool

	// These are read once, because a retry must neither prompt again nor find a pipe empty.
	ca           string
	clientSecret *string
}

func ssoSet(node *cli.Node) *cobra.Command {
	var f ssoFlags
	cmd := &cobra.Command{Use: "set", Short: "Set up the identity provider, or change its settings", Args: cobra.NoArgs,
		Long: "Configures the cluster's OpenID Connect provider. Settings that you omit are unchanged. The client\n" +
			"secret is not used with another issuer or client ID, but setting the old ones again restores it.\n\n" +
			"Users get the highest role mapped to any of their groups. Users without a mapped group have no access.\n" +
			"Group flags can be repeated. They replace the existing groups for that role; use '' to clear them.",
		Example: "  lpmos sso set --issuer https://id.example.com --client-id racks --admin-group infra-leads\n" +
			"  # If the provider issued a client secret\n" +
			"  lpmos sso set --client-secret-file secret\n" +
			"  # Grant two groups read-only access\n" +
			"  lpmos sso set --viewer-group support --viewer-group developers",
		RunE: node.WithRetries(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			before, err := c.SSO(cmd.Context())
			if err != nil {
				return err
			}
			change, err := f.change(cmd, before.SSOSettings)
			if err != nil {
				return err
			}
			status, err := c.IfVersion(before.Version).PutSSO(cmd.Context(), change)
			if err != nil {
				return err
			}
			if before.HasSecret && status.HasKeptSecret {
				_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "warning: the client secret is not used with the new issuer or client ID; set a new one with --client-secret-file\n"+
					"to undo: lpmos sso set --issuer %s --client-id %s\n", cli.ShellQuoted(before.Issuer), cli.ShellQuoted(before.ClientID))
			} else if before.HasSecret && !status.HasSecret && !f.noSecret {
				_, _ = fmt.Fprintln(cmd.ErrOrStderr(), "warning: the client secret was cleared because the issuer or client ID changed; set it with --client-secret-file")
			}
			if status.Problem != "" {
				_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "warning: the settings were saved, but single sign-on does not work yet: %s\n", status.Problem)
			}
			return node.Print(cmd.OutOrStdout(), status, func(w io.Writer) { printSSO(w, status) })
		})}
	flags := cmd.Flags()
	flags.StringVar(&f.Issuer, "issuer", "", "issuer `URL`, exactly as the provider reports it")
	flags.StringVar(&f.ClientID, "client-id", "", "client `ID` registered for LPMOS with the provider")
	flags.StringVar(&f.secretFile, "client-secret-file", "", "read the client secret from this `FILE`")
	flags.BoolVar(&f.askSecret, "ask-client-secret", false, "prompt for the client secret")
	flags.BoolVar(&f.noSecret, "no-client-secret", false, "remove the client secret, for a public client")
	flags.StringVar(&f.caFile, "ca-file", "", "verify the provider using only the CAs in this PEM `FILE`; use '' for the system CAs")
	flags.StringVar(&f.GroupsClaim, "groups-claim", "", "`CLAIM` that contains the user's groups (initial value: groups)")
	flags.StringArrayVar(&f.AdminGroups, "admin-group", nil, "members of this `GROUP` are admins")
	flags.StringArrayVar(&f.OperatorGroups, "operator-group", nil, "members of this `GROUP` are operators")
	flags.StringArrayVar(&f.HolderGroups, "holder-group", nil, "members of this `GROUP` get the holder role, which can use machines from pools")
	flags.StringArrayVar(&f.ViewerGroups, "viewer-group", nil, "members of this `GROUP` are viewers")
	flags.StringSliceVar(&f.Scopes, "scope", nil, "`SCOPES` to request in addition to openid; use '' to select them automatically")
	flags.BoolVar(&f.AskConsent, "ask-consent", false, "send prompt=consent, which some providers need for a refresh token")
	flags.IntVar(&f.AccessMinutes, "access-minutes", 0, "expire access this many `MINUTES` after the provider last verified the user, 1 to 720 (initial value: 60)")
	cmd.MarkFlagsMutuallyExclusive("client-secret-file", "ask-client-secret", "no-client-secret")
	return cmd
}

// change returns the present settings with what the flags say.
func (f *ssoFlags) change(cmd *cobra.Command, present types.SSOSettings) (change types.SSOChange, err error) {
	given := cmd.Flags().Changed
	groups := func(flag string, wanted, now []string) []string {
		if !given(flag) {
			return now
		}
		return slices.DeleteFunc(wanted, func(group string) bool { return group == "" })
	}
	change.SSOSettings = present
	change.Issuer, change.ClientID = cmp.Or(f.Issuer, present.Issuer), cmp.Or(f.ClientID, present.ClientID)
	if change.Issuer == "" || change.ClientID == "" {
		return change, &cli.UsageError{Err: errors.New("no identity provider is configured yet; specify --issuer, --client-id and a group for at least one role")}
	}
	change.GroupsClaim = cmp.Or(f.GroupsClaim, present.GroupsClaim)
	change.AdminGroups = groups("admin-group", f.AdminGroups, present.AdminGroups)
	change.OperatorGroups = groups("operator-group", f.OperatorGroups, present.OperatorGroups)
	change.HolderGroups = groups("holder-group", f.HolderGroups, present.HolderGroups)
	change.ViewerGroups = groups("viewer-group", f.ViewerGroups, present.ViewerGroups)
	if given("scope") {
		change.Scopes = strings.Fields(strings.Join(f.Scopes, " "))
	}
	if given("ask-consent") {
		change.AskConsent = f.AskConsent
	}
	if given("access-minutes") {
		if f.AccessMinutes < 1 || f.AccessMinutes > 720 {
			return change, &cli.UsageError{Err: errors.New("--access-minutes must be from 1 to 720")}
		}
		change.AccessMinutes = f.AccessMinutes
	}
	if f.caFile != "" && f.ca == "" {
		if f.ca, err = readFilled(f.caFile, "CA certificate"); err != nil {
			return change, err
		}
	}
	if given("ca-file") {
		change.CA = f.ca
	}
	if f.clientSecret == nil {
		f.clientSecret, err = f.secret(cmd)
	}
	change.ClientSecret = f.clientSecret
	return change, err
}

// secret returns nil if the secret is to stay.
func (f *ssoFlags) secret(cmd *cobra.Command) (*string, error) {
	switch {
	case f.noSecret:
		return new(""), nil
	case f.askSecret && !cli.IsTerminal(cmd.InOrStdin()):
		return nil, &cli.Hinted{Err: &cli.UsageError{Err: errors.New("cannot prompt for the client secret: standard input is not a terminal")}, Hint: "use --client-secret-file"}
	case f.askSecret:
		secret, err := Password(cmd, "", "Client secret: ")
		return &secret, err
	case f.secretFile != "":
		secret, err := readFilled(f.secretFile, "client secret")
		if strings.Contains(secret, "\n") {
			return nil, fmt.Errorf("cannot read the client secret: %s has multiple lines; it must contain only the secret", f.secretFile)
		}
		return &secret, err
	}
	return nil, nil
}

// readFilled reads a text file as any editor saves it, without the white space around its text.
func readFilled(path, what string) (string, error) {
	text, err := textfile.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("cannot read the %s: %w", what, err)
	}
	text = strings.TrimSpace(text)
	if text == "" {
		return "", fmt.Errorf("cannot read the %s: %s is empty", what, path)
	}
	return text, nil
}

func ssoCheck(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "check", Short: "Check that the node can reach the identity provider", Args: cobra.NoArgs,
		Long:    "Checks that the node can fetch the provider's discovery document. To test the client ID and secret too, run lpmos sso test.",
		Example: "  lpmos sso check",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			check, err := c.CheckSSO(cmd.Context())
			if err != nil {
				return err
			}
			if check.Problem != "" {
				return fmt.Errorf("node %s cannot use %s: %s", check.Node, check.Issuer, check.Problem)
			}
			return node.Print(cmd.OutOrStdout(), check, func(w io.Writer) {
				_, _ = fmt.Fprintf(w, "node %s can reach %s and will request the scopes %s\n", check.Node, check.Issuer, strings.Join(check.Scopes, " "))
			})
		})}
}

func ssoLocal(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "local on|off", Short: "Enable or disable local accounts", Args: cli.Exactly(1, "on or off"), ValidArgs: []string{"on", "off"},
		Long: "Disabling local accounts blocks password sign-in and revokes their sessions. Their API tokens are\n" +
			"rejected until you enable the accounts again. An admin must first sign in through the provider.\n\n" +
			"The CLI on a node's host, API tokens created there and lpmos login-link always work.",
		Example: "  lpmos sso local off",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if !slices.Contains(cmd.ValidArgs, args[0]) {
				return &cli.UsageError{Err: fmt.Errorf("invalid value %q; specify on or off", args[0])}
			}
			status, err := c.SwitchLocalAccounts(cmd.Context(), args[0] == "on")
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), status, func(w io.Writer) { _, _ = fmt.Fprintln(w, "local accounts are", args[0]) })
		})}
}

func ssoRemove(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "remove", Short: "Remove the identity provider and enable local accounts", Args: cobra.NoArgs,
		Long:    "All users who signed in through the provider lose access immediately. Their accounts remain listed.",
		Example: "  lpmos sso remove",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if err := c.DeleteSSO(cmd.Context()); err != nil {
				return err
			}
			return node.Done(cmd.OutOrStdout(), "removed", "the identity provider")
		})}
}
