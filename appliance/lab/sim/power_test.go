package sim

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// unpluggedMachine has an address on a NIC that does not exist, so that removing the address changes nothing on the host.
func unpluggedMachine(t *testing.T) *machine {
	nic := &ethernet{link: &netlink.Dummy{LinkAttrs: netlink.LinkAttrs{Index: 1<<31 - 1}}}
	m := &machine{r: &run{Options: Options{Say: t.Logf}}, card: &card{ether: nic}}
	m.card.addr.Store(netip.MustParseAddr("10.77.0.7"))
	return m
}

func TestPowerOffSilencesTheAddress(t *testing.T) {
	m := unpluggedMachine(t)
	power := &supply{fleet: t.Context(), card: m.card, run: func(ctx context.Context, _ bool) { <-ctx.Done() }}
	if err := power.PowerOn(false); err != nil {
		t.Fatal(err)
	}
	if err := power.PowerOff(); err != nil || m.card.address().IsValid() {
		t.Errorf("got the address %s and the error %v, want neither", m.card.address(), err)
	}
}

func TestHungOSSilencesTheAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := unpluggedMachine(t)
		go m.runOS(t.Context(), wire.Plan{}, OSBehavior{Hang: time.Minute}, nil, pxeclient.Lease{})
		for _, wantAddress := range []bool{true, false} {
			time.Sleep(40 * time.Second)
			if got := m.card.address().IsValid(); got != wantAddress {
				t.Errorf("the machine has an address: got %t, want %t", got, wantAddress)
			}
		}
	})
}
