package discover

import (
	"fmt"
	"log/slog"
	"math/bits"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	port     = 18624
	password = "hunter2"
)

// rig is a node, and a network on the loopback interface with a BMC at each of its first addresses.
type rig struct {
	*Service
	t       *testing.T
	cluster *consensustest.Cluster
	network netip.Prefix
	bmcs    []*bmcsim.BMC
}

func newRig(t *testing.T, configs ...bmcsim.Config) *rig {
	t.Parallel()
	r := &rig{t: t, cluster: consensustest.NewCluster(t, 1, nil)}
	node := r.cluster.Nodes[r.cluster.Leader()]
	var ids atomic.Int64
	r.Service = &Service{Power: power.New(power.Config{Cluster: node, Secret: trust.NewSecret(), Log: slog.New(slog.DiscardHandler)}),
		NewID: func() string { return fmt.Sprint("new-", ids.Add(1)) }}
	t.Cleanup(func() { _ = r.Run(t.Context()) })
	r.do(fleet.RaiseLevel{Level: fleet.Level})
	r.network = netip.PrefixFrom(netip.AddrFrom4([4]byte{127, byte(1 + rand.N(250)), byte(rand.N(256)), byte(4 * rand.N(64))}), 32-bits.Len(uint(len(configs)+1))).Masked()
	for i, config := range configs {
		config.Host, config.User = &bmcsim.IdleHost{}, "root"
		if config.Password == "" {
			config.Password = password
		}
		r.bmcs = append(r.bmcs, bmcsim.New(config))
		_, err := r.bmcs[i].Plug(t.Context(), r.addr(i), port, port)
		r.check(err)
	}
	return r
}

func (r *rig) addr(i int) netip.Addr {
	if i == 0 {
		return r.network.Addr().Next()
	}
	return r.addr(i - 1).Next()
}

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) do(b fleet.Body) {
	r.t.Helper()
	_, err := r.Power.Cluster.Propose(r.t.Context(), b)
	r.check(err)
}

func (r *rig) machine(name string) (m *fleet.Machine) {
	r.Power.Cluster.View(func(s *fleet.State) { m = s.MachinesByName(name)[0] })
	return m
}

func (r *rig) await(id, state string) (d types.BMCDiscovery) {
	r.cluster.Until("the discovery is "+state, func() bool {
		d, _ = r.Get(id)
		return d.State == state
	})
	return d
}

func (r *rig) scan() types.BMCDiscovery {
	d, err := r.Start(r.network, "", []uint16{port}, []uint16{port})
	r.check(err)
	return r.await(d.ID, shared.DiscoveryScanned)
}

// logIn agrees to the hosts that are no machine's BMC yet.
func (r *rig) logIn(d types.BMCDiscovery, password string) types.BMCDiscovery {
	login := types.BMCLogin{User: "root", Password: password}
	for _, h := range d.Hosts {
		if h.Machine == "" {
			login.Hosts = append(login.Hosts, h.Address)
		}
	}
	_, err := r.LogIn(r.t.Context(), d.ID, login)
	r.check(err)
	return r.await(d.ID, shared.DiscoveryRead)
}

// store checks that each row begins as wanted, and confirms the table.
func (r *rig) store(d types.BMCDiscovery, want ...string) {
	r.t.Helper()
	var rows []string
	for _, b := range d.BMCs {
		rows = append(rows, strings.Join(strings.Fields(b.Action+" "+b.Machine+" "+b.Note), " "))
	}
	if !slices.EqualFunc(rows, want, strings.HasPrefix) {
		r.t.Fatalf("the table is %q, want %q", rows, want)
	}
	_, err := r.Confirm(r.t.Context(), d.ID, d.Changes)
	r.check(err)
}

func (r *rig) wantLogins(first, second int) {
	r.t.Helper()
	a, b := r.bmcs[0].State(), r.bmcs[1].State()
	if a.Logins != first || b.Logins != second {
		r.t.Errorf("the BMCs are at %+v and %+v, want %d and %d logins", a, b, first, second)
	}
}

func server(n int) bmcsim.Config {
	return bmcsim.Config{Serial: fmt.Sprint("SER", n), UUID: fmt.Sprintf("0b5c1a52-7e0f-4c55-9d3b-%012d", n), MACs: []string{fmt.Sprintf("52:54:00:00:09:%02x", n)}}
}

func TestEachPasswordIsTriedOnceAndStoredWhereItBelongs(t *testing.T) {
	other := server(2)
	other.Password = "another"
	r := newRig(t, server(1), other)
	d := r.scan()
	r.wantLogins(0, 0)
	d = r.logIn(d, password)
	if _, err := r.LogIn(t.Context(), d.ID, types.BMCLogin{Hosts: []string{d.Hosts[1].Address}, User: "root", Password: "a guess"}); err == nil {
		t.Error("a discovery logs in a second time")
	}
	if _, err := r.Confirm(t.Context(), d.ID, 2); err == nil {
		t.Error("a wrong number confirms the table")
	}
	r.store(d, "new ser1", "left_out the BMC rejected the username or password")
	r.wantLogins(1, 1)

	r.store(r.logIn(r.scan(), "another"), "new ser2")
	r.wantLogins(1, 2)
	var network *fleet.BMCNetwork
	r.Power.Cluster.View(func(s *fleet.State) { network = s.BMCNetworkOf(r.addr(0)) })
	first, second := r.machine("ser1").Power, r.machine("ser2").Power
	if r.unseal(network.Password) != password || first.Password != "" || r.unseal(second.Password) != "another" {
		t.Error("the first password is not the network's, or the second not its machine's")
	}
	if first.Pin != d.Hosts[0].Pin || first.Identity.UUID != server(1).UUID {
		t.Errorf("the pin or the identity was not kept: %+v", first)
	}
}

func TestAMistypedPasswordNeedsNoNewScan(t *testing.T) {
	r := newRig(t, server(1), server(2))
	d := r.logIn(r.scan(), "mistyped")
	r.store(r.logIn(d, password), "new ser1", "new ser2")
	r.wantLogins(2, 2)
}

func TestThePasswordGoesOnlyToWhatWasListed(t *testing.T) {
	r := newRig(t, server(1), server(2))
	d := r.scan()
	elsewhere := strings.Replace(d.Hosts[1].Address, "redfish", "ipmi", 1)
	if _, err := r.LogIn(t.Context(), d.ID, types.BMCLogin{Hosts: []string{d.Hosts[0].Address, elsewhere}, User: "root", Password: password}); err == nil {
		t.Error("a host that was not listed is accepted")
	}
	r.check(r.bmcs[1].SetFaults("new-certificate"))
	r.store(r.logIn(d, password), "new ser1", "left_out the BMC certificate changed")
	r.wantLogins(1, 0)
}

func TestAnEndedDiscoveryIsGone(t *testing.T) {
	r := newRig(t, server(1), server(2))
	r.check(r.bmcs[0].SetFaults("silent"))
	d, err := r.Start(r.network, "", []uint16{port}, []uint16{port})
	r.check(err)
	r.check(r.End(d.ID))
	r.working.Wait()
	if _, err := r.Get(d.ID); err == nil {
		t.Error("it is still there")
	}
}

func TestRowsAreMatchedToMachines(t *testing.T) {
	sameChassis, sameLink, noIDs := server(2), server(2), bmcsim.Config{Serial: "To be filled by O.E.M."}
	sameChassis.Serial = "SER1"
	sameLink.MACs = append(sameLink.MACs, server(1).MACs...)
	declare := func(e fleet.MachineEdit) []fleet.MachineEdit {
		e.NewID, e.Name = "m1", "web"
		return []fleet.MachineEdit{e}
	}
	for name, c := range map[string]struct {
		second bmcsim.Config
		fault  string // of the second
		known  []fleet.MachineEdit
		want   []string
	}{
		"by MAC":              {second: server(2), known: declare(fleet.MachineEdit{MACs: server(2).MACs}), want: []string{"new ser1", "set web"}},
		"by serial over IPMI": {second: server(2), fault: "no-redfish", known: declare(fleet.MachineEdit{Serial: "ser2"}), want: []string{"new ser1", "set web"}},
		"a host name stays": {second: server(2), known: declare(fleet.MachineEdit{Serial: "SER2", BMC: new("bmc.invalid")}),
			want: []string{"new ser1", "unchanged web keeping the machine's current BMC address bmc.invalid"}},
		"Wake-on-LAN is replaced": {second: server(2), known: declare(fleet.MachineEdit{MACs: server(2).MACs, BMC: new("wol")}), want: []string{"new ser1", "set web replaces wol"}},
		"two for a known machine": {second: server(1), known: declare(fleet.MachineEdit{Serial: "SER1"}), want: []string{"left_out web the BMC at", "left_out web the BMC at"}},
		"two for a new machine":   {second: server(1), fault: "no-redfish", want: []string{"left_out the BMC at", "left_out the BMC at"}},
		"one chassis":             {second: sameChassis, want: []string{"new ser1", "new m-525400000902 machine ser1 has the same serial"}},
		"a MAC in common":         {second: sameLink, want: []string{"new ser1", "new ser2"}},
		"no ids":                  {second: noIDs, want: []string{"new ser1", "left_out the BMC reports no unique serial number or MAC"}},
		"several systems":         {second: server(2), fault: "several-systems", want: []string{"new ser1", "new neighbour", "new ser2"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, server(1), c.second)
			r.check(r.bmcs[1].SetFaults(strings.Fields(c.fault)...))
			r.do(fleet.PutMachines{Edits: c.known})
			d := r.logIn(r.scan(), password)
			r.store(d, c.want...)
			r.wantLogins(1, 1)
			for _, b := range d.BMCs {
				if b.Action != shared.BMCIsNew && b.Action != shared.BMCIsSet {
					continue
				}
				m := r.machine(b.Machine)
				var verdict fleet.Verdict
				r.Power.Cluster.View(func(s *fleet.State) { verdict = s.WeighBMC(m, *m.Power.Identity) })
				if m.BMC != b.Address || !verdict.Allows() {
					t.Errorf("%s has %s, which the table showed as %s: %s", m.Name, m.BMC, b.Address, verdict.Why)
				}
			}
			if c.fault == "several-systems" && !strings.HasSuffix(r.machine("ser2").BMC, "/redfish/v1/Systems/1") {
				t.Errorf("the address %s has no path", r.machine("ser2").BMC)
			}
		})
	}
}
