package released

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestANodeStartsWithItsMachinesAndLeases(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		dir := r.unpack(t) + "/data"
		db, err := io.ReadAll(unzstd(t, "testdata/49fb182-leases.db.zst"))
		check(t, err)
		check(t, os.WriteFile(dir+"/leases.db", db, 0o600))
		cfg, _, err := config.Load("", noVariables, map[string]string{"data_dir": dir, "listen": "127.0.0.1:0", "cluster_listen": "127.0.0.1:0"})
		check(t, err)
		ctx, stop := context.WithTimeout(t.Context(), testkit.Patience)
		defer stop()
		ended := make(chan error, 1)
		go func() { ended <- appliance.Run(ctx, cfg, "test", quiet, nil, appliance.Welcome{}) }()
		var leases []types.Lease
		for {
			machines, err := client.AtTheNode(dir).Machines(ctx)
			if err == nil {
				leases, err = client.AtTheNode(dir).Leases(ctx, true)
			}
			// Only the lease file's network counts. The recorded long leases change state as the real date passes.
			leases = slices.DeleteFunc(leases, func(l types.Lease) bool { return !strings.HasPrefix(l.Address, "10.77.") })
			// Ended leases rest, without their time, until the node knows that it is up to date.
			resting := slices.ContainsFunc(leases, func(l types.Lease) bool { return l.State == shared.LeaseResting })
			if err == nil && len(machines) == r.machines && !resting {
				break
			}
			select {
			case why := <-ended:
				t.Fatalf("the node ended (%v) after listing %d of %d machines and the leases %v (%v)", why, len(machines), r.machines, leases, err)
			case <-time.After(50 * time.Millisecond):
			}
		}
		leases = slices.DeleteFunc(leases, func(l types.Lease) bool { return l.State == shared.LeaseKept })
		until := time.Date(2026, 12, 18, 22, 56, 54, 208236892, time.UTC)
		if len(leases) != 12 || leases[0].Address != "10.77.64.1" || leases[0].MAC != "52:54:01:77:00:00" || !leases[0].Until.Equal(until) {
			t.Errorf("the release's twelve leases are now %v", leases)
		}
		stop()
		check(t, <-ended)
	})
}
