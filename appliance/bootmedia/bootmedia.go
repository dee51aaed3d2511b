// Package bootmedia starts the agent on machines that do not netboot. It issues a ticket that admits the machine's agent,
// and derives a code, a kernel command line and a boot ISO from it. The rules for tickets are in package fleet.
package bootmedia

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/bootfile"
)

// Cluster is what a Service needs of the consensus node.
type Cluster interface {
	Propose(ctx context.Context, body fleet.Body) (any, error)
	View(func(*fleet.State))
}

// Service is one node's part.
type Service struct {
	Cluster Cluster
	Key     [32]byte // the same on every node
	Pin     string
	// Own returns this node's boot ports, and Others the base URLs of the other nodes, best first.
	Own    func() []netip.AddrPort
	Others func(own netip.AddrPort) []string
	// AtSite, if set, returns the base URLs of the nodes at a machine's site, unless this node is one of them.
	AtSite func(machineID string) []string
	Files  func(arch string) (bootfile.Agent, bool)

	volumes sync.Map // architecture → []byte
	drivers sync.Map // architecture → func() (wire.BootDrivers, error)
}

func refuse(format string, args ...any) error {
	return &fleet.Error{Code: fleet.Conflict, Message: fmt.Sprintf(format, args...)}
}

// code is the ticket's secret. It is short, because some BMCs take no path of more than 128 characters.
func (s *Service) code(machineID, ticketID string) string {
	h := hmac.New(sha256.New, s.Key[:])
	h.Write([]byte(machineID + "_" + ticketID))
	return fmt.Sprintf("%s_%s_%.16x", machineID, ticketID, h.Sum(nil))
}

// ReadCode says which ticket a code is for, if this cluster has made it.
func (s *Service) ReadCode(code string) (machineID, ticketID string, genuine bool) {
	machineID, rest, _ := strings.Cut(code, "_")
	ticketID, _, _ = strings.Cut(rest, "_")
	return machineID, ticketID, hmac.Equal([]byte(code), []byte(s.code(machineID, ticketID)))
}

// nodesFor lists the base URLs that a host may try, best first. Its address need not be known.
func (s *Service) nodesFor(host netip.Addr) ([]string, error) {
	var best netip.AddrPort
	var nodes []string
	ports := s.ipv4Ports()
	if len(ports) > 0 {
		best = portFor(host, ports)
		nodes = []string{"https://" + best.String()}
	}
	nodes = append(nodes, withoutIPv6(s.Others(best))...)
	for _, own := range ports {
		if own != best {
			nodes = append(nodes, "https://"+own.String())
		}
	}
	if len(nodes) == 0 && len(s.Own()) > 0 {
		return nil, refuse("boot ISOs, virtual media and --ssh require IPv4, but the nodes listen for machines only over IPv6; " +
			"netboot the machine, or add an interface with an IPv4 address: lpmos up --interface NAME,mode=direct")
	}
	if len(nodes) == 0 {
		return nil, refuse("no node is listening for machines; specify an interface they can reach (DHCP is not required): lpmos up --interface NAME,mode=direct")
	}
	return nodes, nil
}

// ipv4Ports returns this node's boot ports for agents that do not netboot, which configure only IPv4.
func (s *Service) ipv4Ports() []netip.AddrPort {
	return slices.DeleteFunc(slices.Clone(s.Own()), func(port netip.AddrPort) bool { return port.Addr().Is6() })
}

func withoutIPv6(urls []string) []string {
	return slices.DeleteFunc(slices.Clone(urls), func(url string) bool { return strings.HasPrefix(url, "https://[") })
}

// BootURL returns the base URL at which a BMC reads media from this node, or "" if this node has no IPv4 boot port.
func (s *Service) BootURL(bmc netip.Addr) string {
	ports := s.ipv4Ports()
	if len(ports) == 0 {
		return ""
	}
	return wire.PlainURL("https://" + portFor(bmc, ports).String())
}

// portFor returns the boot port on the route to a host, or else the first.
func portFor(host netip.Addr, ports []netip.AddrPort) netip.AddrPort {
	source := sourceFor(host)
	return ports[max(0, slices.IndexFunc(ports, func(port netip.AddrPort) bool { return port.Addr() == source }))]
}

// sourceFor asks the routing table from which address this host reaches another. It sends nothing.
func sourceFor(host netip.Addr) (source netip.Addr) {
	if !host.IsValid() {
		return source
	}
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(host, 9)))
	if err != nil {
		return source
	}
	defer func() { _ = conn.Close() }()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

func (s *Service) files(arch string) (bootfile.Agent, error) {
	files, found := s.Files(arch)
	if !found {
		return files, refuse("this node's boot image has no agent for %.20q; see lpmos boot-image show", arch)
	}
	return files, nil
}

// Issue completes the command and commits it. A node that it names comes first, if that is one.
// wire.RelayNode stays the only one.
func (s *Service) Issue(ctx context.Context, b fleet.IssueTicket) (*fleet.Machine, error) {
	if err := b.Uplink.Check(); err != nil {
		return nil, &fleet.Error{Code: fleet.Invalid, Field: "uplink", Message: "invalid network settings for the agent: " + err.Error()}
	}
	address, _ := netip.ParsePrefix(b.Uplink.Address)
	nodes, noNodes := s.nodesFor(address.Addr())
	isRelayed := slices.Contains(b.Nodes, wire.RelayNode)
	if isRelayed {
		nodes, noNodes = []string{wire.RelayNode}, nil
	}
	_, noFiles := s.files(b.Arch)
	if err := cmp.Or(noNodes, noFiles); err != nil {
		return nil, err
	}
	if s.AtSite != nil && !isRelayed {
		nodes = append(withoutIPv6(s.AtSite(b.MachineID)), nodes...)
	}
	named := slices.DeleteFunc(b.Nodes, func(node string) bool { return !slices.Contains(nodes, node) })
	b.ID, b.Nodes = strings.ToLower(rand.Text()[:12]), wire.Nodes(named, nodes)
	result, err := s.Cluster.Propose(ctx, b)
	if err != nil {
		return nil, err
	}
	return result.(*fleet.Machine), nil
}

// Args is the kernel's command line for the machine's ticket.
func (s *Service) Args(m *fleet.Machine) string {
	t := m.Ticket
	line := fmt.Sprintf("lpmos.door=%s lpmos.time=%d lpmos.pin=%s lpmos.claim=%s", t.Door, t.At.Unix(), s.Pin, s.code(m.ID, t.ID))
	for _, node := range t.Nodes {
		line += " lpmos.node=" + node
	}
	if len(t.Uplink.Cards) > 0 {
		line += " lpmos.mac=" + t.Uplink.Cards[0]
	}
	if t.Door == wire.DoorSSH {
		line += " panic=10" // back to the old system
	}
	if key := s.RelayKey(m); key != "" {
		line += " " + wire.RelayKeyArg + "=" + key
	}
	files, _ := s.Files(t.Arch)
	return line + t.Uplink.Args() + " " + files.Args
}
