package main

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/appliance/lab/netns"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

type dhcpKey struct{}

// scriptDHCP is the client side of a script's interface rack0.
type scriptDHCP struct{ wire *pxeclient.Wire }

// dhcpCommand is a DHCP client.
//
//	dhcp link                 create the interface rack0, with 10.77.0.1/24
//	dhcp MAC dns=… router=…   request leases until an ACK has these options
func dhcpCommand(ts *testscript.TestScript, _ bool, args []string) {
	link := ts.Value(dhcpKey{}).(*scriptDHCP)
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Patience)
	defer cancel()
	if args[0] == "link" {
		ts.Check(netns.Do(linkRack(ts), func() (err error) {
			link.wire, err = pxeclient.OpenWire(ctx, "eth0", func(context.Context, netip.Prefix) error { return nil })
			return err
		}))
		ts.Defer(func() { _ = link.wire.Close() })
		return
	}
	mac, err := net.ParseMAC(args[0])
	ts.Check(err)
	port := link.wire.Client()
	defer port.Close()
	recorder := &ackRecorder{Network: port, mac: mac}
	client := pxeclient.Client{Shape: pxeclient.System, MAC: mac, Net: recorder}
	want := strings.Join(args[1:], " ")
	for recorder.options != want {
		if ctx.Err() != nil {
			ts.Fatalf("got %q (%v), want %q", recorder.options, err, want)
		}
		_, err = client.DHCP(ctx)
	}
}

// ackRecorder keeps the options of a client's latest ACK.
type ackRecorder struct {
	pxeclient.Network
	mac     net.HardwareAddr
	options string
}

// SendDHCP removes the request list, so that the node sends all its options.
func (r *ackRecorder) SendDHCP(ctx context.Context, packet []byte, to netip.AddrPort) error {
	request, err := dhcpv4.FromBytes(packet)
	if err != nil {
		return err
	}
	request.DeleteOption(dhcpv4.OptionParameterRequestList)
	return r.Network.SendDHCP(ctx, request.ToBytes(), to)
}

func (r *ackRecorder) ReceiveDHCP(ctx context.Context) ([]byte, error) {
	packet, err := r.Network.ReceiveDHCP(ctx)
	if err != nil {
		return nil, err
	}
	reply, err := dhcpv4.FromBytes(packet)
	if err == nil && reply.MessageType() == dhcpv4.MessageTypeAck && bytes.Equal(reply.ClientHWAddr, r.mac) {
		r.options = fmt.Sprintf("dns=%s router=%s", joinIPs(reply.DNS()), joinIPs(reply.Router()))
		if mtu, err := dhcpv4.GetUint16(dhcpv4.OptionInterfaceMTU, reply.Options); err == nil {
			r.options += fmt.Sprintf(" mtu=%d search=%s routes=%s", mtu, reply.DomainSearch(), reply.ClasslessStaticRoute())
		}
	}
	return packet, nil
}

func joinIPs(ips []net.IP) string {
	var texts []string
	for _, ip := range ips {
		texts = append(texts, ip.String())
	}
	return strings.Join(texts, ",")
}
