package doctor

import (
	"os"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
)

// The command line and the dashboard link to a check's heading by its id.
func TestTheManualExplainsEveryCheck(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/doctor.md")
	if err != nil {
		t.Fatal(err)
	}
	served := config.Config{Interfaces: []config.Interface{{Name: "eth0", Mode: "dhcp"}, {Name: "eth1", Mode: "proxy", IPv6: []string{"fd00::/64"}}}}
	checks := append(Checks(&Host{}), Checks(&Host{Config: served})...)
	for len(checks) > 0 {
		c := checks[0]
		checks = append(checks[1:], c.Under...)
		if !strings.Contains(string(page), "\n### `"+c.ID+"`\n") {
			t.Errorf("docs/reference/doctor.md has no heading for the check %s", c.ID)
		}
	}
}
