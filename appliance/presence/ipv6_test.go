package presence

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const agentAddress6 = "2001:db8:1:0:b226:28ff:fe00:0"

// noARP is a network without IPv4.
type noARP struct{}

func (noARP) Track([]string)                      {}
func (noARP) Hints(string) []netip.Addr           { return nil }
func (noARP) Replies(string, netip.Addr) int      { return 0 }
func (noARP) Responders() map[netip.Addr][]string { return nil }

// newRack6 has one machine that was installed over IPv6, and whose OS has reported from the address.
func newRack6(t *testing.T, reportedFrom string) *rack {
	r := &rack{state: consensustest.Fleet(t, 0, 0)}
	do := func(b fleet.Body) any {
		switch body := b.(type) {
		case fleet.ReportMachine:
			if m := r.state.Machine(body.NewID); m != nil && m.RunsSystem() {
				return nil // it does not go back into the agent
			}
			body.IP = agentAddress6
			b = body
		case fleet.ReportUp:
			body.IP = reportedFrom
			b = body
		}
		result, err := r.Propose(t.Context(), b)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	do(fleet.RaiseLevel{Level: fleet.Level})
	consensustest.Server(0, do)
	consensustest.Install(0, 0, do)
	return r
}

func TestSilenceOverIPv6CountsOnlyAfterAnAnswer(t *testing.T) {
	const temporary = "2001:db8:1:0:1234:5678:9abc:def0"
	for name, c := range map[string]struct {
		reportedFrom     string
		scripts          []string // one for each node that watches in turn
		inFirmware       bool
		isProbed, unseen bool
	}{
		"answers":                           {reportedFrom: agentAddress6, scripts: []string{"+"}, isProbed: true},
		"drops echo requests":               {reportedFrom: agentAddress6, scripts: []string{"-----"}},
		"stopped answering":                 {reportedFrom: agentAddress6, scripts: []string{"+---"}, isProbed: true, unseen: true},
		"went down with the node":           {reportedFrom: agentAddress6, scripts: []string{"+", "---"}, isProbed: true, unseen: true},
		"back again":                        {reportedFrom: agentAddress6, scripts: []string{"+---+"}, isProbed: true},
		"only its firmware has answered":    {reportedFrom: agentAddress6, scripts: []string{"-+----"}, inFirmware: true},
		"reported from a temporary address": {reportedFrom: temporary, scripts: []string{"+"}, isProbed: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRack6(t, c.reportedFrom)
			for _, script := range c.scripts {
				r.script = script + "-" // for the round that begins last
				synctest.Test(t, func(t *testing.T) {
					ctx, cancel := context.WithTimeout(t.Context(), time.Duration(len(script))*interval+time.Second)
					defer cancel()
					w := Watcher{Cluster: r, RollCall: r, ARP: noARP{},
						HasAnswered: func(netip.Addr) bool { return r.script[0] == '+' },
						Asked:       func(string, time.Time) (bool, bool) { return c.inFirmware, false },
						Networks:    func() []Network { return []Network{{Prefix: netip.MustParsePrefix("2001:db8:1::/64"), Pinged: true}} }}
					if err := w.Run(ctx); err != nil {
						t.Fatal(err)
					}
				})
			}
			m := r.state.Machines()[0]
			if r.addr.String() != agentAddress6 {
				t.Errorf("it was probed at %s, want %s", r.addr, agentAddress6)
			}
			if unseen := !m.UnseenSince().IsZero(); fleet.IsProbed(m) != c.isProbed || unseen != c.unseen {
				t.Errorf("probed: %t, unseen: %t; want %t and %t", fleet.IsProbed(m), unseen, c.isProbed, c.unseen)
			}
		})
	}
}
