package appliance

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/appliance/emergency"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api"
)

// maxRescueReport is the size of a rescue system's report, which has its SSH host keys.
const maxRescueReport = 16 << 10

// openEmergency needs the node's agents, power and consoles.
func (n *node) openEmergency() (err error) {
	state := n.member.Node
	n.power.InEmergency = func(machineID string) bool { return isInEmergency(state.Status(), machineID) }
	n.emergency, err = emergency.Open(emergency.Config{DataDir: n.cfg.DataDir, Node: state, Power: n.power,
		Consoles: n.consoles, ConsoleSettings: consoleAdapter{n.power}.Settings,
		Waiting: n.waitingAgents, RestartAgent: n.agents.Restart, NeighborWithQuorum: n.boot.NeighborWithQuorum,
		Listening: n.boot.Listening, Unrecorded: n.agents.Unrecorded, Now: state.Now, Log: n.log})
	return err
}

// signGrant signs no grant that a later outage would not know of.
func (n *node) signGrant(grant wire.Grant) (wire.SignedGrant, error) {
	if err := n.emergency.NoteServed(grant.TaskID); err != nil {
		return wire.SignedGrant{}, err
	}
	return n.grants.sign(grant)
}

// isInEmergency reports whether a reachable node has yet to record an emergency action on the machine.
func isInEmergency(status roster.Status, machineID string) bool {
	return slices.ContainsFunc(status.Members, func(m roster.Member) bool {
		return m.Reachable && slices.Contains(m.Described.InEmergency, machineID)
	})
}

func (n *node) waitingAgents() (all []emergency.WaitingAgent) {
	for _, w := range n.agents.Waiting() {
		all = append(all, emergency.WaitingAgent{MachineID: w.MachineID, MAC: cmp.Or(w.BootMAC, w.MAC), IP: w.IP,
			Region: n.cfg.Region, Inventory: w.Inventory, Since: w.Since})
	}
	return all
}

// shownCluster lets the API see what only this node knows while it is disconnected.
type shownCluster struct {
	clusterAdapter
	emergency *emergency.Access
}

func (c shownCluster) View(f func(*fleet.State)) {
	c.clusterAdapter.View(func(s *fleet.State) { f(c.emergency.Show(s)) })
}

func (c shownCluster) SnapshotAndWatch(f func(*fleet.State)) api.Watcher {
	return c.clusterAdapter.SnapshotAndWatch(func(s *fleet.State) { f(c.emergency.Show(s)) })
}

// rescueFleet puts a rescue boot by emergency access before any other answer. n.emergency is opened after netboot.
type rescueFleet struct {
	netboot.Fleet
	n *node
}

func (f rescueFleet) Decide(ctx context.Context, m netboot.Machine) netboot.Decision {
	d := f.Fleet.Decide(ctx, m)
	if boot := f.n.emergency.PendingRescue(d.MachineID); boot != nil {
		d.Action = pxe.BootProfile
		d.Reason = "one-time boot requested by " + boot.By + " through emergency access"
		d.BootRequest = &netboot.BootRequest{ID: boot.ID, Profile: boot.Profile}
	}
	return d
}

// BootServed notes on disk that a queued machine boots the agent, since the log may not learn of it.
func (f rescueFleet) BootServed(ctx context.Context, m netboot.Machine, d netboot.Decision) (err error) {
	var t *fleet.Task
	f.n.member.View(func(s *fleet.State) { t = s.TaskForMAC(m.MAC) })
	if d.Action == pxe.BootAgent && t != nil && t.WaitsForTurn {
		err = f.n.emergency.NoteServed(t.ID)
	}
	return cmp.Or(err, f.Fleet.BootServed(ctx, m, d))
}

// rescueProfiles serves such a boot, and its SSH keys, without the log.
type rescueProfiles struct {
	netboot.Profiles
	n *node
}

func (p rescueProfiles) state() *consensus.Node { return p.n.member.Node }

func (p rescueProfiles) Take(ctx context.Context, m netboot.Machine, d netboot.Decision, node netip.AddrPort) (netboot.Profile, error) {
	boot := p.n.emergency.PendingRescue(d.MachineID)
	if boot == nil || boot.ID != d.BootRequest.ID {
		return p.Profiles.Take(ctx, m, d, node)
	}
	token, err := p.n.emergency.TakeRescue(d.MachineID, boot.ID, m.MAC, m.UUIDs())
	if err != nil {
		return netboot.Profile{}, err
	}
	var out netboot.Profile
	p.state().View(func(s *fleet.State) {
		out, err = fillIn(s, s.Profile(boot.Profile), s.Machine(d.MachineID), m, node, &fleet.NextBoot{Token: token})
	})
	return out, err
}

func (p rescueProfiles) Answer(token, name string, node netip.AddrPort, from netip.Addr) (text, mac string, err error) {
	if !p.n.emergency.HasBoot(token) {
		return p.Profiles.Answer(token, name, node, from)
	}
	now := p.state().Now()
	p.state().View(func(s *fleet.State) {
		var m *fleet.Machine
		text, m, err = p.n.emergency.Show(s).AnswerFor(token, name, "http://"+node.String(), from.String(), now)
		if err == nil {
			mac = m.LastBoot.MAC
		}
	})
	return text, mac, err
}

// withRescueReports takes the reports of such rescue systems at /up/TOKEN, and passes all others on.
func (n *node) withRescueReports(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := strings.TrimPrefix(r.URL.Path, "/up/")
		if r.Method != http.MethodPost || !n.emergency.HasBoot(token) {
			next.ServeHTTP(w, r)
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxRescueReport)
		_ = r.ParseForm() // the host keys are optional
		ip, _, _ := net.SplitHostPort(r.RemoteAddr)
		n.emergency.NoteRescueUp(token, ip, agents.HostKeysIn(r.PostForm))
		w.WriteHeader(http.StatusNoContent)
	})
}
