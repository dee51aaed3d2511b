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
		got := 0
		for _, part := range mimeParts(t, data) {
			got += strings.Count(part.Content, "\nports='")
		}
		if got != want {
			t.Errorf("ports %v: got %d scripts, want %d:\n%s", ports, got, want, data)
		}
	}
}
