package journey

import (
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/lpmos/lpmos/appliance/lab"
)

// The layouts of a cluster journey. Across sites, the machines stand at one site and another site leads.
var (
	oneNode    = lab.Options{}
	oneNetwork = lab.Options{Nodes: 3}
	threeSites = lab.Options{Sites: 3}
)

// machineSite is where a journey's machines stand. QEMU machines begin at the first site, whose node also
// takes the test's commands. Simulated ones are put at the last, so that those commands come from afar.
func (r *rack) machineSite() (site lab.SiteState, ok bool) {
	r.t.Helper()
	s := r.state()
	switch {
	case len(s.Sites) == 0:
		return lab.SiteState{}, false
	case s.Simulated:
		return s.Sites[len(s.Sites)-1], true
	}
	return s.Sites[0], true
}

// leadElsewhere waits until a node leads that cannot reach the machines. Without sites, it does nothing.
func (r *rack) leadElsewhere() {
	r.t.Helper()
	site, ok := r.machineSite()
	if !ok {
		return
	}
	r.await("another site than "+site.Name+" leads", func() bool {
		leader := r.leader()
		for _, n := range r.state().Nodes {
			if !n.Well() || n.Name == site.Node {
				continue
			}
			if n.Name == leader {
				return true
			}
			if leader == site.Node {
				_ = r.lpmos("node", "transfer-leadership", n.Name).Run() // repeated until it has worked
				return false
			}
		}
		return false
	})
}

// simCommand is the start of a lab sim command for quickly booting machines at the machines' site.
func (r *rack) simCommand(args ...string) []string {
	if site, ok := r.machineSite(); ok {
		args = withDefault(args, "--site", site.Name)
	}
	return append([]string{"lab", "sim", "--dir", r.dir, "--quick", "--short", "0.1"}, args...)
}

// withDefault adds a flag unless args has it, since a second value would be refused.
func withDefault(args []string, flag, value string) []string {
	if slices.Contains(args, flag) {
		return args
	}
	return slices.Concat(args, []string{flag, value})
}

// startFleet runs simulated machines with BMCs until the test ends.
func (r *rack) startFleet(args ...string) { r.startFleetWithOutput(testWriter{r.t}, args...) }

func (r *rack) startFleetWithOutput(out io.Writer, args ...string) {
	cmd := r.lpmos(append(r.simCommand(args...), "--bmc")...)
	cmd.Stdout = out
	wait := r.start(cmd)
	r.t.Cleanup(func() {
		r.do(cmd.Process.Signal(os.Interrupt))
		wait()
	})
}

// simName is what the nodes call a simulated machine, counted from 0.
func (r *rack) simName(i int) string {
	site, _ := r.machineSite()
	return fmt.Sprintf("sim%05d", site.Number.FirstMachine()+i)
}
