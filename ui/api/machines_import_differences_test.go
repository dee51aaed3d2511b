package api

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/hostlist"
)

func TestImportAdvisesLongLeasesOnlyIfUnset(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]bool{"": true, "7d": false} {
		network := servedNetwork{Mode: "dhcp", Values: map[string]string{"permanent_lease_time": value}}
		fix := new(dhcpImport).fixFor("lease_time", hostlist.Reservation{}, network, nil)
		if strings.Contains(fix, "permanent_lease_time") != want {
			t.Errorf("with permanent_lease_time %q, got the fix %q", value, fix)
		}
	}
}
