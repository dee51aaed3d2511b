//go:build system

package journey

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
)

// portTime is how long the boot card of a machine has no link once its kernel runs.
const portTime = 40 * time.Second

// Two machines on awkward networks share one node. Packets over 1400 bytes are dropped on the way to
// it, as DHCP announces.
//
// One has a second card in another network, with a DHCP server of its own and a router
// that leads to the node, and its boot card has no link when the agent starts. The agent
// waits for the link: through the router it would be refused. The other machine is only on that second
// network, where only a listed route leads to the node.
func TestAwkwardNetworks(t *testing.T) {
	began := time.Now()
	r := newRack(t, lab.Options{Machines: 2, Networks: []string{"rack+far", "far"}, PathMTU: 1400, NIC: "e1000"})
	two, far := r.state().Machines[0], r.state().Machines[1]
	r.powerOn(two.Name)
	r.waitSerial(two.Name, `Linux version`, 0)
	r.plugged(two, false)
	down := time.Now()
	r.powerOn(far.Name)
	r.waitSerial(two.Name, `boot NIC\): no link`, 0)
	r.waitSerial(two.Name, `a node is reachable, but only through a router`, 0)
	time.Sleep(time.Until(down.Add(portTime)))
	r.plugged(two, true)

	var ids []string
	for _, m := range []lab.MachineState{two, far} {
		found := r.machineOf(m.MAC)
		t.Logf("%s: power-on to report %.1f s, at %s", m.Name, found.ReportedAt.Sub(r.since(m.Name)).Seconds(), found.Addresses[m.MAC])
		if network := map[string]string{two.Name: "10.77.0.", far.Name: "10.78.0."}[m.Name]; !strings.HasPrefix(found.Addresses[m.MAC], network) {
			t.Errorf("%s reports from %v", m.Name, found.Addresses)
		}
		ids = append(ids, r.approve(m.MAC, m.Name, "").ID)
	}
	r.waitSerial(far.Name, `has address 10\.78\..*, MTU 1400, 10\.77\.0\.0/24 via 10\.78\.0\.1\s*$`, 0)
	for _, id := range ids {
		r.until(id, "completes", completed)
	}
	if n := strings.Count(r.said(two.Name, 0), "starting the agent"); n != 1 {
		t.Errorf("it was started %d times before it could be installed", n)
	}
	t.Logf("all of it %.0f s", time.Since(began).Seconds())
}

// plugged plugs or unplugs a machine's boot card.
func (r *rack) plugged(m lab.MachineState, in bool) {
	r.t.Helper()
	if _, err := r.c.QMP(r.ctx, m.Name, "set_link", map[string]any{"name": "net0", "up": in}); err != nil {
		r.t.Fatal(err)
	}
}
