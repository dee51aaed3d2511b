package power

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// wakeUp starts a machine by Wake-on-LAN, which does nothing to one that is running.
func (j *job) wakeUp(ctx context.Context, r fleet.PowerRequest) (outcome string, err error) {
	if r.For != "" && j.m.RunsAgent() && j.agentAnswers(ctx) {
		return "", nil
	}
	if len(j.m.IDs.MACs) == 0 {
		return "", &bmc.Error{Kind: fleet.ProblemSetup, Text: "Wake-on-LAN needs the machine's MAC", Hint: "Add the MAC to its record, then power it on."}
	}
	if err := j.awaitTurn(ctx); err != nil {
		return "", err
	}
	if err := j.step(ctx, fleet.PowerStart); err != nil {
		return "", err
	}
	sent := false
	for _, broadcast := range j.broadcasts() {
		for _, text := range j.m.IDs.MACs { // any of its cards may be the one that listens
			mac, err := net.ParseMAC(text)
			sent = err == nil && j.wake(netip.Addr{}, broadcast, mac) == nil || sent
		}
	}
	switch {
	case !sent:
		return "", &bmc.Error{Kind: bmc.KindUnreachable, Text: "the leader reaches no boot network to send the Wake-on-LAN packet to", Hint: "Press the machine's power button."}
	case r.Netboot:
		return j.awaitNetboot(ctx)
	}
	return "the Wake-on-LAN packet was sent", nil
}

// broadcasts returns the broadcast addresses of the networks that nodes serve in the machine's region.
func (j *job) broadcasts() (out []netip.Addr) {
	var nodes []*fleet.Node
	j.Cluster.View(func(s *fleet.State) { nodes = s.Nodes() })
	for _, n := range nodes {
		for _, text := range n.Networks {
			p, err := netip.ParsePrefix(text)
			if err != nil || !p.Addr().Is4() || n.RegionID != j.m.RegionID {
				continue
			}
			last := p.Addr().As4()
			binary.BigEndian.PutUint32(last[:], binary.BigEndian.Uint32(last[:])|^uint32(0)>>p.Bits())
			if addr := netip.AddrFrom4(last); !slices.Contains(out, addr) {
				out = append(out, addr)
			}
		}
	}
	return out
}
