package discover

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

const newPassword = "secret-of-the-rack"

func factoryServer(n int, vendor string, mustChange bool) bmcsim.Config {
	c := server(n)
	c.Vendor = vendor
	c.BMCMAC = fmt.Sprintf("02:00:00:00:0b:%02x", n)
	c.Password = fmt.Sprint("secret-", n)
	c.MustChangePassword = mustChange
	c.IPMIOff = true
	return c
}

func newFactoryRig(t *testing.T, configs ...bmcsim.Config) (r *rig, list []types.BMCPassword) {
	r = newRig(t, configs...)
	r.passwordDelay = time.Millisecond
	for i, c := range configs {
		list = append(list, types.BMCPassword{Serial: c.Serial, BMCMAC: c.BMCMAC, UUID: c.UUID, User: "root", Password: c.Password})
		if c.Vendor == "" {
			list[i].Address = r.addr(i).String()
		}
	}
	return r, list
}

// beginSetup agrees to all hosts that match the list.
func (r *rig) beginSetup(list []types.BMCPassword, login types.BMCLogin) (id string) {
	r.t.Helper()
	d, err := r.Start(r.network, "", []uint16{port}, nil)
	r.check(err)
	r.await(d.ID, shared.DiscoveryScanned)
	d, err = r.MatchPasswords(d.ID, list)
	r.check(err)
	for _, h := range d.Hosts {
		if h.Line > 0 {
			login.Hosts = append(login.Hosts, h.Address)
		}
	}
	_, err = r.LogIn(r.t.Context(), d.ID, login)
	r.check(err)
	return d.ID
}

// setUp also checks that no password is shown, audited or stored in clear text.
func (r *rig) setUp(list []types.BMCPassword, login types.BMCLogin) types.BMCDiscovery {
	r.t.Helper()
	d := r.await(r.beginSetup(list, login), shared.DiscoveryRead)
	var text strings.Builder
	r.check(json.NewEncoder(&text).Encode(d))
	r.Power.Cluster.View(func(s *fleet.State) { _ = s.Snapshot().Write(&text) })
	if strings.Contains(text.String(), "secret-") {
		r.t.Errorf("a password has leaked: %s", &text)
	}
	return d
}

func (r *rig) wantBMC(i int, password string, failedLogins int) {
	r.t.Helper()
	if b := r.bmcs[i]; b.Password() != password || b.State().FailedLogins != failedLogins {
		r.t.Errorf("BMC %d has %q and %+v, want %q and %d failed logins", i, b.Password(), b.State(), password, failedLogins)
	}
}

func TestFortyBMCsAreAdoptedFromADeliveryList(t *testing.T) {
	var configs []bmcsim.Config
	var want []string
	for n := range 40 {
		c := factoryServer(n+1, bmcsim.Vendors()[n%4], n < 10)
		c.PasswordDelay = 200 * time.Millisecond
		configs = append(configs, c)
		want = append(want, fmt.Sprintf("new ser%d password changed; IPMI enabled", n+1))
	}
	r, list := newFactoryRig(t, configs...)
	r.passwordDelay = 200 * time.Millisecond
	r.store(r.setUp(list, types.BMCLogin{NewPassword: newPassword, EnableIPMI: true}), want...)
	for i, b := range r.bmcs {
		r.wantBMC(i, newPassword, 0) // another BMC's password would have failed
		m := r.machine(fmt.Sprint("ser", i+1))
		if r.unseal(m.Power.Password) != newPassword || !b.State().IPMIEnabled || b.State().Sessions != 0 {
			t.Errorf("%s has the password %q, and its BMC %+v", m.Name, r.unseal(m.Power.Password), b.State())
		}
		if len(m.Power.Identity.MACs) != 1 {
			t.Errorf("%s has the MACs %v, want no USB link among them", m.Name, m.Power.Identity.MACs)
		}
	}
}

func TestAFactoryPasswordIsNoDefault(t *testing.T) {
	r, list := newFactoryRig(t, factoryServer(1, bmcsim.HPE, false), factoryServer(2, bmcsim.Dell, true))
	r.store(r.setUp(list, types.BMCLogin{}), "new ser1", "left_out the BMC requires a change of its initial password")
	r.Power.Cluster.View(func(s *fleet.State) {
		if n := s.BMCNetworkOf(r.addr(0)); n == nil || n.Password != "" {
			t.Errorf("the network is %+v, want one without a password", n)
		}
	})
	if got := r.unseal(r.machine("ser1").Power.Password); got != "secret-1" {
		t.Errorf("the machine has the password %q", got)
	}
	if d := r.setUp(list, types.BMCLogin{}); !d.Hosts[0].HasListedPassword {
		t.Errorf("a second run does not notice the factory password: %+v", d.Hosts[0])
	}
}

func TestASecondRunFinishesAPasswordChange(t *testing.T) {
	r, list := newFactoryRig(t, factoryServer(1, bmcsim.Lenovo, true), factoryServer(2, "", true), factoryServer(3, bmcsim.Dell, false))
	login := types.BMCLogin{NewPassword: newPassword, EnableIPMI: true}
	r.passwordDelay = time.Hour
	r.beginSetup(list, login)
	for _, b := range r.bmcs {
		r.cluster.Until("the password is changed", func() bool { return b.Password() == newPassword })
	}
	ended, end := context.WithCancel(t.Context())
	end()
	r.check(r.Run(ended))
	r.Service = &Service{Power: r.Power, NewID: r.NewID, passwordDelay: time.Millisecond}

	r.check(r.bmcs[2].SetFaults("new-certificate"))
	r.store(r.setUp(list, login), "new ser1 password changed; IPMI enabled", "new ser2 password changed; IPMI enabled", "left_out the BMC rejected the username")
	for i := range r.bmcs {
		r.wantBMC(i, newPassword, 1)
	}
}

func TestTheNewPasswordIsNoGuess(t *testing.T) {
	first, second := factoryServer(1, bmcsim.Supermicro, false), factoryServer(2, bmcsim.Supermicro, false)
	first.SharedKey, second.SharedKey = true, true
	r, list := newFactoryRig(t, first, second)
	list[1].Password = list[0].Password
	r.setUp(list, types.BMCLogin{NewPassword: newPassword})
	r.wantBMC(1, "secret-2", 1)
	r.setUp(list[1:], types.BMCLogin{NewPassword: newPassword})
	r.wantBMC(1, "secret-2", 2)
	r.setUp(list[:1], types.BMCLogin{NewPassword: "secret-of-another"})
	r.wantBMC(0, newPassword, 1)
}

func TestARefusedPasswordLeavesTheOldOne(t *testing.T) {
	r, list := newFactoryRig(t, factoryServer(1, bmcsim.Dell, true), factoryServer(2, bmcsim.HPE, false))
	r.check(r.bmcs[1].SetFaults("token-refused", "broken-etag"))
	const refused = `left_out the BMC refused to change the password: "The password *** must have 13 to 19`
	r.store(r.setUp(list, types.BMCLogin{NewPassword: "secret-1x"}), refused, refused)
	r.store(r.setUp(list, types.BMCLogin{NewPassword: newPassword}), "new ser1", "new ser2")
	r.wantBMC(0, newPassword, 0)
	r.wantBMC(1, newPassword, 0)
}

func TestNeitherADryRunNorABMCInUseIsChanged(t *testing.T) {
	r, list := newFactoryRig(t, factoryServer(1, bmcsim.Dell, false), factoryServer(2, bmcsim.Lenovo, true))
	r.setUp(list, types.BMCLogin{NewPassword: newPassword, EnableIPMI: true, DryRun: true})
	r.do(fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m1", Name: "web", Serial: "SER1", BMC: new("bmc.invalid")}}})
	r.store(r.setUp(list[:1], types.BMCLogin{NewPassword: newPassword, EnableIPMI: true}), "unchanged web")
	for i, b := range r.bmcs {
		r.wantBMC(i, list[i].Password, 0)
		if b.State().IPMIEnabled {
			t.Errorf("IPMI was enabled on BMC %d", i)
		}
	}
}

func TestTheConsoleOpensOnceIPMIIsEnabled(t *testing.T) {
	r, list := newFactoryRig(t, factoryServer(1, bmcsim.Lenovo, true))
	r.store(r.setUp(list, types.BMCLogin{NewPassword: newPassword}), "new ser1")
	id := r.machine("ser1").ID
	if _, err := r.Power.Console(t.Context(), id); bmc.KindOf(err) != bmc.KindRefused {
		t.Fatalf("with IPMI off, the console fails with %v", err)
	}
	for _, want := range []bool{true, false} {
		if changed, err := r.Power.EnableIPMI(t.Context(), id); err != nil || changed != want {
			t.Fatalf("got %v and %v, want %v", changed, err, want)
		}
	}
	console, err := r.Power.Console(t.Context(), id)
	r.check(err)
	_ = console.Close()
}

func TestHostsAreMatchedToRows(t *testing.T) {
	t.Parallel()
	const mac, hostMAC = "02:00:00:00:0b:02", "02:00:00:00:0c:02"
	serial := func(s string) bmc.Greeting { return bmc.Greeting{Claims: bmc.Claims{Serial: s}} }
	for name, c := range map[string]struct {
		hosts []bmc.Greeting // at 10.0.9.1 and 10.0.9.2
		lines string
	}{
		"serial and address":     {[]bmc.Greeting{serial("s1"), {}}, "[1 3]"},
		"lease":                  {[]bmc.Greeting{{LeasedTo: mac}}, "[2]"},
		"the lease of a host OS": {[]bmc.Greeting{{LeasedTo: hostMAC}}, "[0]"},
		"the serial contradicts": {[]bmc.Greeting{{Claims: bmc.Claims{Serial: "S9", MAC: "02:00:00:00:0b:01"}}}, "[0]"},
		"no IDs":                 {[]bmc.Greeting{{}}, "[0]"},
		"two claim one row":      {[]bmc.Greeting{serial("S1"), serial("S1")}, "[0 0]"},
		"one claims two rows":    {[]bmc.Greeting{{Claims: bmc.Claims{Serial: "S1"}, LeasedTo: mac}}, "[0]"},
		"the address has moved":  {[]bmc.Greeting{serial("S3"), serial("S9")}, "[3 0]"},
	} {
		entries, err := entriesOf([]types.BMCPassword{{Serial: "S1", BMCMAC: "02:00:00:00:0b:01", User: "root", Password: "a"},
			{BMCMAC: strings.ToUpper(mac), OtherMACs: []string{hostMAC}, User: "root", Password: "b"}, {Serial: "S3", Address: "10.0.9.2", User: "root", Password: "c"}})
		if err != nil {
			t.Fatal(err)
		}
		var hosts []host
		for i, greeting := range c.hosts {
			hosts = append(hosts, newHost(bmc.Place{At: netip.MustParseAddrPort(fmt.Sprintf("10.0.9.%d:443", i+1))}, greeting))
		}
		matchHosts(hosts, entries)
		var lines []int
		for _, h := range hosts {
			lines = append(lines, h.Line)
		}
		if fmt.Sprint(lines) != c.lines {
			t.Errorf("%s: got lines %v, want %s", name, lines, c.lines)
		}
	}
}
