package appliance

import (
	"crypto/sha256"
	"fmt"
	"github.com/lpmos/lpmos/appliance/power/console"
	"github.com/lpmos/lpmos/consensus"

	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// consoleAdapter lets consoles reach BMCs under the rules for power.
type consoleAdapter struct{ *power.Controller }

// Settings includes all BMC networks, because a host name may resolve into any of them. It changes
// when the BMC turns out to be another machine's, which ends an open session.
func (a consoleAdapter) Settings(machineID string) (settings string) {
	a.Cluster.View(func(s *fleet.State) {
		m := s.Machine(machineID)
		if m == nil || !m.HasBMC() || !bmc.MethodOf(m.BMC).Can.Console {
			return
		}
		sum := sha256.New()
		_, _ = fmt.Fprintln(sum, m.BMC, m.BMCUser, string(m.Power.Password), m.Power.Pin, m.Power.Accepted, m.Power.Problem.Is(fleet.ProblemIdentity))
		for _, n := range s.BMCNetworks() {
			fmt.Fprintln(sum, n.Network, n.User, string(n.Password))
		}
		settings = string(sum.Sum(nil))
	})
	return settings
}

// forgetConsoles keeps from the next holder of a machine what the last has typed and seen. If events were missed, it
// forgets the consoles of all machines in pools.
func forgetConsoles(state *consensus.Node, consoles *console.Hub, events []fleet.Event) {
	var ids []string
	for _, e := range events {
		if e.Machine.PoolState() == fleet.PoolFree {
			ids = append(ids, e.MachineID)
		}
	}
	if events == nil {
		state.View(func(st *fleet.State) {
			for _, p := range st.MachinePools() {
				ids = append(ids, p.Machines...)
			}
		})
	}
	for _, id := range ids {
		consoles.Forget(id)
	}
}
