package presence

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// WitnessPath is where a node probes machines for another node.
const WitnessPath = "/x/witness"

const (
	oneProbe    = 400 * time.Millisecond // the roll call repeats a probe every 500 ms
	threeProbes = 1400 * time.Millisecond
	callTimeout = 5 * time.Second // besides the time for sending the probes
)

// Witness checks the silence of machines from every node that may probe them, so that neither a lost packet nor one
// node's broken link is blamed on a server. A nil Witness finds out nothing.
type Witness struct {
	Cluster interface {
		View(func(*fleet.State))
		Call(nodeID string) (*http.Client, string, error)
	}
	Topology relay.Source
	// Networks returns all that this node serves.
	Networks func() []Network
	// Reach is RollCall.ReachMACs.
	Reach func(ctx context.Context, addr netip.Addr, macs []string) (asked, answered bool)
}

// question has no address, so that a node probes only what its own state allows.
type question struct {
	MachineID string
	Once      bool // a single probe will do
	// ForRollout also asks for a finding if probes are turned off on the machine's network.
	ForRollout bool `json:",omitempty"`
}

// finding is what the nodes that may probe a machine have found. There is none unless such a node has replied.
type finding struct {
	Probed   bool       // false if none of them has a link
	Answered netip.Addr // invalid after silence
	ByARP    bool       // so no firewall explains silence
	NoProbe  bool       // probes are turned off there
}

// ask returns the findings by machine ID.
func (w *Witness) ask(ctx context.Context, questions []question) map[string]finding {
	all := map[string]finding{}
	if w == nil || len(questions) == 0 {
		return all
	}
	topology := w.Topology.Get()
	found := make([]map[string]finding, len(topology.Nodes))
	var calls sync.WaitGroup
	for i, n := range topology.Nodes {
		if n == topology.Own() {
			calls.Go(func() { found[i] = w.probe(ctx, questions) })
		} else if n.Reachable {
			calls.Go(func() { found[i] = w.askPeer(ctx, n, questions) })
		}
	}
	calls.Wait()
	for _, some := range found {
		for id, f := range some {
			if !all[id].Answered.IsValid() && (f.Probed || !all[id].Probed) {
				all[id] = f
			}
		}
	}
	return all
}

// ProbeOS has the nodes at its site probe a machine's OS now. If none of them can, it returns the last known answer.
func (w *Witness) ProbeOS(ctx context.Context, m *fleet.Machine) (answers, isProbed bool) {
	f := w.ask(ctx, []question{{MachineID: m.ID, ForRollout: true}})[m.ID]
	switch {
	case f.Answered.IsValid():
		return true, true
	case f.Probed:
		return false, f.ByARP || fleet.IsProbed(m) // any other OS may drop pings
	case f.NoProbe:
		return false, false
	}
	return fleet.IsProbed(m) && m.RunsSystem() && m.UnseenSince().IsZero() && !m.IsOff(), false
}

// askPeer returns nothing after any error, which includes a node that is too old to know the call.
func (w *Witness) askPeer(ctx context.Context, n *relay.Node, questions []question) (found map[string]finding) {
	questions = slices.DeleteFunc(slices.Clone(questions), func(q question) bool {
		_, addrs := w.locate(q.MachineID)
		return len(addrs) == 0 || !slices.ContainsFunc(n.Served, func(p netip.Prefix) bool { return p.Contains(addrs[0]) })
	})
	client, base, err := w.Cluster.Call(n.ID)
	if err != nil || len(questions) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout+time.Duration(len(questions))*2*time.Second/perSecond)
	defer cancel()
	body, _ := json.Marshal(questions) // strings and booleans cannot fail
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+WitnessPath, bytes.NewReader(body))
	if err != nil {
		return nil
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK || json.NewDecoder(resp.Body).Decode(&found) != nil {
		return nil
	}
	return found
}

// ServeHTTP answers WitnessPath. Only members of the cluster may be let through to it.
func (w *Witness) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	var questions []question
	if err := json.NewDecoder(r.Body).Decode(&questions); err != nil {
		http.Error(out, "the request is malformed", http.StatusBadRequest)
		return
	}
	_ = json.NewEncoder(out).Encode(w.probe(r.Context(), questions)) // the caller has gone
}

func (w *Witness) locate(machineID string) (m *fleet.Machine, addrs []netip.Addr) {
	w.Cluster.View(func(st *fleet.State) {
		if m = st.Machine(machineID); m != nil {
			addrs = probedAddresses(st, m)
		}
	})
	return m, addrs
}

// probe leaves out the machines that this node may not probe.
func (w *Witness) probe(ctx context.Context, questions []question) map[string]finding {
	networks, topology := w.Networks(), w.Topology.Get()
	limit := rate.NewLimiter(perSecond, 1)
	var mu sync.Mutex
	found := map[string]finding{}
	var probes sync.WaitGroup
	for _, q := range questions {
		m, addrs := w.locate(q.MachineID)
		if _, ok := networkToProbe(networks, topology, m, addrs); !ok {
			isTurnedOff := func(n Network) bool { return n.NoProbe && len(addrs) > 0 && n.Prefix.Contains(addrs[0]) }
			if q.ForRollout && slices.ContainsFunc(networks, isTurnedOff) {
				mu.Lock()
				found[m.ID] = finding{NoProbe: true}
				mu.Unlock()
			}
			continue
		}
		var macs []string
		if needsOwnMAC(m) && reachesByARP(networks, addrs[0]) {
			macs = m.IDs.MACs
		}
		wait := threeProbes
		if q.Once {
			wait = oneProbe
		}
		for _, addr := range addrs {
			if limit.Wait(ctx) != nil {
				break
			}
			probes.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, wait)
				defer cancel()
				asked, answered := w.Reach(ctx, addr, macs)
				mu.Lock()
				defer mu.Unlock()
				f := found[m.ID]
				f.Probed = f.Probed || asked
				f.ByARP = reachesByARP(networks, addrs[0])
				if answered {
					f.Answered = addr
				}
				found[m.ID] = f
			})
		}
	}
	probes.Wait()
	return found
}
