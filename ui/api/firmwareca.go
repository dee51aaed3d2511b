package api

import (
	"context"
	"encoding/pem"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (s *Server) getFirmwareCA(context.Context, *struct{}) (*struct{ Body types.FirmwareCA }, error) {
	var der []byte
	s.cfg.Cluster.View(func(st *fleet.State) {
		if c := st.Cluster(); c != nil {
			der = c.FirmwareCert
		}
	})
	if len(der) == 0 {
		return nil, types.NewProblem(http.StatusNotFound, "the cluster has no firmware CA yet: start a node with https_boot: cluster to create it")
	}
	return &struct{ Body types.FirmwareCA }{types.FirmwareCA{Certificate: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))}}, nil
}
