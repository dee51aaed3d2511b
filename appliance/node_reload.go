package appliance

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Process is what a node gets from the program that runs it. All fields but the first three are required.
type Process struct {
	BootFiles fs.FS // the boot image; nil means the one in the binary
	Manual    fs.FS // the sources of the manual; nil means that none is served

	Simulation *Simulation // nil means the clocks and the network of this host
	Private    *Private    // nil means an ordinary node

	// Examine checks the node's host for problems that keep machines from booting. It is passed in
	// because it uses packages that may start programs, which this one must not import.
	Examine func(context.Context, config.Config) types.DoctorReport

	// SupportBundle collects the file for a bug report. It is passed in because it includes the process's log.
	SupportBundle func(context.Context, config.Config) ([]byte, error)

	Reload   <-chan os.Signal                              // requests to reload
	Load     func() (config.Config, config.Origins, error) // reads the configuration again
	LogLevel *slog.LevelVar                                // of the node's logger
}

// settings are what a reload replaces.
type settings struct {
	cfg       config.Config // in effect: keys that need a restart keep their old values
	dashboard *tls.Config
	cert      *tls.Certificate // as last loaded, to report a renewal; may be nil
}

// reloadable stores the initial settings, and returns a TLS configuration that follows reloads.
func (n *node) reloadable(dashboard *tls.Config) *tls.Config {
	initial := &settings{cfg: n.cfg, dashboard: dashboard}
	if n.cfg.TLSCert != "" {
		initial.cert, _ = dashboard.GetCertificate(nil) // dashboardTLS has reported any error
	}
	n.live.Store(initial)
	live := dashboard.Clone()
	live.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		return n.live.Load().dashboard.GetCertificate(hello)
	}
	return live
}

// examiner checks the host against the configuration in effect.
func (n *node) examiner() func(context.Context) types.DoctorReport {
	if n.process == nil {
		return nil
	}
	return func(ctx context.Context) types.DoctorReport {
		cfg := n.live.Load().cfg
		cfg.Interfaces = n.networks.Effective()
		return n.process.Examine(ctx, cfg)
	}
}

func (n *node) supportBundler() func(context.Context) ([]byte, error) {
	if n.process == nil || n.process.SupportBundle == nil {
		return nil
	}
	return func(ctx context.Context) ([]byte, error) { return n.process.SupportBundle(ctx, n.live.Load().cfg) }
}

// reloadOnRequest serves requests to reload until ctx ends.
func (n *node) reloadOnRequest(ctx context.Context) {
	if n.process == nil {
		return
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.process.Reload:
		}
		if err := n.reload(ctx); err != nil {
			n.logAlways(ctx, slog.LevelError, "configuration reload failed; keeping the current configuration", "err", err,
				"next", fmt.Sprintf("fix the configuration, then run systemctl reload lpmos or kill -HUP %d", os.Getpid()))
		}
	}
}

// reload applies all that can change in a running node or, on error, nothing.
func (n *node) reload(ctx context.Context) error {
	next, from, err := n.process.Load()
	if err != nil {
		return err
	}
	cfg, changed, restart := n.live.Load().cfg.Reloaded(next)
	secure, cert, err := n.readCertificate(cfg)
	if err != nil {
		return err
	}
	reservations, err := cfg.NetbootReservations()
	if err != nil {
		return err
	}
	if err := n.boot.SetReservations(reservations); err != nil { // the last step that can fail
		return err
	}
	if old := n.live.Swap(&settings{cfg, secure, cert}); old.cert != nil && !old.cert.Leaf.Equal(cert.Leaf) {
		changed = append(changed, "certificate")
	}
	n.https.reload(cfg, cert)
	if slices.Contains(changed, "send_limit") {
		n.chunks.SetTotal(cfg.SendLimit)
	}
	n.page.SetHosts(cfg.Hosts)
	n.process.LogLevel.Set(cfg.Level())

	const howToRestart = "systemctl restart lpmos, or stop lpmos up and run it again"
	if len(restart) > 0 {
		n.logAlways(ctx, slog.LevelWarn, "some changes require a restart", "keys", strings.Join(restart, ","), "next", howToRestart)
	}
	if url := dashboardURL(n.dashboardPort.Addr(), cfg); url != *n.dashboard.Load() {
		n.logAlways(ctx, slog.LevelWarn, "dashboard links will use the old address until the node restarts", "old", *n.dashboard.Load(), "new", url, "next", howToRestart)
	}
	attrs := []any{"changed", cmp.Or(strings.Join(changed, ","), "none"), "reservations", len(reservations), "certificate_until", cert.Leaf.NotAfter.Format(time.DateOnly)}
	if names := overrides(from); len(names) > 0 {
		attrs = append(attrs, "file_overridden_by", strings.Join(names, ","))
	}
	n.logAlways(ctx, slog.LevelInfo, "configuration reloaded", attrs...)
	return nil
}

// readCertificate reads or issues the dashboard's certificate. Unlike at startup, an expired one is an
// error: the node has one to keep.
func (n *node) readCertificate(cfg config.Config) (*tls.Config, *tls.Certificate, error) {
	if cfg.TLSCert != "" {
		given := dashboardCert{certFile: cfg.TLSCert, keyFile: cfg.TLSKey}
		if _, err := given.get(nil); err != nil {
			return nil, nil, err
		}
	}
	secure, err := dashboardTLS(cfg, n.member, n.dashboardPort.Addr(), n.log)
	if err != nil {
		return nil, nil, err
	}
	cert, err := secure.GetCertificate(nil)
	return secure, cert, err
}

// overrides names the flags and variables that keep an edit of the file from being reloaded.
func overrides(from config.Origins) (names []string) {
	for _, k := range config.Keys {
		if origin := from[k.Name]; k.Reloads && (origin == k.Variable() || origin == "--"+k.Flag()) {
			names = append(names, origin)
		}
	}
	return names
}

// logAlways logs regardless of log_level, because the log is the only answer that a signal gets.
func (n *node) logAlways(ctx context.Context, level slog.Level, message string, attrs ...any) {
	r := slog.NewRecord(time.Now(), level, message, 0)
	r.Add("node", n.cfg.Name)
	r.Add(attrs...)
	_ = n.log.Handler().Handle(ctx, r) // nobody to tell
}
