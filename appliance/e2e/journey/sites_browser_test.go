//go:build system

package journey

import (
	"bufio"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/client"
)

// A machine is powered on, installed and reinstalled from its site's dashboard while another site leads. Then
// the WAN link fails and the node restarts. Root can still power-cycle the machine, use its console and boot
// the rescue system, and each of these reaches the audit log once.
func TestADisconnectedSiteInTheBrowser(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	r := newRack(t, threeSites)
	site, _ := r.machineSite()
	local := r.Nodes()[site.Number-1]
	r.everyNodeHolds("tiny")
	r.run(r.lpmos("policy", "set", "--soft-off", "10")) // the tiny image ignores the power button
	b := r.declareWithBMCs()[0]
	id := r.behind(b).ID

	r.leadElsewhere()
	r.operateSite("connected", local, id)
	r.waitSerial(b.Machine, "second login:", 0)
	r.checkSwitched(b, 2, 1)
	r.leadElsewhere() // a busy host may have caused an election

	r.run(r.lpmos("lab", "cut", "--dir", r.dir, site.Name))
	r.do(r.c.KillNode(r.ctx, local.Name, true))
	r.await("the restarted node has no quorum", func() bool {
		cluster, err := client.AtTheNode(local.DataDir()).Cluster(r.ctx)
		return err == nil && !cluster.Quorum
	})
	r.operateSite("disconnected", local, id)
	r.checkSwitched(b, 4, 3)

	r.settled()
	want := map[string]int{"emergency.power cycle": 1, "emergency.console": 1, "emergency.rescue": 1}
	r.await("the audit log has the actions", func() bool { return len(r.emergencyRecords(local, id)) >= len(want) })
	// A node that forgot what it has handed in would do so again at its next start.
	r.do(r.c.KillNode(r.ctx, local.Name, true))
	r.settled()
	r.run(r.lpmos("machine", "power", id, "status"))
	r.settled()
	for _, n := range r.Nodes() {
		if got := r.emergencyRecords(n, id); !maps.Equal(got, want) {
			t.Errorf("the audit log of %s has %v, want %v", n.Name, got, want)
		}
	}
	r.checkSwitched(b, 4, 3)
	r.run(r.lpmos("audit", "--kind", "emergency"))
}

// operateSite runs a part of site.mjs, signed in by lpmos login-link on the node's host.
func (r *rack) operateSite(part string, n lab.Node, machine string) {
	r.t.Helper()
	login := r.lpmos("login-link")
	login.Env = append(login.Env, "LPMOS_DATA_DIR="+n.DataDir())
	login.Stderr = testWriter{r.t}
	link, err := login.Output()
	r.do(err)
	shots := filepath.Join(repository(r.t), "build/screenshots")
	r.do(os.MkdirAll(shots, 0o755))

	browser := browserScript(r.t, "site.mjs", part, strings.TrimSpace(string(link)), machine, shots)
	out, err := browser.StdoutPipe()
	r.do(err)
	browser.Stderr = browser.Stdout
	r.do(browser.Start())
	for lines := bufio.NewScanner(out); lines.Scan(); {
		r.t.Log(lines.Text())
		if lines.Text() == "reconnect" {
			r.run(r.lpmos("lab", "heal", "--dir", r.dir, n.Region))
		}
	}
	r.do(browser.Wait())
}

// checkSwitched checks how often a BMC has powered its machine on and off.
func (r *rack) checkSwitched(b lab.BMCState, ons, offs int) {
	r.t.Helper()
	now, err := r.c.BMC(r.ctx, b.Machine)
	r.do(err)
	if now.PowerOns != ons || now.PowerOffs != offs {
		r.t.Errorf("%s was powered on %d and off %d times, want %d and %d", b.Machine, now.PowerOns, now.PowerOffs, ons, offs)
	}
}

// emergencyRecords counts the audit records of emergency actions on a machine, by kind and action.
func (r *rack) emergencyRecords(n lab.Node, machine string) map[string]int {
	r.t.Helper()
	records, err := client.AtTheNode(n.DataDir()).Audit(r.ctx, 1000)
	r.do(err)
	counts := map[string]int{}
	for _, record := range records {
		if !strings.HasPrefix(record.Kind, "emergency.") || record.Machine != machine {
			continue
		}
		var args struct{ Action string }
		r.do(json.Unmarshal(record.Args, &args))
		key := record.Kind
		if record.Kind == "emergency.power" {
			key += " " + args.Action
		}
		if record.Result != "done" {
			key += fmt.Sprintf(" (%s)", record.Result)
		}
		counts[key]++
	}
	return counts
}
