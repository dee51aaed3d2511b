package bmc

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"testing"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

const otherUUID = "4c4c4544-0042-3510-8052-000000000002"

func TestAConsoleIsNotOpenedWhereTheIPMIPortIsAnotherBMCs(t *testing.T) {
	t.Parallel()
	for serial, opens := range map[string]bool{"SN-8": false, "": false, "SN-7": true} {
		// The BMC is reached by a forwarded port. The IPMI port that it names is the rig's at that address.
		r := newRig(t, Redfish, "")
		forwarded := bmcsim.New(bmcsim.Config{Host: new(host), User: "admin", Password: testPassword, UUID: otherUUID, Serial: serial})
		home := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.4"), uint16(r.target.Port))
		unplug, err := forwarded.Plug(t.Context(), home.Addr(), home.Port(), home.Port())
		must(t, err)
		t.Cleanup(unplug)
		if _, answers := GreetIPMI(t.Context(), nil, home); !answers {
			t.Fatal("the BMC does not answer")
		}
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		var server sync.WaitGroup
		server.Go(func() { _ = forwarded.ServeRedfish(t.Context(), listener) })
		t.Cleanup(server.Wait)

		r.target.Port = listener.Addr().(*net.TCPAddr).Port
		console, err := openConsole(t.Context(), r.target, r.patience, anyMachine)
		if opens {
			must(t, err)
			must(t, console.Close())
		} else {
			_ = expectError(t, err, KindRefused, "reports a different machine")
		}
	}
}

func TestALoginAtABMCThatHasTakenTheAddressIsEnded(t *testing.T) {
	t.Parallel()
	var machine host
	target := newRig(t, Redfish, "").target // for a port that is free at the address below
	target.Addr = netip.MustParseAddr("127.0.0.4")
	plug := func(uuid string) (*bmcsim.BMC, func()) {
		b := bmcsim.New(bmcsim.Config{Host: &machine, User: "admin", Password: testPassword, UUID: uuid, SharedKey: true})
		unplug, err := b.Plug(context.Background(), target.Addr, uint16(target.Port), uint16(target.Port))
		must(t, err)
		return b, unplug
	}
	_, unplug := plug(testUUID)
	d, err := Open(t.Context(), target)
	must(t, err)
	expectPower(t, d, false)
	unplug()

	other, unplug := plug(otherUUID)
	defer unplug()
	_ = expectError(t, d.Power(t.Context(), On), KindIdentity, "a different BMC")
	must(t, d.Close())
	machine.expect(t, "")
	if state := other.State(); state.Logins != 1 || state.Sessions != 0 {
		t.Errorf("the other BMC is left with %+v", state)
	}
}

func TestSameAddress(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		one, other string
		same       bool
	}{
		{"10.0.0.5", "ipmi://10.0.0.5:623", true},
		{"https://BMC-7/", "redfish://bmc-7:443", true},
		{"ipmi://10.0.0.5", "redfish://10.0.0.5", true},
		{"webhook+https://10.0.0.5/a", "webhook+https://10.0.0.5/a", true},
		{"ipmi://10.0.0.5:6230", "ipmi://10.0.0.5", false},
		{"redfish://10.0.0.5/redfish/v1/Systems/0", "redfish://10.0.0.5/redfish/v1/Systems/1", false},
		{"webhook+https://10.0.0.5/a", "webhook+https://10.0.0.5/b", false},
		{"webhook+https://10.0.0.5", "10.0.0.5", false},
	} {
		if SameAddress(c.one, c.other) != c.same {
			t.Errorf("%+v is wrong", c)
		}
	}
}
