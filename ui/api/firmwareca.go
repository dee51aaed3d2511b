package api

import (
	"context"
	"encoding/pem"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// FirmwareCA is the certificate authority that firmware must trust for HTTPS boot.
type FirmwareCA struct {
	Certificate string `json:"certificate" doc:"PEM, to be enrolled in each machine's firmware setup"`
}

func (s *Server) getFirmwareCA(context.Context, *struct{}) (*struct{ Body FirmwareCA }, error) {
	var der []byte
	why := "start a node with https_boot: cluster to create it"
	s.cfg.Cluster.View(func(st *fleet.State) {
		if c := st.Cluster(); c != nil {
			der = c.FirmwareCert
		}
		if st.Level() < fleet.LevelRacks {
			why = "not all of its nodes support HTTPS boot; upgrade them first"
		}
	})
	if len(der) == 0 {
		return nil, NewProblem(http.StatusNotFound, "the cluster has no certificate authority for firmware yet: "+why)
	}
	return &struct{ Body FirmwareCA }{FirmwareCA{string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))}}, nil
}
