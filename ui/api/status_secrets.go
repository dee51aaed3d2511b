package api

import (
	"fmt"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// namedMachines is how many machines with an unreadable BMC password the problem names.
const namedMachines = 5

// countUnreadableSecrets adds what an admin must enter again after a restore without --secret. Recovery keys cannot be
// entered again, and have a kind of their own.
func (s *Server) countUnreadableSecrets(stats *types.Stats, machines []*fleet.Machine) {
	var networks []*fleet.BMCNetwork
	var webhooks []*fleet.Webhook
	var isUpgrading bool
	s.cfg.Cluster.View(func(st *fleet.State) {
		networks = st.BMCNetworks()
		webhooks = st.Webhooks()
		isUpgrading = st.Level() < fleet.Level
	})
	add := func(e types.ProblemExample) {
		e.Text += " encrypted with a cluster secret that is no longer available"
		e.Fix = "an admin can run " + e.Fix
		e.NoEvent = isUpgrading // a leader that does not know this kind would report it as cleared
		view.AddProblem(stats, types.ProblemSecrets, func() types.ProblemExample { return e })
	}
	for _, w := range webhooks {
		if !s.canReadWebhook(w) {
			add(types.ProblemExample{Name: "webhook " + w.Name, Text: "its URL and secret were", Fix: "lpmos webhook add " + w.Name + " URL"})
		}
	}
	if !s.auth.CanReadClientSecret() {
		add(types.ProblemExample{Name: "SSO", Text: "the client secret was", Fix: "lpmos sso set --client-secret-file FILE"})
	}
	if s.cfg.BMCs == nil {
		return
	}
	// One problem for all machines, so that a large fleet does not bury the other secrets.
	if names := s.bmcPasswords.unreadable(s.cfg.BMCs, machines); len(names) > 0 {
		list := strings.Join(names[:min(len(names), namedMachines)], ", ")
		if more := len(names) - namedMachines; more > 0 {
			list += fmt.Sprintf(" and %d more", more)
		}
		add(types.ProblemExample{Name: "BMC passwords", Fix: "lpmos machine bmc --select FILTER --password-file FILE",
			Text: fmt.Sprintf("on %s (%s), the password was", plain.Count(len(names), "machine"), list)})
	}
	for _, n := range networks {
		if !canReadPassword(s.cfg.BMCs, n.Password) {
			network := n.Network.String()
			add(types.ProblemExample{Name: "BMC network", AdminName: "BMC network " + network, Key: network,
				Text: "its password was", Fix: "lpmos bmc-network add NETWORK --password-file FILE"})
		}
	}
}

func (s *Server) canReadWebhook(w *fleet.Webhook) bool {
	if s.cfg.Webhooks == nil || len(w.Sealed) == 0 {
		return true
	}
	url, _ := s.cfg.Webhooks.Open(w.Sealed)
	return url != ""
}

func canReadPassword(bmcs BMCs, stored people.Secret) bool {
	if stored == "" {
		return true
	}
	_, err := bmcs.Unseal(stored)
	return err == nil
}

// passwordChecks remembers which sealed passwords can be read, because the whole fleet is checked every second.
type passwordChecks struct {
	mu       sync.Mutex
	readable map[people.Secret]bool
}

// unreadable returns the names of the machines whose own BMC password cannot be read.
func (c *passwordChecks) unreadable(bmcs BMCs, machines []*fleet.Machine) (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.readable == nil || len(c.readable) > 2*len(machines) { // mostly passwords that have been replaced
		c.readable = map[people.Secret]bool{}
	}
	for _, m := range machines {
		isReadable, isKnown := c.readable[m.Power.Password]
		if !isKnown {
			isReadable = canReadPassword(bmcs, m.Power.Password)
			c.readable[m.Power.Password] = isReadable
		}
		if !isReadable {
			names = append(names, m.Name)
		}
	}
	return names
}
