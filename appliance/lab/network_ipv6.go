package lab

import "fmt"

// With Options.IPv6, machines boot on a second bridge that has no IPv4. The rack's usual network remains as the
// management network, for cluster traffic and BMCs.
const (
	// IPv6Device is the interface of each node, and of the fleet, on that bridge.
	IPv6Device  = "eth1"
	ipv6Bridge  = "boot6"
	ipv6Network = "2001:db8:77::/64"
	ipv6Fleet   = "2001:db8:77::ffff"
	// ipv6Machines has the EUI-64 addresses of the simulated MACs. Nodes route it for the same reason as in toFleet.
	ipv6Machines = "2001:db8:77:0:5054::/80"
)

// plugIPv6 adds a cable to the IPv6 boot network to this cable's namespace. The MAC is fixed, because the neighbor
// caches of the nodes outlast a fleet.
func (c *cable) plugIPv6(address string, number int) error {
	port := c.port + "v6"
	err := ip([]string{
		fmt.Sprintf("link add %s type veth peer name %s address 52:54:02:77:06:%02x netns /proc/self/fd/3", port, IPv6Device, number),
		"link set " + port + " master " + ipv6Bridge + " up",
	}, c.ns)
	if err != nil {
		return err
	}
	lines := []string{"addr add " + address + "/64 dev " + IPv6Device + " nodad", "link set " + IPv6Device + " up"}
	if address != ipv6Fleet {
		lines = append(lines, "route add "+ipv6Machines+" via "+ipv6Fleet)
	}
	return c.inside(func() error { return ip(lines) })
}
