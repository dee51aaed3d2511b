//go:build system

package journey

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

//tier:no-qemu
func TestARackIsDiscoveredInTheBrowser(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	c, dashboard := loopbackNode(t)
	testkit.Guests(t, 1) // the browser
	code, err := c.NewLoginCode(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.PutMachine(t.Context(), "52:54:00:00:08:03", types.MachineRecord{Name: "known-3"}); err != nil {
		t.Fatal(err)
	}
	const redfishPort, ipmiPort = 18443, 16623
	network := netip.PrefixFrom(netip.AddrFrom4([4]byte{127, byte(1 + rand.N(250)), byte(rand.N(256)), 0}), 29)
	faults := map[int][]string{2: {"no-redfish"}, 5: {"wrong-password"}}
	bmcs, addr := map[int]*bmcsim.BMC{}, network.Addr()
	for i := 1; i <= 6; i++ {
		addr = addr.Next()
		bmcs[i] = bmcsim.New(bmcsim.Config{Host: &bmcsim.IdleHost{}, User: "root", Password: loopbackPassword,
			Serial: fmt.Sprint("SER-", i), Model: fmt.Sprintf("<b>R%d</b>", i), MACs: []string{fmt.Sprintf("52:54:00:00:08:%02x", i)}})
		if err := bmcs[i].SetFaults(faults[i]...); err != nil {
			t.Fatal(err)
		}
		if _, err := bmcs[i].Plug(t.Context(), addr, redfishPort, ipmiPort); err != nil {
			t.Fatal(err)
		}
	}

	browser := browserScript(t, "bmc_discovery.mjs", client.LoginLink(dashboard, code.Code), loopbackPassword,
		filepath.Join(repository(t), "build/screenshots"), network.String(), fmt.Sprint(redfishPort), fmt.Sprint(ipmiPort))
	if out, err := browser.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if refused, unticked := bmcs[5].State().Logins, bmcs[6].State().Logins; refused != 1 || unticked != 0 {
		t.Errorf("the BMC with another password had %d logins and the unticked one %d, want 1 and 0", refused, unticked)
	}
	if added, err := c.SelectMachines(t.Context(), "rack=r7 row=2"); err != nil || len(added) != 3 {
		t.Errorf("%d machines have the label, want 3 (%v)", len(added), err)
	}
}
