package journey

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestASmallFleetInstallsOverIPv6WhileANodeIsKilled(t *testing.T) {
	t.Parallel()
	installFleetOverIPv6(t, 6)
}

// installFleetOverIPv6 installs all machines at once on a boot network without IPv4. In the middle of the downloads,
// it kills the node that the most machines use.
func installFleetOverIPv6(t *testing.T, machines int) {
	// The limit makes the downloads last long enough to be interrupted.
	r := newRack(t, lab.Options{Nodes: 3, Simulated: true, IPv6: true, NoRestart: true, NodeConfig: map[string]any{"send_limit": 4}})
	r.everyNodeHolds("tiny")
	hosts := "name,mac\n"
	for i := range machines {
		hosts += fmt.Sprintf("web-%03d,52:54:00:00:07:%02x\n", i, i)
	}
	list := filepath.Join(t.TempDir(), "hosts.csv")
	r.do(os.WriteFile(list, []byte(hosts), 0o600))
	r.run(r.lpmos("machine", "import", list))

	var printed bytes.Buffer
	fleet := r.lpmos(r.simCommand("--expected", "--json", "--disks", "ssd:99M")...)
	fleet.Stdout = &printed
	awaitFleet := r.start(fleet)
	r.awaitPhase(types.PhaseDiscovered, machines)
	r.run(r.lpmos("install", "--select", "*", "--confirm", fmt.Sprint(machines)))

	var tasks []task
	r.await("a download has begun", func() bool {
		r.list("/api/v1/tasks", "tasks", &tasks)
		return slices.ContainsFunc(tasks, func(t task) bool { return t.Progress != nil && t.Progress.Details.BytesDownloaded > 0 })
	})
	r.do(r.c.KillNode(r.ctx, r.busiestIPv6Node(), false))
	if !slices.ContainsFunc(tasks, func(t task) bool { return t.Status == wire.StatusInstalling }) {
		t.Error("no install was running when the node was killed")
	}

	awaitFleet()
	var result sim.Result
	r.do(json.Unmarshal(printed.Bytes(), &result))
	var table strings.Builder
	result.Print(&table)
	t.Logf("\n%s", &table)
	if result.Installed != machines {
		t.Errorf("%d machines are installed, want %d", result.Installed, machines)
	}
	if result.FromNeighbours < result.ImageBytes/4 || result.ImageBytes == 0 {
		t.Errorf("%d of %d bytes came from peers, want at least a quarter", result.FromNeighbours, result.ImageBytes)
	}
	for i := range machines {
		sameAsImage(t, filepath.Join(r.dir, "machines", fmt.Sprintf("sim%d.raw", i)), tinyImage(t))
	}
	r.await("every first boot is on record", func() bool {
		r.list("/api/v1/tasks", "tasks", &tasks)
		return !slices.ContainsFunc(tasks, func(t task) bool { return !cameUp(t) })
	})
	var all types.MachineList
	r.call("GET", "/api/v1/machines", nil, &all)
	for _, m := range all.Machines {
		want := "2001:db8:77:0:5054:ff:fe00:7" + m.IDs.MACs[0][len("52:54:00:00:07:"):]
		if m.AgentIP != want || m.CurrentAddress != want {
			t.Errorf("%s had its agent at %s and is now at %s, want %s", m.Name, m.AgentIP, m.CurrentAddress, want)
		}
	}
}

func (r *rack) awaitPhase(phase types.Phase, machines int) {
	r.await(fmt.Sprint(machines, " machines are ", phase), func() bool {
		var list types.MachineList
		r.call("GET", "/api/v1/machines?phase="+string(phase), nil, &list)
		return len(list.Machines) == machines
	})
}

// busiestIPv6Node returns the node with the most connections on the IPv6 boot network.
func (r *rack) busiestIPv6Node() (name string) {
	most := 0
	for _, n := range r.state().Nodes {
		sockets, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp6", n.PID))
		r.do(err)
		if count := bytes.Count(sockets, []byte("\n")); count > most {
			name, most = n.Name, count
		}
	}
	r.t.Logf("%s has about %d connections", name, most)
	return name
}
