package appliance

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// httpsBoot provides the certificate for firmware that boots over HTTPS: the configured one, or one
// from the cluster's firmware CA, which the log stores encrypted. Any node can create that CA; the
// first wins.
type httpsBoot struct {
	member *cluster.Member
	given  *dashboardCert // nil: the cluster's
	log    *slog.Logger

	mu    sync.Mutex
	addrs []netip.Addr // at which machines reach this node
	shown *tls.Certificate
}

// newHTTPSBoot returns nil if HTTPS boot is off.
func newHTTPSBoot(cfg config.Config, m *cluster.Member, log *slog.Logger) (*httpsBoot, error) {
	if cfg.HTTPSBoot == "off" || cfg.HTTPSBoot == "" {
		return nil, nil
	}
	h := &httpsBoot{member: m, log: log}
	if cfg.HTTPSBoot != "tls_cert" {
		return h, nil
	}
	h.given = &dashboardCert{log: log, certFile: cfg.TLSCert, keyFile: cfg.TLSKey}
	cert, err := h.given.get(nil)
	if err == nil {
		h.warnUnlessRSA(cert, cfg.TLSCert)
	}
	if errors.Is(err, errCertificateExpired) { // other machines boot all the same
		log.Error("UEFI HTTPS boot is unavailable", "err", err)
		err = nil
	}
	return h, err
}

func (h *httpsBoot) warnUnlessRSA(cert *tls.Certificate, file string) {
	if cert.Leaf.PublicKeyAlgorithm != x509.RSA {
		h.log.Warn("tls_cert does not use an RSA key; HTTPS boot may fail because most firmware supports only RSA", "file", file)
	}
}

// reload switches to cert, which was read from cfg's files, if firmware is shown tls_cert. h may be nil.
func (h *httpsBoot) reload(cfg config.Config, cert *tls.Certificate) {
	if h == nil || h.given == nil || cfg.TLSCert == "" {
		return
	}
	h.warnUnlessRSA(cert, cfg.TLSCert)
	h.given.mu.Lock()
	defer h.given.mu.Unlock()
	h.given.certFile, h.given.keyFile, h.given.shown = cfg.TLSCert, cfg.TLSKey, cert
}

// setAddresses has the cluster's CA issue a new certificate if the addresses have changed. h may be nil.
func (h *httpsBoot) setAddresses(addrs []netip.Addr) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Equal(addrs, h.addrs) {
		h.addrs = addrs
		h.shown = nil
	}
}

// host returns the host for this address's boot URL, which firmware compares with the certificate. It
// is empty until the cluster has a firmware CA, and firmware then boots without TLS.
func (h *httpsBoot) host(at netip.Addr) string {
	if h.given == nil && len(cluster.Record(h.member.Node).FirmwareCert) == 0 {
		return ""
	}
	if h.given == nil {
		return at.String()
	}
	cert, err := h.given.get(nil)
	if err != nil || cert.Leaf.VerifyHostname(at.String()) == nil {
		return at.String()
	}
	for _, name := range cert.Leaf.DNSNames {
		if !strings.Contains(name, "*") {
			return name
		}
	}
	return at.String()
}

// certificate is called for every connection.
func (h *httpsBoot) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if h.given != nil {
		return h.given.get(hello)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.shown != nil {
		return h.shown, nil
	}
	record := cluster.Record(h.member.Node)
	if len(record.FirmwareCert) == 0 {
		return nil, errors.New("the cluster has no firmware CA yet")
	}
	ca, err := trust.OpenFirmwareCA(record.ID, record.FirmwareCert, record.FirmwareSealed, h.member.Identity.Secret)
	if err != nil {
		return nil, err
	}
	h.shown, err = ca.ForFirmware(h.addrs)
	return h.shown, err
}

// run makes sure that there is a firmware CA, and creates the certificate ahead of its first use.
func (h *httpsBoot) run(ctx context.Context) error {
	if h == nil || h.given != nil {
		return nil
	}
	for logged := false; ; {
		err := h.make(ctx)
		if err == nil {
			_, err = h.certificate(nil)
		}
		if err == nil {
			return nil
		}
		if ctx.Err() == nil && !logged {
			h.log.Warn("UEFI HTTPS boot is not available yet; will retry", "reason", err)
			logged = true
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(2 * time.Second):
		}
	}
}

func (h *httpsBoot) make(ctx context.Context) error {
	record := cluster.Record(h.member.Node)
	switch {
	case len(record.FirmwareCert) > 0:
		return nil
	case record.ID == "":
		return errors.New("the cluster state is not loaded yet")
	}
	ca, err := trust.NewFirmwareCA(record.ID)
	if err != nil {
		return err
	}
	_, err = h.member.Propose(ctx, fleet.PutFirmwareKey{ClusterID: record.ID, Cert: ca.Certificate(), Sealed: ca.Seal(h.member.Identity.Secret)})
	return err
}
