package takeover

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/tunnel"
	"github.com/lpmos/lpmos/agent/wire"
)

// unreachableError is a refusal that a relay would overcome.
type unreachableError struct{ error }

// useRelay is findNode for a host that needs no route to a node.
func (s *session) useRelay(network *wire.HostNetwork, a *wire.TakeoverAnswer) error {
	uplink, err := s.relayUplink(network)
	if err != nil {
		return fmt.Errorf("cannot relay the install: %w", err)
	}
	a.Node, a.IP, a.Inventory.Uplink = wire.RelayNode, network.Session.Address, &uplink
	if err := s.fetchBootImage(s.getThroughSSH, a.Inventory.CPU.Arch); err != nil {
		return fmt.Errorf("fetch the boot image from the node: %w", err)
	}
	return nil
}

// relayUplink is the link on which the agent can be reached as sshd is now.
func (s *session) relayUplink(network *wire.HostNetwork) (wire.Uplink, error) {
	if network == nil || network.Session == nil {
		return wire.Uplink{}, errors.New("the host's SSH server does not set SSH_CONNECTION, " +
			"so the agent cannot determine which address and port to listen on")
	}
	server, serverErr := netip.ParseAddr(network.Session.Address)
	client, clientErr := netip.ParseAddr(network.Session.Client)
	if err := errors.Join(serverErr, clientErr); err != nil {
		return wire.Uplink{}, err
	}
	const advice = "use --ssh with an IPv4 address of one of the host's NICs"
	if client.IsLoopback() || client == server {
		return wire.Uplink{}, fmt.Errorf("the SSH session comes from the host itself (%s), "+
			"probably through a tunnel or proxy that will stop when the OS shuts down; %s", client, advice)
	}
	if !server.Is4() {
		return wire.Uplink{}, fmt.Errorf("the SSH session uses IPv6 (%s), but the agent requires IPv4; %s, if available",
			server, advice)
	}
	uplink, err := s.system.Uplink(server, client)
	if err != nil {
		return uplink, fmt.Errorf("the agent would be unable to reach the SSH client at %s: %w; %s", client, err, advice)
	}
	if uplink.Address == "" && isBesideLease(server, network) {
		return uplink, fmt.Errorf("the SSH session uses %s, a static address on a NIC that the agent would "+
			"configure by DHCP; use --ssh with the DHCP-assigned address", server)
	}
	return uplink, nil
}

// isBesideLease reports whether the address is a static one on a link that also has a DHCP lease.
func isBesideLease(address netip.Addr, network *wire.HostNetwork) bool {
	isAddress := func(prefix string) bool { return strings.HasPrefix(prefix, address.String()+"/") }
	hasAddress := func(link wire.HostLink) bool { return link.DHCP && slices.ContainsFunc(link.Addresses, isAddress) }
	return slices.ContainsFunc(network.Links, hasAddress)
}

// getThroughSSH has the CLI fetch a file. It needs no port forwarding, which sshd may forbid.
func (s *session) getThroughSSH(path string) (*http.Response, error) {
	if err := s.answers.Encode(wire.TakeoverAnswer{Fetch: path}); err != nil {
		return nil, err
	}
	return tunnel.ReceiveFile(s.in)
}
