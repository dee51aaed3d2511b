package appliance

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/config"
)

func TestANodeThatStartsWithAnExpiredCertificateReadsTheRenewedOne(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "pair.pem")
	var watch tlsCertWatch
	write := func(left time.Duration, want string) {
		key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
		template := &x509.Certificate{NotAfter: time.Now().Add(left)}
		cert, certErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		secret, keyErr := x509.MarshalPKCS8PrivateKey(key)
		pair := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
			pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})...)
		if err := errors.Join(certErr, keyErr, os.WriteFile(file, pair, 0o600)); err != nil {
			t.Fatal(err)
		}
		watch.read(file, file)
		if got := watch.health(time.Now()); len(got) != 1 || got[0].State != want {
			t.Errorf("with %s left, got %+v, want %s", left, got, want)
		}
	}
	write(-time.Hour, service.Down)
	secure, err := dashboardTLS(config.Config{TLSCert: file, TLSKey: file}, nil, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	write(time.Hour, service.OK)
	if cert, err := secure.GetCertificate(nil); err != nil || !cert.Leaf.NotAfter.Equal(watch.expiry()) {
		t.Errorf("the renewed certificate is not served: %v", err)
	}
}
