package api_test

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// An early caller learns what is missing, and nobody gets the key.
func TestTheAuthorityForFirmwareIsShown(t *testing.T) {
	p := newPeople(t)
	const path = "/api/v1/cluster/firmware-ca"
	p.wants(404, "start a node with https_boot: cluster", "oli", "GET", path, "")
	var id string
	p.node.Cluster.View(func(st *fleet.State) {
		if c := st.Cluster(); c != nil {
			id = c.ID
		}
	})
	if id == "" {
		id = "c1"
		p.must(fleet.PutCluster{Cluster: fleet.Cluster{ID: id}})
	}
	p.must(fleet.PutFirmwareKey{ClusterID: id, Cert: []byte("shown"), Sealed: []byte("sealed")})
	p.wants(200, "BEGIN CERTIFICATE", "oli", "GET", path, "")
	if body := p.ask("ann", "GET", "/api/v1/cluster", "").Body.String() + p.ask("ann", "GET", path, "").Body.String(); strings.Contains(body, "c2VhbGVk") {
		t.Errorf("the sealed key is told: %s", body)
	}
}
