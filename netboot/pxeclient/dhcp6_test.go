package pxeclient

import (
	"context"
	"net"
	"net/netip"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
)

// twoServers6 is a network with an ordinary DHCPv6 server, which responds first, and a boot server.
type twoServers6 struct {
	Network
	responses  chan []byte
	sent       []*dhcpv6.Message
	configured netip.Prefix
}

func serverID6(n byte) dhcpv6.DUID {
	return &dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: net.HardwareAddr{2, 0, 0, 0, 0, n}}
}

func (n *twoServers6) SendDHCP(_ context.Context, packet []byte, _ netip.AddrPort) error {
	msg, err := dhcpv6.MessageFromBytes(packet)
	if err != nil {
		return err
	}
	n.sent = append(n.sent, msg)
	for i, addr := range []string{"2001:db8::1", "2001:db8::2"} {
		response := &dhcpv6.Message{MessageType: dhcpv6.MessageTypeReply, TransactionID: msg.TransactionID}
		if msg.MessageType == dhcpv6.MessageTypeSolicit {
			response.MessageType = dhcpv6.MessageTypeAdvertise
		}
		response.AddOption(dhcpv6.OptServerID(serverID6(byte(i))))
		dhcpv6.WithIANA(dhcpv6.OptIAAddress{IPv6Addr: net.ParseIP(addr)})(response)
		if i == 1 {
			response.AddOption(dhcpv6.OptBootFileURL("tftp://[2001:db8::9]/none.efi"))
		}
		n.responses <- response.ToBytes()
	}
	return nil
}

func (n *twoServers6) ReceiveDHCP(ctx context.Context) ([]byte, error) {
	select {
	case b := <-n.responses:
		return b, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (n *twoServers6) Configure(_ context.Context, addr netip.Prefix) error {
	n.configured = addr
	return nil
}

func TestDHCPv6TakesTheOfferWithABootURL(t *testing.T) {
	t.Parallel()
	for shape, class := range map[Shape]string{UEFI: "PXEClient:Arch:00007:UNDI:003016", UEFIHTTP: "HTTPClient:Arch:00016:UNDI:003016"} {
		network := &twoServers6{responses: make(chan []byte, 16)}
		c := Client{Shape: shape, UUID: [16]byte{1, 2, 3}, Net: network}
		lease, err := c.DHCPv6(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if want := netip.MustParsePrefix("2001:db8::2/64"); lease.Addr != want || network.configured != want {
			t.Errorf("%s leased %s and configured %s, want %s", shape, lease.Addr, network.configured, want)
		}
		if got := network.sent[1].Options.ServerID(); !got.Equal(serverID6(1)) {
			t.Errorf("%s sent its Request to %s, want the boot server", shape, got)
		}
		for _, msg := range network.sent {
			if got := string(msg.Options.VendorClass(uefiEnterprise)[0]); got != class {
				t.Errorf("the vendor class is %q, want %q", got, class)
			}
			if got := msg.Options.ClientID(); !got.Equal(&dhcpv6.DUIDUUID{UUID: c.UUID}) {
				t.Errorf("the DUID is %s, want the UUID", got)
			}
		}
	}
}
