//go:build system

package journey

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

//tier:no-qemu
func TestBIOSSettingsInTheBrowser(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	c, dashboard := loopbackNode(t)
	testkit.Guests(t, 1) // the browser
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	check(c.PutBMCNetwork(ctx, types.BMCNetworkChange{Network: "127.0.0.1/32", User: new("root"), Password: new(loopbackPassword)}))
	for i, vendor := range []string{bmcsim.Dell, "", bmcsim.Dell, bmcsim.Dell, bmcsim.Dell} {
		name, mac := fmt.Sprint("web-", i+1), fmt.Sprint("52:54:00:00:09:0", i+1)
		b := bmcsim.New(bmcsim.Config{Host: &bmcsim.IdleHost{}, User: "root", Password: loopbackPassword, Vendor: vendor, MACs: []string{mac},
			BIOSVersion: map[string]string{"web-3": "2.7"}[name]})
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(listener, err)
		go func() { _ = b.ServeRedfish(ctx, listener) }()
		check(c.PutMachine(ctx, mac, types.MachineRecord{Name: name}))
		check(c.SetBMC(ctx, name, types.BMCChange{Address: new("redfish://" + listener.Addr().String())}))
	}
	check(c.ChangeBIOS(ctx, "web-1", types.BIOSRequest{Settings: map[string]string{"AssetTag": "<b>tag</b>"}, Old: map[string]string{"AssetTag": ""}}))

	code, err := c.NewLoginCode(ctx, "")
	check(code, err)
	browser := browserScript(t, "bios.mjs", client.LoginLink(dashboard, code.Code), filepath.Join(repository(t), "build/screenshots"))
	if out, err := browser.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range []string{"web-4", "web-5"} {
		bios, err := c.BIOS(ctx, name)
		check(bios, err)
		isChanged := func(s types.BIOSSetting) bool {
			return s.Name == "AssetTag" && s.Pending != nil && *s.Pending == "rack-7"
		}
		if !slices.ContainsFunc(bios.Settings, isChanged) {
			t.Errorf("%s lacks the change of the selection", name)
		}
	}
}
