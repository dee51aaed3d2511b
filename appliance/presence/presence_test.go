package presence

import (
	"context"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// rack has one installed system, which answers in the rounds marked + in its script.
type rack struct {
	mu     sync.Mutex // of state and logged
	state  *fleet.State
	script string
	addr   netip.Addr
	logged int
}

func (r *rack) View(f func(*fleet.State)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.state)
}

func (r *rack) Propose(_ context.Context, b fleet.Body) (any, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.logged++
	result, _, err := r.state.Apply(r.state.Index()+1, r.state.Prepare(fleet.Command{At: time.Now(), Body: b}, fleet.CurrentPlanner{}))
	return result, err
}

func (r *rack) Ask(addr netip.Addr) bool { r.addr = addr; return true }

func (r *rack) Answers() map[netip.Addr]bool {
	answers := map[netip.Addr]bool{r.addr: r.script[0] == '+'}
	r.script = r.script[1:]
	return answers
}

func TestSystemsThatStopAnswering(t *testing.T) {
	local := Network{Prefix: netip.MustParsePrefix("10.1.0.0/16")}
	routed := Network{Prefix: local.Prefix, Pinged: true}
	for name, c := range map[string]struct {
		network   Network
		script    string
		unseenFor time.Duration
		logged    int
	}{
		"a restart is not worth an entry": {local, "+--+--+", 0, 0},
		"switched off":                    {local, "++-----", 6 * interval, 1},
		"off before the node started":     {local, "---", 3 * interval, 1},
		"back again":                      {local, "+---+", 0, 2},
		"drops pings":                     {routed, "-----", 0, 0},
		"stopped answering pings":         {routed, "+---", 4 * interval, 1},
		"another node's network":          {Network{}, "+----", 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := &rack{state: consensustest.Fleet(t, 1, 0), script: c.script}
			do := func(b fleet.Body) any {
				result, err := r.Propose(t.Context(), b)
				if err != nil {
					t.Fatal(err)
				}
				return result
			}
			do(fleet.RaiseLevel{Level: fleet.Level})
			consensustest.Server(0, do) // at level 0, its agent was recorded as outdated
			consensustest.Install(0, 0, func(b fleet.Body) any {
				if r.state.Machines()[0].RunsSystem() {
					return nil // it does not go back into the agent
				}
				return do(b)
			})
			r.logged = 0
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(len(c.script))*interval+time.Second)
				defer cancel()
				w := Watcher{Cluster: r, RollCall: r, Networks: func() []Network { return []Network{c.network} }}
				if err := w.Run(ctx); err != nil {
					t.Fatal(err)
				}
				var unseenFor time.Duration
				if since := r.state.Machines()[0].UnseenSince(); !since.IsZero() {
					unseenFor = time.Since(since).Round(interval)
				}
				if unseenFor != c.unseenFor || r.logged != c.logged {
					t.Errorf("not seen for %s after %d log entries; want %s after %d", unseenFor, r.logged, c.unseenFor, c.logged)
				}
			})
		})
	}
}

func TestOnlyAMachinesOwnAddressShowsThatItBootedFromDisk(t *testing.T) {
	t.Parallel()
	m := &fleet.Machine{Addresses: map[string]string{"card": "10.1.0.7"}, Power: fleet.Power{Seq: 4, Request: &fleet.PowerRequest{Step: fleet.PowerNetboot}}}
	m.IDs.MACs = []string{"card"}
	for text, want := range map[string]bool{"10.1.0.7": true, "10.1.0.200": false} {
		addr := netip.MustParseAddr(text)
		w := Watcher{systems: map[string]*system{"t1": {machine: m, addrs: []netip.Addr{addr}}}}
		if got := w.judge(map[netip.Addr]bool{addr: true}, time.Now()); (len(got) == 1 && got[0].PowerSeq == 4) != want {
			t.Errorf("an answer from %s gives %+v", text, got)
		}
	}
}

func TestAnAgentOnVirtualMediaIsNotMistakenForTheInstalledOS(t *testing.T) {
	t.Parallel()
	addr := netip.MustParseAddr("10.1.0.7")
	m := &fleet.Machine{Addresses: map[string]string{"nic": addr.String()}}
	m.IDs.MACs = []string{"nic"}
	m.BootsBy = "virtual-media"
	m.Power = fleet.Power{Seq: 4, Request: &fleet.PowerRequest{Step: fleet.PowerNetboot}}
	w := Watcher{systems: map[string]*system{"t1": {machine: m, addrs: []netip.Addr{addr}}}}
	got := w.judge(map[netip.Addr]bool{addr: true}, time.Now())
	if len(got) != 0 {
		t.Errorf("got %+v, want no change while the agent starts", got)
	}
}
