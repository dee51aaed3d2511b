package cli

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
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Node are the flags of every command that talks to a running node.
type Node struct {
	URL  string
	JSON bool
	jq   string
	List *listView      // of a command that prints a list
	Root *cobra.Command // has --config

	// Connected, if set, is the client of every command. Tests use it to reach a node in their own process.
	Connected *client.Client

	// Standalone is --standalone. RunStandalone runs its private node around use, and is nil where no node can run.
	Standalone    bool
	RunStandalone func(ctx context.Context, run StandaloneRun) error
	// ShowRecoveryKey is set by an install before any agent can reach the private node.
	ShowRecoveryKey func(machine, key string) error

	needsSocket bool // no session or token can run the command
}

// DefaultConfig is the file that a node reads if none is given.
const DefaultConfig = "/etc/lpmos/lpmos.yaml"

// DefaultNode is used when no node is given.
const DefaultNode = "http://127.0.0.1:8080"

const leaveDataDir = "to use another node, unset LPMOS_DATA_DIR or pass --node"

// Client connects to the first of these: the node given by --node or --config, the socket in
// LPMOS_DATA_DIR or the default directory, the node of the saved session or token, the socket in the
// configured data_dir. That comes last so that a file on this host never redirects a signed-in user's
// commands to another cluster, or runs them with more rights. If LPMOS_DATA_DIR is set, nothing after it is tried.
func (n *Node) Client() (*client.Client, error) {
	if n.Connected != nil {
		return n.Connected, nil
	}
	if n.Standalone {
		dirs, err := FindStandaloneDirs()
		return client.AtTheNode(dirs.State), err
	}
	if n.URL == "" {
		if n.Root.Flag("config").Changed {
			return n.configuredNode()
		}
		c := nodeInDataDir()
		if c != nil {
			return c, nil
		}
		if dir := os.Getenv("LPMOS_DATA_DIR"); dir != "" {
			return nil, &Hinted{fmt.Errorf("cannot reach the node in LPMOS_DATA_DIR (%s): %w", dir, whyNoSocket(dir)), leaveDataDir}
		}
	}
	login, err := ReadLogin()
	if err != nil {
		return nil, err
	}
	if ClientOnly && n.URL == "" && login.Node == "" {
		return nil, &Hinted{&UsageError{errors.New("no node specified, and you are not signed in")}, nameANode}
	}
	token := os.Getenv("LPMOS_TOKEN")
	if n.URL == "" && (n.needsSocket || login.Cookie == "" && token == "") {
		if c, err := n.configuredNode(); err == nil {
			return c, nil
		}
	}
	trusted, err := ReadAuthority("")
	if err != nil {
		return nil, err
	}
	login.Authority = cmp.Or(trusted, login.Authority)
	address, _, err := ParseAddress(cmp.Or(n.URL, login.Node, DefaultNode), trusted != "" || login.Node == "https://"+n.URL)
	if err != nil {
		return nil, err
	}
	var c *client.Client
	if login.Cookie != "" && token == "" && address == login.Node {
		c, err = login.Client(address)
	} else if c, err = client.New(address, login.Authority.HTTP()); err == nil && token != "" {
		c = c.With(client.Key{Token: token})
	}
	if err != nil {
		return nil, &UsageError{err}
	}
	return c, nil
}

// With runs f with a client, and adds a hint if the node cannot be reached. The client is pinned, so whatever f
// has the user confirm applies only to the allocations that there were when f first looked.
func (n *Node) With(f func(cmd *cobra.Command, c *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if n.Standalone {
			return n.withStandalone(cmd, func(c *client.Client) error { return f(cmd, c, args) })
		}
		c, err := n.Client()
		if err != nil {
			return err
		}
		err = f(cmd, c.Pinned(), args)
		if cmd.Context().Err() != nil {
			return err
		}
		return n.Explain(cmd.Context(), c, err)
	}
}

// WithRetries is With for a command that reads an object, edits it and saves it with client.IfVersion. It runs f again
// if somebody else changed the object in between.
func (n *Node) WithRetries(f func(*cobra.Command, *client.Client, []string) error) func(*cobra.Command, []string) error {
	return n.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		return client.RetryEdit(cmd.Context(), func() error { return f(cmd, c, args) })
	})
}

// Explain adds what to do about a request that the node did not get, or did not accept.
func (n *Node) Explain(ctx context.Context, c *client.Client, err error) error {
	if client.StatusOf(err) == http.StatusUnauthorized && c.Key().Token == "" && HasNoAccounts(ctx, c) {
		return n.explainLocal(c, ErrNoAccounts(c))
	}
	return n.explainLocal(c, n.explainOldSession(c, Unreachable(c, err)))
}

// HasNoAccounts reports whether the node says that nobody could sign in yet.
func HasNoAccounts(ctx context.Context, c *client.Client) bool {
	who, err := c.WhoAmI(ctx)
	return err == nil && who.Setup
}

func ErrNoAccounts(c *client.Client) error {
	problem := types.NewProblem(http.StatusUnauthorized, "you are not signed in, and node "+c.Address()+" has no user accounts yet")
	return &Hinted{&client.Error{Problem: *problem}, "create the first account on the node's host with lpmos user add NAME --role admin. No sign-in is required there: " +
		"omit --node and LPMOS_NODE, and select the local node with LPMOS_DATA_DIR or --config"}
}

// Unreachable adds a hint if the node is not trusted, does not answer, requires signing in or is too old.
func Unreachable(c *client.Client, err error) error {
	var away *url.Error
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.As(err, &certificate):
		return untrusted(c.Address(), certificate.Err)
	case errors.As(err, &away) && errors.Is(err, client.ErrResultUnknown):
		return &Hinted{fmt.Errorf("node %s is not responding: %w; %w", c.Name(), Cause(away), client.ErrResultUnknown),
			"the node may have carried out the request; lpmos audit lists the latest changes"}
	case errors.As(err, &away):
		at := c.Address()
		if c.Local() {
			at = c.Name()
		}
		hint := "select a different node with --node or LPMOS_NODE, or start a node with lpmos up"
		if c.Local() && os.Getenv("LPMOS_DATA_DIR") != "" {
			hint = leaveDataDir
		}
		return &Hinted{fmt.Errorf("node %s is not responding: %w", at, Cause(away)), "check that the node is running; " + hint}
	case client.StatusOf(err) == http.StatusUnauthorized:
		return &Hinted{err, "sign in with lpmos login " + c.Address() + ", or set LPMOS_TOKEN in scripts; on the node's host, use --config or LPMOS_DATA_DIR instead"}
	case UnknownRequest(err):
		return &Hinted{err, "the node may be older than this client; if lpmos status confirms that, upgrade the node"}
	}
	return err
}

// UnknownRequest reports whether the node has no such route, parameter or field.
func UnknownRequest(err error) bool {
	var p *client.Error
	if !errors.As(err, &p) {
		return false
	}
	// The detail has only the first of several errors, which may be about a new value of an old field.
	isUnknownField := func(e types.FieldError) bool { return e.Message == "unexpected property" }
	if slices.ContainsFunc(p.Errors, isUnknownField) {
		return true
	}
	return p.Status == http.StatusMethodNotAllowed || strings.HasPrefix(p.Detail, "there is nothing at ") ||
		strings.Contains(p.Detail, "unknown query parameter") || strings.Contains(p.Detail, "unexpected property")
}

// Cause strips the details of the request from a connection error.
func Cause(err error) error {
	var number syscall.Errno
	var name *net.DNSError
	switch {
	case errors.As(err, &number):
		return number
	case errors.As(err, &name):
		return errors.New("cannot resolve host " + name.Name)
	}
	for next := errors.Unwrap(err); next != nil; next = errors.Unwrap(err) {
		err = next
	}
	return err
}

// ListCommand is a "list" command: it fetches something from the node and prints it.
func ListCommand[T any](node *Node, short string, fetch func(*client.Client, context.Context) (T, error), show func(io.Writer, T)) *cobra.Command {
	return &cobra.Command{Use: "list", Short: short, Args: cobra.NoArgs,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			all, err := fetch(c, cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), all, func(w io.Writer) { show(w, all) })
		})}
}

// Act runs an action on the command's one argument, and reports it as done.
func (n *Node) Act(done string, do func(*client.Client, context.Context, string) error) func(*cobra.Command, []string) error {
	return n.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if err := do(c, cmd.Context(), args[0]); err != nil {
			return err
		}
		return n.Done(cmd.OutOrStdout(), done, args[0])
	})
}
