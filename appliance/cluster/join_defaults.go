package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"sync"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// The default name and cluster address suit a first node only. A node that joins with them gets others.

// ListenAddress returns the node's cluster_listen. For a new node that may choose and joins another
// host, that is the address from which it reaches that host.
func ListenAddress(ctx context.Context, cfg config.Config, inv Invitation) (string, error) {
	if !inv.AnyAddress {
		return cfg.ClusterListen, nil
	}
	if _, err := trust.Load(cfg.DataDir); !errors.Is(err, fs.ErrNotExist) {
		return cfg.ClusterListen, nil // it does not join; Open says what is wrong with it, if anything
	}
	to, err := resolve(ctx, inv.Address)
	if err != nil || isLoopback(to) {
		return cfg.ClusterListen, nil // the join explains a bad address
	}
	_, port, err := net.SplitHostPort(cfg.ClusterListen)
	if err != nil {
		return "", fmt.Errorf("cluster_listen: %w", err)
	}
	route, err := (&net.Dialer{}).DialContext(ctx, "udp", inv.Address) // this sends nothing
	if err != nil {
		return "", fmt.Errorf("this host has no route to the node at %s: %w", inv.Address, err)
	}
	own := route.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
	return net.JoinHostPort(own.String(), port), route.Close()
}

// nameGiver finds free names. A node records its name only after it has joined, so the names that
// were given out are remembered: two nodes may join at the same moment.
type nameGiver struct {
	mu    sync.Mutex
	given map[string]string // node ids by name
}

// free returns the wanted name if no other node has it, or else the first free one of n2, n3 and so on.
func (g *nameGiver) free(wanted, nodeID string, members []*fleet.Node) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.given == nil {
		g.given = map[string]string{}
	}
	taken := map[string]bool{}
	for _, m := range members {
		taken[m.Name] = taken[m.Name] || m.ID != nodeID
		if g.given[m.Name] == m.ID {
			delete(g.given, m.Name) // so that it is free again once that node is removed
		}
	}
	for name, id := range g.given {
		taken[name] = taken[name] || id != nodeID
	}
	name := wanted
	for i := 2; taken[name]; i++ {
		name = fmt.Sprint("n", i)
	}
	g.given[name] = nodeID
	return name
}
