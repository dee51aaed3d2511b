package api

import (
	"testing"

	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestThePreviewMovesALeaseThatBecomesTheRouterOfARoute(t *testing.T) {
	t.Parallel()
	before := map[string]string{"range": "10.0.0.100-10.0.0.199"}
	after := map[string]string{"range": before["range"], "routes": "10.8.0.0/16 via 10.0.0.150,10.9.0.0/16 via 10.0.0.1"}
	for address, want := range map[string]bool{"10.0.0.150": true, "10.0.0.151": false} {
		effect, _ := leaseEffect(types.Lease{Address: address, State: shared.LeaseLent}, before, after, nil, false)
		if (effect == types.LeaseMoves) != want {
			t.Errorf("%s: got %q, want a move: %v", address, effect, want)
		}
	}
}
