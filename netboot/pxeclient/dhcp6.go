package pxeclient

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
)

const uefiEnterprise = 343 // in the vendor class option

var allServers6 = netip.MustParseAddrPort("[ff02::1:2]:547")

// Solicit returns the first DHCPv6 message of UEFI firmware, for HTTP boot or else for PXE. Its DUID is the SMBIOS
// UUID, so it does not contain the MAC.
func (c *Client) Solicit() (*dhcpv6.Message, error) {
	class, arch := "PXEClient", iana.Arch(7)
	if c.Shape == UEFIHTTP {
		class, arch = "HTTPClient", iana.Arch(16)
	}
	return dhcpv6.NewMessage(
		dhcpv6.WithClientID(&dhcpv6.DUIDUUID{UUID: c.UUID}),
		dhcpv6.WithOption(dhcpv6.OptElapsedTime(0)),
		dhcpv6.WithIAID([4]byte{0, 0, 0, 1}),
		dhcpv6.WithRequestedOptions(dhcpv6.OptionBootfileURL, dhcpv6.OptionBootfileParam, dhcpv6.OptionVendorClass),
		dhcpv6.WithArchType(arch),
		dhcpv6.WithOption(&dhcpv6.OptVendorClass{EnterpriseNumber: uefiEnterprise,
			Data: [][]byte{fmt.Appendf(nil, "%s:Arch:%05d:UNDI:003016", class, uint16(arch))}}),
	)
}

// DHCPv6 goes through Solicit, Advertise, Request and Reply, and configures the address. The lease has an address and
// a boot URL, and nothing else.
func (c *Client) DHCPv6(ctx context.Context) (Lease, error) {
	msg, err := c.Solicit()
	if err != nil {
		return Lease{}, err
	}
	advertise, err := c.exchange6(ctx, msg, dhcpv6.MessageTypeAdvertise, StepOffer)
	if err != nil {
		return Lease{}, fmt.Errorf("DHCPv6 Solicit: %w", err)
	}
	msg.MessageType = dhcpv6.MessageTypeRequest
	msg.TransactionID[0]++
	msg.UpdateOption(dhcpv6.OptServerID(advertise.Options.ServerID()))
	msg.UpdateOption(advertise.Options.OneIANA())
	reply, err := c.exchange6(ctx, msg, dhcpv6.MessageTypeReply, StepAck)
	if err != nil {
		return Lease{}, fmt.Errorf("DHCPv6 Request: %w", err)
	}
	addr, _ := netip.AddrFromSlice(reply.Options.OneIANA().Options.OneAddress().IPv6Addr) // always 16 bytes
	lease := Lease{Addr: netip.PrefixFrom(addr, 64), File: reply.Options.BootFileURL()}
	if err := c.Net.Configure(ctx, lease.Addr); err != nil {
		return Lease{}, fmt.Errorf("configure %s: %w", lease.Addr, err)
	}
	return lease, nil
}

// exchange6 sends a message until a server responds with an address and a boot URL.
func (c *Client) exchange6(ctx context.Context, msg *dhcpv6.Message, want dhcpv6.MessageType, step string) (*dhcpv6.Message, error) {
	began, tries := c.now(), or(c.Retries, 3)
	for try := range tries + 1 {
		if err := c.Net.SendDHCP(ctx, msg.ToBytes(), allServers6); err != nil {
			return nil, err
		}
		wait, cancel := context.WithTimeout(ctx, c.wait(try))
		response, err := c.receive6(wait, msg.TransactionID, want)
		cancel()
		if err == nil {
			c.tell(step, c.waited(began), try, nil)
		}
		if err == nil || ctx.Err() != nil {
			return response, err
		}
	}
	c.tell(step, c.now().Sub(began), tries, errSilence)
	return nil, errSilence
}

func (c *Client) receive6(ctx context.Context, xid dhcpv6.TransactionID, want dhcpv6.MessageType) (*dhcpv6.Message, error) {
	for {
		b, err := c.Net.ReceiveDHCP(ctx)
		if err != nil {
			return nil, err
		}
		msg, err := dhcpv6.MessageFromBytes(b)
		if err != nil || msg.MessageType != want || msg.TransactionID != xid || msg.Options.ServerID() == nil {
			continue
		}
		ia := msg.Options.OneIANA()
		if ia != nil && ia.Options.OneAddress() != nil && msg.Options.BootFileURL() != "" {
			return msg, nil
		}
	}
}
