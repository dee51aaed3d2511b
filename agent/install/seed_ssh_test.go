package install

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestOnlyACarriedPortPutsItsScriptsIntoTheVendorData(t *testing.T) {
	t.Parallel()
	for want, ports := range map[int][]int{0: nil, 2: {2222}} {
		data := vendorData(wire.Grant{Plan: wire.Plan{FirstBoot: wire.FirstBoot{SSHPorts: ports}}}, hostKey{})
		if got := strings.Count(data, "\\nports='"); got != want {
			t.Errorf("ports %v: got %d scripts, want %d:\n%s", ports, got, want, data)
		}
	}
}
