package sim

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// lease gives the agent or the OS its address. Over IPv6, both use the address on the agent's command line.
func (m *machine) lease(ctx context.Context, client pxeclient.Shape) (pxeclient.Lease, error) {
	if !m.r.IPv6 {
		return m.firmware(client).DHCP(ctx)
	}
	return pxeclient.Lease{Addr: m.address6}, m.card.Configure(ctx, m.address6)
}

// moveAfter changes the machine's lease after a delay.
func (m *machine) moveAfter(ctx context.Context, delay time.Duration, old pxeclient.Lease) error {
	if err := plain.Sleep(ctx, delay); err != nil {
		return err
	}
	addr, err := m.changeLease(ctx, old)
	if err != nil {
		return err
	}
	m.r.Say("%s moved from %s to %s", m.name(), old.Addr.Addr(), addr)
	return nil
}

// changeLease releases the lease, and requests nearby addresses until the server grants one.
func (m *machine) changeLease(ctx context.Context, old pxeclient.Lease) (netip.Addr, error) {
	if m.r.IPv6 {
		return netip.Addr{}, errors.New("there are no leases over IPv6")
	}
	client := m.firmware(pxeclient.System)
	for bit := range 8 {
		hint := old.Addr.Addr().As4()
		hint[3] ^= 0x80 >> bit
		client.Hint = netip.AddrFrom4(hint)
		if err := client.Release(ctx, old); err != nil {
			return netip.Addr{}, err
		}
		lease, err := client.DHCP(ctx)
		if err != nil || lease.Addr != old.Addr {
			return lease.Addr.Addr(), err
		}
	}
	return netip.Addr{}, fmt.Errorf("the DHCP server keeps offering %s; start the rack with --external-dhcp", old.Addr.Addr())
}

// dropAddress removes the machine's address from the shared NIC, so that nothing responds there.
func (c *card) dropAddress() {
	addr := c.address()
	if !addr.IsValid() {
		return
	}
	c.addr.Store(netip.Addr{})
	c.http.CloseIdleConnections()
	old := &netlink.Addr{IPNet: netlink.NewIPNet(addr.AsSlice())}
	_ = netlink.AddrDel(c.ether.link, old) // it may be another machine's by now
}
