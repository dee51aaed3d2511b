package api_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// No node can release a known machine's reserved address, and viewers can release nothing.
func TestLeasesAreTakenBackByWhoMay(t *testing.T) {
	node, s := newGallery(t)
	var kept string
	node.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			for _, addr := range m.Addresses {
				kept = addr
			}
		}
	})
	if kept == "" {
		t.Fatal("no machine of the gallery keeps an address")
	}
	node.Leases.Lend(types.Lease{Address: "10.9.9.9", State: shared.LeaseLent, MAC: "52:54:00:00:0a:01"})
	for _, c := range []struct {
		address string
		status  int
		says    string
	}{
		{kept, http.StatusConflict, "is assigned to machine"},
		{"10.9.9.8", http.StatusNotFound, "has no lease for 10.9.9.8"},
		{"10.9.9", http.StatusBadRequest, "is not an IPv4 address"},
		{"::1", http.StatusBadRequest, "is not an IPv4 address"},
	} {
		if got := answer(t, s, http.MethodPost, "/api/v1/leases/"+c.address+"/release", "", c.status); !strings.Contains(got["detail"].(string), c.says) {
			t.Errorf("%s: %v", c.address, got)
		}
	}
	for need, n := range map[string]auth.Need{"GET /api/v1/leases": auth.Viewer, "POST /api/v1/leases/{address}/release": auth.Operator} {
		if s.Routes()[need] != n {
			t.Errorf("%s needs %q, want %q", need, s.Routes()[need], n)
		}
	}
	if got := answer(t, s, http.MethodPost, "/api/v1/leases/10.9.9.9/release", "", 200); got["mac"] != "52:54:00:00:0a:01" {
		t.Errorf("%v", got)
	}
	if n := len(node.Leases.Leases()); n != 0 {
		t.Errorf("%d leases are left", n)
	}
}
