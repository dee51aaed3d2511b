package netboot

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"testing"
	"time"
)

func TestTheRollCallPingsOverIPv6(t *testing.T) {
	w := newEthernet(t)
	w.run("ip", "address", "add", "2001:db8:1::1/64", "dev", "br0", "nodad")
	w.run("ip", "route", "add", "2001:db8:9::/64", "via", "2001:db8:1::2")
	for _, address := range []string{"2001:db8:1::2/64", "2001:db8:9::2/64"} {
		w.there(exec.Command("ip", "address", "add", address, "dev", "v1", "nodad").Run)
	}
	server := newSetup6(t, func(in *Interface) { *in = Interface{Name: in.Name, Mode: ModeOff, IPv6: networks6} }).setup
	w.start(server)
	reach := func(address string, wait time.Duration) (asked, answered bool) {
		ctx, cancel := context.WithTimeout(t.Context(), wait)
		defer cancel()
		return server.RollCall().Reach(ctx, netip.MustParseAddr(address))
	}
	for _, address := range []string{"2001:db8:1::2", "2001:db8:9::2"} { // attached, and behind a router
		eventually(t, func() error {
			if asked, answered := reach(address, time.Second); !answered {
				return fmt.Errorf("%s has not answered (asked: %t)", address, asked)
			}
			return nil
		})
	}
	if asked, answered := reach("2001:db8:1::3", time.Second); !asked || answered {
		t.Errorf("an unused address was asked: %t, and answered: %t; want silence", asked, answered)
	}
	if asked, _ := reach("2001:db8:7::2", time.Second); asked {
		t.Error("a network that is not configured was probed")
	}
}
