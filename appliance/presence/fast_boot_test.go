package presence

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func (r *rack) Leads() bool { return true }

// fastBooted has one machine with a BMC, at 10.1.0.1, whose agent has just started the new kernel.
func fastBooted(t *testing.T, network string) *rack {
	r := &rack{state: consensustest.Fleet(t, 1, 0)}
	do := func(b fleet.Body) any {
		result, err := r.Propose(t.Context(), b)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	m, img := r.state.Machines()[0], consensustest.Image()
	inv := *m.Inventory
	inv.Version, inv.Firmware = wire.InventoryVersion, wire.Firmware{}
	img.Image.Facts = &wire.ImageFacts{Table: "gpt", Version: wire.FactsVersion, Entry: &wire.BootEntry{}}
	do(fleet.RaiseLevel{Level: fleet.Level})
	do(img)
	do(fleet.PutNode{Node: fleet.Node{ID: "n1", Level: fleet.Level, Networks: []string{"10.1.0.0/16"}}})
	do(fleet.ReportMachine{BootID: m.BootID, SessionHash: m.SessionHash, MAC: m.AgentMAC, IP: m.AgentIP, Inventory: inv})
	m = do(fleet.PutBMC{MachineID: m.ID, Address: new("192.0.2.1")}).(*fleet.Machine)
	do(fleet.NotePower{MachineID: m.ID, Seq: m.Power.Seq, Step: fleet.PowerDone, Reading: fleet.PowerReading{State: fleet.PowerOn}})
	consensustest.Install(0, 0, func(b fleet.Body) any {
		switch b := b.(type) {
		case fleet.CreateTask:
			b.Spec.FastBoot, b.Spec.NetworkConfig = true, network
			return do(b)
		case fleet.FinishInstall:
			b.FastBoot = &wire.FastBootResult{}
			return do(b)
		case fleet.ReportUp, fleet.ReportMachine:
			return nil
		}
		return do(b)
	})
	r.logged = 0
	return r
}

func TestWhatTheNetworkSaysAfterAFastBoot(t *testing.T) {
	const minute = time.Minute
	local := Network{Prefix: netip.MustParsePrefix("10.1.0.0/16")}
	type sight struct {
		startsAt, cutOffUntil, agentUntil, systemAt, firmwareAt time.Duration // 0: never
		answers, noProbes, elsewhere                            bool
	}
	for name, c := range map[string]struct {
		sight
		state fleet.FastBootState
		at    time.Duration // when that is recorded
	}{
		"nothing":                          {sight{}, fleet.FastBootRestarted, 5 * minute},
		"nothing, and no probes":           {sight{noProbes: true}, fleet.FastBootSilent, 5 * minute},
		"the system uses DHCP":             {sight{systemAt: minute}, fleet.FastBootRunning, minute},
		"something answers":                {sight{answers: true}, fleet.FastBootSilent, 5 * minute},
		"the firmware, and then nothing":   {sight{firmwareAt: minute}, fleet.FastBootSilent, 16 * minute},
		"the agent stays, and uses DHCP":   {sight{agentUntil: 3 * minute, systemAt: 2*minute + time.Second}, fleet.FastBootRestarted, 8 * minute},
		"the node had no majority":         {sight{cutOffUntil: 7 * minute}, fleet.FastBootRestarted, 12 * minute},
		"the node was down":                {sight{startsAt: 7 * minute}, fleet.FastBootRestarted, 12 * minute},
		"the node was down, and can't ask": {sight{startsAt: 7 * minute, noProbes: true}, fleet.FastBootSilent, 12 * minute},
		"the node was down for hours":      {sight{startsAt: 120 * minute}, fleet.FastBootSilent, 125 * minute},
		"another node's network":           {sight{elsewhere: true}, fleet.FastBootStarted, 60 * minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, began := fastBooted(t, ""), time.Now()
			happened := func(at time.Duration, since time.Time) bool {
				return at > 0 && time.Since(began) >= at && !began.Add(at).Before(since)
			}
			networks := []Network{local}
			if c.elsewhere {
				networks = nil
			}
			w := FastBootWatcher{
				Cluster:  r,
				Quorum:   func() bool { return time.Since(began) > c.cutOffUntil },
				Networks: func() []Network { return networks },
				Contact:  func(string) time.Time { return began.Add(min(time.Since(began), c.agentUntil)) },
				Asked: func(_ string, since time.Time) (firmware, system bool) {
					return happened(c.firmwareAt, since), happened(c.systemAt, since)
				},
				Reach: func(context.Context, netip.Addr) (asked, answered bool) { return !c.noProbes, c.answers },
			}
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			time.Sleep(c.startsAt)
			go func() { _ = w.Run(ctx) }()
			stateAt := func(at time.Duration) (state fleet.FastBootState) {
				time.Sleep(time.Until(began.Add(at)))
				synctest.Wait()
				r.View(func(st *fleet.State) { state = st.Machines()[0].FastBoot().State })
				return state
			}
			before, after := stateAt(c.at-knockEvery), stateAt(c.at+knockEvery)
			if before != fleet.FastBootStarted || after != c.state || r.logged > 2 {
				t.Errorf("%s: %s before %s and %s after it, in %d entries; want %s", name, before, c.at, after, r.logged, c.state)
			}
		})
	}
}

func TestOnlySilenceAtAnAddressOfThePlanIsAHang(t *testing.T) {
	const static = "version: 2\nethernets: {eth0: {addresses: [10.1.7.7/16]}}\n"
	const vlan = "vlans: {storage: {id: 9, link: eth0, addresses: [172.16.9.7/24]}}\n"
	served := netip.MustParsePrefix("10.1.0.0/16")
	for name, c := range map[string]struct {
		network, answersAt string
		want               fleet.FastBootState
	}{
		"it answers":                       {static, "10.1.7.7", fleet.FastBootRunning},
		"it does not":                      {static, "", fleet.FastBootRestarted},
		"one of two addresses is in reach": {static + vlan, "", fleet.FastBootRestarted},
		"none is in reach":                 {"version: 2\nethernets: {eth0: {}}\n" + vlan, "", fleet.FastBootSilent},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := fastBooted(t, c.network)
			w := FastBootWatcher{
				Cluster:  r,
				Quorum:   func() bool { return true },
				Networks: func() []Network { return []Network{{Prefix: served}} },
				Contact:  func(string) time.Time { return time.Time{} },
				Asked:    func(string, time.Time) (firmware, system bool) { return false, false },
				Reach: func(_ context.Context, a netip.Addr) (asked, answered bool) {
					return served.Contains(a), a.String() == c.answersAt
				},
			}
			time.Sleep(6 * time.Minute)
			w.round(t.Context())
			got := r.state.Machines()[0].FastBoot()
			if got.State != c.want || got.Hangs != (c.want == fleet.FastBootRestarted) {
				t.Errorf("%s: %+v, want %s", name, got, c.want)
			}
		})
	}
}
