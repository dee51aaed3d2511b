package journey

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/types"
)

// delivery is a rack of simulated machines that are still off, with its host list.
type delivery struct {
	*rack
	machines int
	list     string
}

// newDelivery has LPMOS_MACHINES machines, or 4, and a policy whose cap is a quarter of that.
// LPMOS_HOSTS names a list of the same hosts to use in place of its own.
func newDelivery(t *testing.T) delivery {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("LPMOS_MACHINES"), "4"))
	if err != nil {
		t.Fatal(err)
	}
	d := delivery{newRack(t, lab.Options{Simulated: true}), n, os.Getenv("LPMOS_HOSTS")}
	d.run(d.lpmos("policy", "set", "--second-approver", "cap", "--window", "10", "--cap", fmt.Sprint(n/4)))
	if d.list != "" {
		return d
	}
	text := "\ufeffHostname;MAC address;IP;Role;Rack;Unit\r\n"
	for i := 1; i <= n; i++ {
		text += fmt.Sprintf("node-%02d;52-54-00-00-07-%02X;10.77.0.%d;worker;r7;%d\r\n", i, i, 50+i, i)
	}
	d.list = filepath.Join(t.TempDir(), "hosts.csv")
	if err := os.WriteFile(d.list, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return d
}

func (d delivery) awaitAll(phase types.Phase) {
	d.await("all machines are "+string(phase), func() bool {
		var list types.MachineList
		d.call("GET", "/api/v1/machines?phase="+string(phase), nil, &list)
		return len(list.Machines) == d.machines
	})
}

// switchOn returns what waits until all machines are up, and checks their names, addresses and disks.
func (d delivery) switchOn() (check func()) {
	d.awaitAll(types.PhaseExpected)
	wait := d.start(d.lpmos("lab", "sim", "--dir", d.dir, "--expected", "--short", "1", "--quick"))
	return func() {
		wait()
		for i := range d.machines {
			var m types.Machine
			var task types.Task
			d.call("GET", fmt.Sprintf("/api/v1/machines/node-%02d", i+1), nil, &m)
			d.call("GET", "/api/v1/tasks/"+m.TaskID, nil, &task)
			if up := task.CameUp; up == nil || up.Hostname != m.Name || up.IP != fmt.Sprint("10.77.0.", 51+i) || task.BatchID == "" {
				d.t.Errorf("%q came up as %+v in batch %q", m.Name, up, task.BatchID)
			}
			sameAsImage(d.t, filepath.Join(d.dir, "machines", fmt.Sprintf("sim%d.raw", i)), tinyImage(d.t))
		}
	}
}

func TestARackInThreeCommands(t *testing.T) {
	d := newDelivery(t)
	n := fmt.Sprint(d.machines)
	d.run(d.lpmos("machine", "import", d.list))
	check := d.switchOn()
	d.awaitAll(types.PhaseDiscovered)
	d.run(d.lpmos("policy", "set", "--cap", n))
	if out := d.run(d.lpmos("install", "--select", "role=worker", "--confirm", n, "--wait")); !strings.Contains(out, n+" machines in ") {
		t.Error("the closing sentence is missing")
	}
	check()
}

func TestARackByTheScriptInTheDocs(t *testing.T) {
	testkit.Need(t, "curl", "jq")
	d := newDelivery(t)
	d.run(d.lpmos("policy", "set", "--cap", fmt.Sprint(d.machines)))
	var token struct{ Key string }
	if status, text := d.call("POST", "/api/v1/tokens", map[string]string{"name": "script", "role": "operator"}, &token); token.Key == "" {
		t.Fatal(status, text)
	}
	script := exec.CommandContext(d.ctx, "sh", filepath.Join(repository(t), "docs/examples/install-rack.sh"), d.list, "role=worker", "tiny")
	script.Env = append(os.Environ(), "LPMOS_NODE="+strings.TrimSuffix(d.URL(), "/"), "LPMOS_TOKEN="+token.Key)
	wait := d.start(script)
	check := d.switchOn()
	wait()
	check()
}
