package appliance

import (
	"context"
	"crypto/tls"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/service"
)

// tlsCertWatch knows when tls_cert expires. The dashboard reads that file only when a client connects.
type tlsCertWatch struct{ expires atomic.Pointer[time.Time] }

func (n *node) watchTLSCert(ctx context.Context) {
	for {
		cfg := n.live.Load().cfg
		n.tlsCert.read(cfg.TLSCert, cfg.TLSKey)
		if plain.Sleep(ctx, 10*time.Second) != nil {
			return
		}
	}
}

// read keeps the last date if the files are unusable, because the dashboard then keeps the last certificate.
func (w *tlsCertWatch) read(certFile, keyFile string) {
	if certFile == "" {
		w.expires.Store(nil)
	} else if cert, err := tls.LoadX509KeyPair(certFile, keyFile); err == nil {
		w.expires.Store(&cert.Leaf.NotAfter)
	}
}

// expiry is zero without a tls_cert.
func (w *tlsCertWatch) expiry() time.Time {
	if expires := w.expires.Load(); expires != nil {
		return *expires
	}
	return time.Time{}
}

func (w *tlsCertWatch) health(now time.Time) []service.Report {
	expires := w.expiry()
	if expires.IsZero() {
		return nil
	}
	r := service.Report{Service: service.Certificates, Subject: "tls_cert", State: service.OK}
	if now.After(expires) {
		r.State = service.Down
		r.Problem = "the certificate in tls_cert expired on " + expires.UTC().Format(time.DateOnly) + ", so browsers do not trust this node"
		r.Fix = "renew the certificate; the node reloads it automatically"
	}
	return []service.Report{r}
}
