package power

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// wakeUp starts a machine whose power cannot be read. That does nothing to one that is running.
func (j *job) wakeUp(ctx context.Context, r fleet.PowerRequest) (outcome string, err error) {
	if r.For != "" && j.m.RunsAgent() && j.agentAnswers(ctx) {
		return "", nil
	}
	method := j.method()
	t, err := j.wakeTarget()
	if err != nil {
		return "", err
	}
	driver, err := j.open(ctx, t)
	if err != nil {
		return "", err
	}
	defer func() { _ = driver.Close() }()
	if err := j.awaitTurn(ctx); err != nil {
		return "", err
	}
	if err := j.step(ctx, fleet.PowerStart); err != nil {
		return "", err
	}
	if err := driver.Power(ctx, bmc.On); err != nil {
		return "", err
	}
	if r.Netboot {
		return j.awaitNetboot(ctx)
	}
	return "the " + method.Name + " packet was sent", nil
}

// wakeTarget has each packet sent by a node on the network that it is for.
func (j *job) wakeTarget() (bmc.Target, error) {
	broadcasts, err := j.Relay.Topology().ChooseBroadcasts(j.m)
	if err != nil {
		return bmc.Target{}, errNoSite(err)
	}
	t := bmc.Target{Protocol: j.method().Protocol, MACs: j.m.IDs.MACs}
	paths := map[netip.Addr]*relay.Path{}
	for _, b := range broadcasts {
		t.Broadcasts = append(t.Broadcasts, b.Addr)
		paths[b.Addr] = j.Relay.Path(relay.ForWake, b.Nodes...)
	}
	t.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		to, err := netip.ParseAddrPort(address)
		if err != nil || paths[to.Addr()] == nil {
			return nil, errors.New("no node was selected to send to this broadcast address")
		}
		j.via = attempt{path: paths[to.Addr()]}
		return j.via.path.Dial(ctx, network, address)
	}
	return t, nil
}
