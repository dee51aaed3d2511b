package discover

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestADiscoveryRunsAtTheSiteThatReachesTheNetwork(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	server := bmcsim.New(bmcsim.Config{Host: &bmcsim.IdleHost{}, User: "root", Password: password, Serial: "SN-1"})
	go func() { _ = server.ServeRedfish(t.Context(), listener) }()
	noRoute := func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ENETUNREACH }
	toRack := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, listener.Addr().String())
	}

	var branch atomic.Pointer[relay.Router]
	cluster := consensustest.NewCluster(t, 2, func(_ int, c *consensus.Config) {
		c.Calls = http.HandlerFunc(func(w http.ResponseWriter, call *http.Request) { branch.Load().ServeHTTP(w, call) })
	})
	asked := cluster.Nodes[0]
	branch.Store(relay.New(relay.Config{Cluster: cluster.Nodes[1], Dial: toRack}))
	router := relay.New(relay.Config{Cluster: asked, Dial: noRoute})
	consensustest.Propose[any](t, asked, fleet.RaiseLevel{Level: fleet.Level})
	consensustest.Propose[any](t, asked, fleet.PutNode{Node: fleet.Node{ID: "n2", Name: "n2", RegionID: "r2", Level: fleet.Level}})
	cluster.Until("n2 answers", func() bool { return asked.Status().Members[1].Reachable })
	s := &Service{Region: "dc1", NewID: func() string { return "m1" },
		Power: power.New(power.Config{Cluster: asked, Secret: trust.NewSecret(), Log: slog.New(slog.DiscardHandler), Relay: router})}
	t.Cleanup(func() { _ = s.Run(t.Context()) })

	d, err := s.Start(netip.MustParsePrefix("10.9.0.5/32"), "", []uint16{443}, nil)
	must(err)
	await := func(state string) {
		cluster.Until("the discovery is "+state, func() bool {
			d, err = s.Get(d.ID)
			return err == nil && d.State == state
		})
	}
	await(shared.DiscoveryScanned)
	if d.Node != "n2" || len(d.Hosts) != 1 {
		t.Fatalf("got %+v, want one host at node n2", d)
	}
	_, err = s.LogIn(t.Context(), d.ID, types.BMCLogin{User: "root", Password: password, Hosts: []string{d.Hosts[0].Address}})
	must(err)
	await(shared.DiscoveryRead)
	_, err = s.Confirm(t.Context(), d.ID, 1)
	must(err)
	var m *fleet.Machine
	asked.View(func(st *fleet.State) { m = st.Machine("m1") })
	if m.RegionID != "r2" || m.Power.Route == nil || m.Power.Route.NodeID != "n2" {
		t.Errorf("got region %s and route %+v, want r2 and n2", m.RegionID, m.Power.Route)
	}
}
