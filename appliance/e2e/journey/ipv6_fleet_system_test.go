//go:build system

package journey

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/types"
)

//tier:no-qemu
func TestTwoHundredMachinesInstallOverIPv6WhileANodeIsKilled(t *testing.T) {
	installFleetOverIPv6(t, 200)
}

//tier:no-qemu
func TestASilentIPv6MachineHoldsARolloutAndIsAnOutage(t *testing.T) {
	t.Parallel()
	r := newRack(t, lab.Options{Nodes: 3, Simulated: true, IPv6: true})
	r.everyNodeHolds("tiny")
	r.run(r.lpmos("policy", "set", "--power-gap", "0"))
	fleetLog, err := os.Create(filepath.Join(t.TempDir(), "fleet.log"))
	r.do(err)
	t.Cleanup(func() { _ = fleetLog.Close() })
	r.startFleetWithOutput(fleetLog, "--machines", "2", "--disks", "ssd:99M")
	r.awaitMatches("state=discovered power=on", 2)
	healthy, hanging := r.simName(0), r.simName(1)
	show := func(name string) (m types.Machine) {
		r.call("GET", "/api/v1/machines/"+name, nil, &m)
		return m
	}
	hasOutage := func(name string) bool {
		return slices.ContainsFunc(show(name).Problems, func(p types.MachineProblem) bool { return p.Kind == "unreachable" })
	}
	userData := filepath.Join(t.TempDir(), "user-data")
	r.do(os.WriteFile(userData, []byte("#cloud-config\n# lpmos-sim: hang=75s\npackages: [nginx]\n"), 0o600))
	r.run(r.lpmos("install", healthy, "--confirm", "1", "--wait"))
	r.run(r.lpmos("install", hanging, "--user-data", userData, "--confirm", "1", "--wait"))
	r.await("both have answered an echo request", func() bool {
		return strings.HasPrefix(show(healthy).Installed.Address, "2001:") && strings.HasPrefix(show(hanging).Installed.Address, "2001:")
	})
	firstInstall := show(healthy).Installed.TaskID

	r.await("the OS hangs", func() bool {
		said, _ := os.ReadFile(fleetLog.Name())
		return bytes.Contains(said, []byte("hangs until"))
	})
	r.run(r.lpmos("reinstall", "--select", "*", "--restart", "--erase-data", "--at-a-time", "1", "--confirm", "2"))
	r.await("the rollout waits for the silent machine", func() bool { return strings.Contains(r.newestBatch().Roll.WaitsFor, hanging) })
	if !show(hanging).UnseenSince.IsZero() {
		t.Error("the regular probes noticed the silence first, so the rollout's own probes were not tested")
	}
	r.run(r.lpmos("batch", "cancel", r.newestBatch().ID, "--confirm", "2"))

	r.await("the silence is an outage", func() bool { return hasOutage(hanging) })
	if m := show(healthy); m.Installed.TaskID != firstInstall || hasOutage(healthy) || !m.UnseenSince.IsZero() {
		t.Errorf("the healthy machine is %s with the problems %+v, want it untouched", m.PhaseText, m.Problems)
	}
	r.run(r.lpmos("machine", "power", hanging, "restart", "--hard", "--confirm", "1"))
	r.await("an answer ends the outage", func() bool { return !hasOutage(hanging) && show(hanging).UnseenSince.IsZero() })

	r.run(r.lpmos("reinstall", "--select", "*", "--restart", "--erase-data", "--at-a-time", "1", "--confirm", "2"))
	r.await("the rollout is done", func() bool { return r.newestBatch().State == "done" })
}
