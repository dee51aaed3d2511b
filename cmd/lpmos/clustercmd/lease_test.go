package clustercmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestExportHasOnlyTheAddressThatACardGetsNext(t *testing.T) {
	t.Parallel()
	rising := []types.Lease{
		{MAC: "m", Address: "lent", State: shared.LeaseLent},
		{MAC: "m", Address: "recorded", State: shared.LeaseKept},
		{MAC: "m", Address: "assigned", State: shared.LeaseKept, Why: "assigned manually"},
		{MAC: "m", Address: "reserved", State: shared.LeaseReserved},
	}
	for i, want := range rising {
		leases := slices.Clone(rising[:i+1])
		for range 2 {
			var out strings.Builder
			if err := leasesDnsmasq(&out, leases); err != nil || out.String() != "m,"+want.Address+"\n" {
				t.Errorf("got %q (%v), want only the %s address", &out, err, want.Address)
			}
			slices.Reverse(leases)
		}
	}
}
