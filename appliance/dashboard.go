package appliance

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/auth"
)

// listenLocal opens the Unix socket for the command line on this host. Anyone who can open it could
// read the node's keys anyway. The directory is locked, so an existing socket is stale.
func listenLocal(dataDir string) (net.Listener, error) {
	path := client.SocketIn(dataDir)
	if err := os.RemoveAll(path); err != nil {
		return nil, fmt.Errorf("cannot open the node's Unix socket: %w", err)
	}
	short, done, err := client.ShortPath(path)
	if err != nil {
		return nil, fmt.Errorf("cannot open the node's Unix socket: %w", err)
	}
	defer done()
	l, err := (&net.ListenConfig{Control: ownerOnly}).Listen(context.Background(), "unix", short)
	if err != nil {
		return nil, fmt.Errorf("cannot open the node's Unix socket %s: %w", path, err)
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	return &nodeSocket{l, path}, nil
}

// ownerOnly sets a socket's mode before it is bound. Linux creates the file with that mode, so it is
// never open to others, and needs no private directory, for which a full disk has no room.
func ownerOnly(_, _ string, c syscall.RawConn) error {
	var chmod error
	err := c.Control(func(fd uintptr) { chmod = syscall.Fchmod(int(fd), 0o600) })
	return errors.Join(err, chmod)
}

type nodeSocket struct {
	net.Listener
	path string
}

func (s *nodeSocket) Close() error {
	return errors.Join(s.Listener.Close(), os.RemoveAll(s.path))
}

// serveLocal serves clients of the Unix socket.
func serveLocal(ctx context.Context, l net.Listener, page http.Handler, log *slog.Logger) error {
	return serve(ctx, l, auth.AtTheNode(page), nil, log)
}

// dashboardTLS uses the configured certificate, or one issued by the cluster's CA.
func dashboardTLS(cfg config.Config, m *cluster.Member, addr net.Addr, log *slog.Logger) (*tls.Config, error) {
	shown := &dashboardCert{member: m, log: log, hosts: func() []string { return dashboardHosts(cfg, addr) }}
	if cfg.TLSCert != "" {
		shown.certFile, shown.keyFile = cfg.TLSCert, cfg.TLSKey
		// Fail early if it is unusable. Expiry is no reason to stay down, though: machines and peers depend on
		// this node.
		if _, err := shown.get(nil); errors.Is(err, errCertificateExpired) {
			log.Error("falling back to a dashboard certificate issued by the cluster CA", "err", err)
			shown.fallsBack = true
		} else if err != nil {
			return nil, err
		}
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"}, GetCertificate: shown.get, GetConfigForClient: warnOfOldTLS(log)}, nil
}

// warnOfOldTLS explains a failed handshake, of which a proxy shows only 502. nginx before 1.23.4 does not
// offer TLS 1.3 to a backend by default.
func warnOfOldTLS(log *slog.Logger) func(*tls.ClientHelloInfo) (*tls.Config, error) {
	seldom := &rate.Sometimes{Interval: time.Minute}
	return func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.Contains(hello.SupportedVersions, tls.VersionTLS13) {
			seldom.Do(func() {
				log.Warn("a dashboard client does not support TLS 1.3; for nginx, set proxy_ssl_protocols TLSv1.3", "from", hello.Conn.RemoteAddr())
			})
		}
		return nil, nil
	}
}

// dashboardHosts are the names and addresses people may reach this node by.
func dashboardHosts(cfg config.Config, addr net.Addr) []string {
	hosts := append([]string{"localhost", "127.0.0.1", "::1"}, cfg.Hosts...)
	if cfg.Public() != nil {
		hosts = append(hosts, cfg.Public().Hostname())
	}
	if name, err := os.Hostname(); err == nil {
		hosts = append(hosts, strings.ToLower(name))
	}
	tcp, ok := addr.(*net.TCPAddr)
	if ok && !tcp.IP.IsUnspecified() {
		hosts = append(hosts, tcp.IP.String())
	}
	if ok && tcp.IP.IsUnspecified() {
		all, _ := net.InterfaceAddrs() // without them the certificate is for fewer addresses
		for _, a := range all {
			if p, err := netip.ParsePrefix(a.String()); err == nil && !p.Addr().IsLinkLocalUnicast() {
				hosts = append(hosts, p.Addr().Unmap().String())
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

var errCertificateExpired = errors.New("expired")

// certificateCheck is how often the certificate is reloaded.
const certificateCheck = time.Minute

// dashboardCert is what browsers are shown.
type dashboardCert struct {
	member            *cluster.Member
	hosts             func() []string
	certFile, keyFile string // of the configuration; empty for the cluster's own
	log               *slog.Logger

	mu        sync.Mutex
	shown     *tls.Certificate
	checked   time.Time
	fallsBack bool // to the cluster's own, until the files are renewed
}

func (p *dashboardCert) get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now().Round(0) // the wall clock, so that a correction takes effect at once
	if p.shown != nil && now.Sub(p.checked).Abs() < p.checkInterval(hello) {
		return p.shown, nil
	}
	fresh, err := p.read(now)
	p.fallsBack = p.fallsBack && err != nil
	if p.fallsBack {
		fresh, err = p.issue(now)
	}
	p.checked = now
	if err == nil {
		p.shown = fresh
	} else if p.shown != nil {
		p.log.Error("cannot renew the dashboard certificate; still using the old one", "err", err)
		err = nil
	}
	return p.shown, err
}

// checkInterval is short if a client has connected to an address that the host got after the certificate was issued,
// or if the configured certificate is waiting to be renewed.
func (p *dashboardCert) checkInterval(hello *tls.ClientHelloInfo) time.Duration {
	if p.fallsBack {
		return time.Second
	}
	if p.certFile != "" || hello == nil || hello.Conn == nil {
		return certificateCheck
	}
	local, ok := hello.Conn.LocalAddr().(*net.TCPAddr)
	if !ok || slices.ContainsFunc(p.shown.Leaf.IPAddresses, local.IP.Equal) {
		return certificateCheck
	}
	return time.Second
}

func (p *dashboardCert) issue(now time.Time) (*tls.Certificate, error) {
	record := cluster.Record(p.member.Node)
	if record.ID == "" {
		return nil, fmt.Errorf("%w: the cluster state is not loaded yet", consensus.ErrNotReady)
	}
	return p.member.Identity.ForPeople(record.CACert, record.Sealed, p.hosts(), now)
}

func (p *dashboardCert) read(now time.Time) (*tls.Certificate, error) {
	if p.certFile == "" {
		return p.issue(now)
	}
	cert, err := tls.LoadX509KeyPair(p.certFile, p.keyFile)
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("tls_cert: %w; the file must be readable by the node's user (UID %d)", err, os.Getuid())
	}
	if err != nil {
		return nil, fmt.Errorf("tls_cert: %w", err)
	}
	if now.After(cert.Leaf.NotAfter) {
		return nil, fmt.Errorf("tls_cert: %s %w on %s", p.certFile, errCertificateExpired, cert.Leaf.NotAfter.Format(time.DateOnly))
	}
	return &cert, nil
}

// printWelcome tells the creator of a cluster how to sign in. The codes go only to a terminal,
// because logs are stored and forwarded.
func printWelcome(ctx context.Context, m *cluster.Member, d *auth.Authenticator, dashboard string, out Welcome, log *slog.Logger) {
	var users bool
	m.View(func(s *fleet.State) { users = s.HasUsers() })
	if users {
		return
	}
	if !m.Founded || out.To == nil {
		log.Info("this cluster has no users yet; run lpmos setup-code for a code to create the first admin, or lpmos login-link for a one-time sign-in link")
		return
	}
	ctx = fleet.WithOrigin(ctx, fleet.Origin{Name: people.LocalName, From: "socket"})
	var b strings.Builder
	b.WriteString("\nCreated a new cluster. It has no users yet.\n\n")
	// A link signs in whoever has it, so it is shown to a person and not to a file.
	if out.Person && strings.HasPrefix(dashboard, "http://") {
		code, _, err := d.NewLoginCode(ctx, "", people.LocalName)
		if err != nil {
			log.Warn("failed to create a sign-in link", "err", err)
			return
		}
		fmt.Fprintf(&b, "  dashboard    %s\n               one-time sign-in link, valid for %d minutes;\n               run lpmos login-link for a new link\n", client.LoginLink(dashboard, code), int(auth.LinkLife.Minutes()))
	} else {
		fmt.Fprintf(&b, "  dashboard    %s\n", dashboard)
	}
	// It is made even if it is not shown: scripts find its record in the audit of a new cluster.
	code, _, err := d.NewSetupCode(ctx, people.LocalName)
	if err != nil {
		log.Warn("failed to create a setup code", "err", err)
		return
	}
	pause := "; "
	if out.Person {
		pause = ";\n               " // a terminal may have 80 columns
		fmt.Fprintf(&b, "  setup code   %s\n               one-time code to create the first admin, valid for %d minutes%srun lpmos setup-code for a new code\n", code, int(auth.SetupLife.Minutes()), pause)
	} else {
		b.WriteString("  sign in      run lpmos setup-code for a code to create the first admin, or lpmos login-link for a one-time link\n")
	}
	fmt.Fprintf(&b, "  authority    %s\n               SHA-256 fingerprint of the cluster CA key%sverify it when your browser or lpmos login prompts you\n\n", trust.FingerprintOf(m.Identity.CA), pause)
	if out.Person {
		b.WriteString("Leave this running. To start your first install, open the dashboard or run\nlpmos --help in another terminal. No hardware? See lpmos lab --help.\n\n")
	}
	_, _ = io.WriteString(out.To, b.String()) // nobody to tell
}

// Welcome is where a new cluster prints how to sign in.
type Welcome struct {
	To     io.Writer // nil: nowhere
	Person bool      // it is a terminal, not a file
}
