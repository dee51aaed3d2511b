package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// nodeFlags are the flags of every command that talks to a running node.
type nodeFlags struct {
	url  string
	json bool
	jq   string
	list *listView      // of a command that prints a list
	root *cobra.Command // has --config

	needsSocket bool // no session or token can run the command
}

// defaultConfig is the file that a node reads if none is given.
const defaultConfig = "/etc/lpmos/lpmos.yaml"

// defaultNode is used when no node is given.
const defaultNode = "http://127.0.0.1:8080"

// client connects to the first of these: the node given by --node or --config, the socket in
// LPMOS_DATA_DIR or the default directory, the node of the saved session or token, the socket in the
// configured data_dir. That comes last so that a file on this host never redirects a signed-in user's
// commands to another cluster, or runs them with more rights.
func (n *nodeFlags) client() (*client.Client, error) {
	if n.url == "" {
		if n.root.Flag("config").Changed {
			return n.configuredNode()
		}
		c := nodeInDataDir()
		if c != nil {
			return c, nil
		}
	}
	login, err := readLogin()
	if err != nil {
		return nil, err
	}
	if clientOnly && n.url == "" && login.Node == "" {
		return nil, &hinted{&usageError{errors.New("no node is named, and you are not signed in to one")}, nameANode}
	}
	token := os.Getenv("LPMOS_TOKEN")
	if n.url == "" && (n.needsSocket || login.Cookie == "" && token == "") {
		if c, err := n.configuredNode(); err == nil {
			return c, nil
		}
	}
	trusted, err := readAuthority("")
	if err != nil {
		return nil, err
	}
	login.Authority = cmp.Or(trusted, login.Authority)
	address, _, err := parseAddress(cmp.Or(n.url, login.Node, defaultNode), trusted != "" || login.Node == "https://"+n.url)
	if err != nil {
		return nil, err
	}
	var c *client.Client
	if login.Cookie != "" && token == "" && address == login.Node {
		c, err = login.client(address)
	} else if c, err = client.New(address, login.Authority.http()); err == nil && token != "" {
		c = c.With(client.Key{Token: token})
	}
	if err != nil {
		return nil, &usageError{err}
	}
	return c, nil
}

// with runs f with a client, and adds a hint if the node cannot be reached.
func (n *nodeFlags) with(f func(cmd *cobra.Command, c *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := n.client()
		if err != nil {
			return err
		}
		err = f(cmd, c, args)
		if cmd.Context().Err() != nil {
			return err
		}
		return n.explain(cmd.Context(), c, err)
	}
}

// explain adds what to do about a request that the node did not get, or did not accept.
func (n *nodeFlags) explain(ctx context.Context, c *client.Client, err error) error {
	if client.StatusOf(err) == http.StatusUnauthorized && c.Key().Token == "" && hasNoAccounts(ctx, c) {
		return n.explainLocal(c, errNoAccounts(c))
	}
	return n.explainLocal(c, n.explainOldSession(c, unreachable(c, err)))
}

// hasNoAccounts reports whether the node says that nobody could sign in yet.
func hasNoAccounts(ctx context.Context, c *client.Client) bool {
	who, err := c.WhoAmI(ctx)
	return err == nil && who.Setup
}

func errNoAccounts(c *client.Client) error {
	problem := types.NewProblem(http.StatusUnauthorized, "you are not signed in, and nobody has an account at node "+c.Address()+" yet")
	return &hinted{&client.Error{Problem: *problem}, "on the node's own host you need none: leave out --node and LPMOS_NODE, and name its data directory " +
		"with LPMOS_DATA_DIR or its configuration with --config. There, lpmos user add NAME --role admin creates the first account"}
}

// unreachable adds a hint if the node is not trusted, does not answer, requires signing in or is too old.
func unreachable(c *client.Client, err error) error {
	var away *url.Error
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.As(err, &certificate):
		return untrusted(c.Address(), certificate.Err)
	case errors.As(err, &away):
		at := c.Address()
		if c.Local() {
			at = c.Name()
		}
		return &hinted{fmt.Errorf("node %s does not answer: %w", at, cause(away)),
			"is a node running there? --node or LPMOS_NODE selects the node, lpmos up starts one"}
	case client.StatusOf(err) == http.StatusUnauthorized:
		return &hinted{err, "lpmos login " + c.Address() + " signs in, LPMOS_TOKEN is for programs; on the node's own host --config names its configuration, or LPMOS_DATA_DIR its data directory"}
	case unknownRequest(err):
		return &hinted{err, "the node may be older than this command; lpmos status shows its version"}
	}
	return err
}

// unknownRequest reports whether the node has no such route, parameter or field.
func unknownRequest(err error) bool {
	var p *client.Error
	if !errors.As(err, &p) {
		return false
	}
	return p.Status == http.StatusMethodNotAllowed || strings.HasPrefix(p.Detail, "there is nothing at ") ||
		strings.Contains(p.Detail, "unknown query parameter") || strings.Contains(p.Detail, "unexpected property")
}

// cause strips the details of the request from a connection error.
func cause(err error) error {
	var number syscall.Errno
	var name *net.DNSError
	switch {
	case errors.As(err, &number):
		return number
	case errors.As(err, &name):
		return errors.New("there is no host " + name.Name)
	}
	for next := errors.Unwrap(err); next != nil; next = errors.Unwrap(err) {
		err = next
	}
	return err
}

// listCommand is a "list" command: it fetches something from the node and prints it.
func listCommand[T any](node *nodeFlags, short string, fetch func(*client.Client, context.Context) (T, error), show func(io.Writer, T)) *cobra.Command {
	return &cobra.Command{Use: "list", Short: short, Args: cobra.NoArgs,
		RunE: node.with(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			all, err := fetch(c, cmd.Context())
			if err != nil {
				return err
			}
			return node.print(cmd.OutOrStdout(), all, func(w io.Writer) { show(w, all) })
		})}
}

// act runs an action on the command's one argument, and reports it as done.
func (n *nodeFlags) act(done string, do func(*client.Client, context.Context, string) error) func(*cobra.Command, []string) error {
	return n.with(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if err := do(c, cmd.Context(), args[0]); err != nil {
			return err
		}
		return n.done(cmd.OutOrStdout(), done, args[0])
	})
}
