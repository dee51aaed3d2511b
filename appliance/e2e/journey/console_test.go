//go:build system

package journey

import (
	"cmp"
	"os"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// declareWithBMCs makes the machines and their BMCs known without booting them.
func (r *rack) declareWithBMCs() []lab.BMCState {
	site, _ := r.machineSite()
	r.await("the BMCs' network is allowed", func() bool {
		network := map[string]string{"network": site.Number.BMCNetwork(), "user": lab.BMCUser, "password": lab.BMCPassword}
		status, _ := r.call("PUT", "/api/v1/bmc-networks", network, nil)
		return status == 200
	})
	for _, b := range r.bmcs() {
		r.run(r.lpmos("machine", "add", b.Machine, "--mac", b.MAC, "--bmc", b.Address))
		r.askPower(b, types.PowerRequest{Action: "status"})
		r.awaitPower(b, "off")
	}
	return r.bmcs()
}

func (r *rack) recorded(args ...string) string {
	out, err := r.lpmos(append([]string{"machine", "console", "--dump"}, args...)...).Output()
	r.do(err)
	return string(out)
}

func TestConsoleOfABootThatNobodyWatched(t *testing.T) {
	t.Parallel()
	r := emptyRack(t, lab.Options{})
	b := r.declareWithBMCs()[0]
	r.askPower(b, types.PowerRequest{Action: "on"})
	r.await("the agent reports", func() bool { return r.behind(b).PairingCode != "" })
	var serial, log string
	r.await("both records say so", func() bool {
		serial, log = r.recorded(b.MAC), r.recorded(b.MAC, "--agent")
		return strings.Contains(serial, "reported to") && strings.Contains(log, "reported to")
	})
	t.Logf("serial:\n%s\nlog:\n%s", serial, log)
	code := r.behind(b).PairingCode
	if !strings.Contains(serial, "iPXE") || !strings.Contains(serial, code) {
		t.Errorf("the serial record lacks the firmware, or the pairing code %s", code)
	}
	if !strings.Contains(log, "LPMOS agent") || strings.Contains(log, code) {
		t.Errorf("the agent's log lacks the banner, or has the pairing code %s", code)
	}
}

// Chromium works the firmware's menu of one machine at each of two nodes, so one of them relays.
// LPMOS_SHOTS=DIR keeps the screenshots.
func TestConsoleInChromium(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	firmware := []string{"bios", "uefi"}
	menus := []string{"iPXE configuration settings", "Devices List"}
	r := emptyRack(t, lab.Options{Nodes: 2, Machines: 2, Firmware: firmware})
	for i, b := range r.declareWithBMCs() {
		node := r.Nodes()[i]
		code, err := client.AtTheNode(node.DataDir()).NewLoginCode(r.ctx, "")
		r.do(err)
		browser := browserScript(t, "console.mjs")
		browser.Env = append(os.Environ(), "LPMOS_URL="+client.LoginLink(node.URL, code.Code), "LPMOS_MACHINE="+r.behind(b).ID,
			"LPMOS_FIRMWARE="+firmware[i], "LPMOS_SHOTS="+cmp.Or(os.Getenv("LPMOS_SHOTS"), t.TempDir()))
		if out, err := browser.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", firmware[i], err, out)
		}

		r.askPower(b, types.PowerRequest{Action: "off", Hard: true})
		r.awaitPower(b, "off")
		if dump := r.recorded(b.MAC); !strings.Contains(dump, menus[i]) {
			t.Errorf("the record of %s: %q", b.Machine, dump)
		}
	}
}
