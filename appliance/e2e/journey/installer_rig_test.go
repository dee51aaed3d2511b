//go:build system

package journey

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/ui/api/types"
)

// The answer files of the simulated installer. A slow first boot makes overlapping turns visible. A machine's label
// "sim" adds a behavior; "warn" means nothing to an installer.
const (
	commonAnswers  = "# lpmos-sim: slow=1s,{{label:sim}}\nhostname {{name}}\n{{keys}}\nreport {{up}}\n"
	boundAnswers   = commonAnswers + "ignoredisk --only-use={{disk}}\nclearpart --all\n"
	unboundAnswers = commonAnswers + "clearpart --all\n"
)

// installerRack has simulated machines with BMCs, the profiles "bound" and "unbound", and a default preset with a key.
type installerRack struct {
	*rack
	fleet    *fleetOutput
	machines int
}

func newInstallerRack(t *testing.T, layout lab.Options, machines int, simFlags ...string) *installerRack {
	layout.Simulated = true
	r := &installerRack{rack: emptyRack(t, layout), fleet: &fleetOutput{}, machines: machines}
	r.run(r.lpmos("policy", "set", "--power-gap", "0"))
	r.run(r.lpmos("preset", "add", "keys", "--default", "--ssh-keys", newKey(t).file+".pub"))
	r.addMockProfile("bound", boundAnswers)
	r.addMockProfile("unbound", unboundAnswers)
	simFlags = append(withDefault(simFlags, "--disks", "ssd:99M"), "--machines", fmt.Sprint(machines))
	r.startFleetWithOutput(io.MultiWriter(r.fleet, testWriter{t}), simFlags...)
	r.awaitMatches("state=discovered power=on", machines)
	r.run(r.lpmos("machine", "set", "--select", "*", "--label", "sim=warn"))
	return r
}

func (r *installerRack) addMockProfile(name, answers string) {
	dir := r.t.TempDir()
	r.do(os.WriteFile(filepath.Join(dir, "vmlinuz"), []byte("not a kernel"), 0o600))
	r.do(os.WriteFile(filepath.Join(dir, "ks.cfg"), []byte(answers), 0o600))
	r.run(r.lpmos("profile", "add", name, "--kernel", filepath.Join(dir, "vmlinuz"), "--answer", filepath.Join(dir, "ks.cfg"),
		"--args", "inst.ks={{answers}}ks.cfg"))
}

func (r *installerRack) installAll() {
	r.t.Helper()
	r.run(r.lpmos("install", "--select", "*", "--profile", "bound", "--confirm", fmt.Sprint(r.machines), "--wait"))
}

// starts returns how often each machine has started an installer.
func (r *installerRack) starts() []int {
	site, _ := r.machineSite()
	counts := make([]int, r.machines)
	for i := range counts {
		counts[i] = r.fleet.count(fmt.Sprintf(" sim%d %s", site.Number.FirstMachine()+i, sim.InstallerStartedLine))
	}
	return counts
}

func (r *installerRack) wantStartsOnEach(want int) {
	r.t.Helper()
	for i, got := range r.starts() {
		if got != want {
			r.t.Errorf("%s started %d installers, want %d", r.simName(i), got, want)
		}
	}
}

func (r *installerRack) taskOf(machine int) (t types.Task) {
	r.t.Helper()
	r.await("a node shows the task of "+r.simName(machine), func() bool {
		var m types.Machine
		if code, _ := r.call("GET", "/api/v1/machines/"+r.simName(machine), nil, &m); code != 200 || m.TaskID == "" {
			return false
		}
		code, _ := r.call("GET", "/api/v1/tasks/"+m.TaskID, nil, &t)
		return code == 200
	})
	return t
}

// diskHash is the checksum of a file in the rack's machines directory.
func (r *installerRack) diskHash(file string) string {
	return hashFile(r.t, filepath.Join(r.dir, "machines", file))
}

// fleetOutput holds what the simulator has printed, which is in the order in which it happened.
type fleetOutput struct {
	mu   sync.Mutex
	text strings.Builder
}

func (f *fleetOutput) Write(p []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.text.Write(p)
}

func (f *fleetOutput) String() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.text.String()
}

func (f *fleetOutput) count(text string) int { return strings.Count(f.String(), text) }

// mostDown returns the largest number of machines that had stopped their OS and not started one again.
func (f *fleetOutput) mostDown() (most int) {
	down := map[string]bool{}
	for line := range strings.Lines(f.String()) {
		_, event, _ := strings.Cut(strings.TrimSpace(line), "fleet ")
		machine, what, _ := strings.Cut(event, " ")
		switch what {
		case sim.OSStoppedLine:
			down[machine] = true
		case sim.OSStartedLine:
			delete(down, machine)
		}
		most = max(most, len(down))
	}
	return most
}
