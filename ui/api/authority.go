package api

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (s *Server) getAuthority(context.Context, *struct{}) (*struct{ Body types.Authority }, error) {
	var c *fleet.Cluster
	s.cfg.Cluster.View(func(st *fleet.State) { c = st.Cluster() })
	if c == nil || len(c.CACert) == 0 {
		return nil, types.NewProblem(http.StatusNotFound, "this node has not joined a cluster yet; try again after it joins")
	}
	cert, err := x509.ParseCertificate(c.CACert)
	if err != nil {
		return nil, fmt.Errorf("failed to read the cluster CA: %w", err)
	}
	return &struct{ Body types.Authority }{types.Authority{
		Fingerprint: fmt.Sprintf("%x", sha256.Sum256(cert.RawSubjectPublicKeyInfo)),
		Certificate: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})),
	}}, nil
}
