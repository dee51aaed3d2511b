package api

import (
	"fmt"
	"slices"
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

// countUnreadableSecrets adds what an admin must enter again after a restore with a new secret. Recovery keys cannot be
// entered again, and have a kind of their own.
func (s *Server) countUnreadableSecrets(stats *types.Stats, machines []*fleet.Machine) {
	var networks []*fleet.BMCNetwork
	var webhooks []*fleet.Webhook
	s.cfg.Cluster.View(func(st *fleet.State) {
		networks = st.BMCNetworks()
		webhooks = st.Webhooks()
	})
	add := func(e types.ProblemExample) {
		e.Text += " encrypted with a cluster secret that is no longer available"
		e.Fix = "an admin can run " + e.Fix
		view.AddProblem(stats, types.ProblemSecrets, func() types.ProblemExample { return e })
	}
	for _, w := range webhooks {
		if !s.canReadWebhook(w) {
			add(types.ProblemExample{Name: "webhook " + w.Name, Text: "its URL and secret were", Fix: "lpmos webhook add " + w.Name + " URL --replace"})
		}
	}
	if !s.auth.CanReadClientSecret() {
		add(types.ProblemExample{Name: "SSO", Text: "the client secret was", Fix: "lpmos sso set --client-secret-file FILE"})
	}
	if s.cfg.BMCs == nil {
		return
	}
	// One problem for all machines, so that a large fleet does not bury the other secrets.
	current, kept := s.bmcPasswords.unreadable(s.cfg.BMCs, machines)
	if len(current) > 0 {
		add(types.ProblemExample{Name: "BMC passwords", Fix: "lpmos machine bmc --select FILTER --password-file FILE",
			Text: onMachines(current) + ", the password was"})
	}
	if len(kept) > 0 {
		add(types.ProblemExample{Name: "earlier BMC passwords", Text: onMachines(kept) + ", the password for an earlier BMC address was",
			Fix: "lpmos machine bmc --select FILTER --no-password, which also removes the current password"})
	}
	for _, n := range networks {
		if !canReadPassword(s.cfg.BMCs, n.Password) {
			network := n.Network.String()
			add(types.ProblemExample{Name: "BMC network", AdminName: "BMC network " + network, Key: network,
				Text: "its password was", Fix: "lpmos bmc-network add NETWORK --password-file FILE --replace"})
		}
	}
}

func onMachines(names []string) string {
	list := strings.Join(names[:min(len(names), namedMachines)], ", ")
	if more := len(names) - namedMachines; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("on %s (%s)", plain.Count(len(names), "machine"), list)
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
	checked  int // how many passwords the last pass looked at
}

// unreadable returns the names of the machines whose own BMC password cannot be read, and of those that keep such a
// password for an earlier address.
func (c *passwordChecks) unreadable(bmcs BMCs, machines []*fleet.Machine) (current, kept []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.readable == nil || len(c.readable) > 2*c.checked { // mostly passwords that have been replaced
		c.readable = map[people.Secret]bool{}
	}
	c.checked = 0
	isUnreadable := func(password people.Secret) bool {
		c.checked++
		isReadable, isKnown := c.readable[password]
		if !isKnown {
			isReadable = canReadPassword(bmcs, password)
			c.readable[password] = isReadable
		}
		return !isReadable
	}
	for _, m := range machines {
		if isUnreadable(m.Power.Password) {
			current = append(current, m.Name)
		}
		if slices.ContainsFunc(m.KeptBMCs, func(k fleet.KeptBMC) bool { return isUnreadable(k.Password) }) {
			kept = append(kept, m.Name)
		}
	}
	return current, kept
}
