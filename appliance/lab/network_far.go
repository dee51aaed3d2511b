package lab

import (
	"fmt"
	"os"
	"slices"
	"strconv"
)

// Names of the rack's networks, for Options.Networks.
const (
	onRack  = "rack"
	onFar   = "far"
	remote  = "remote"   // has two cards in the far network, where no DHCP server answers it
	twoNets = "rack+far" // boots on the rack's network, and has a second card in the far one
)

// The far network is behind a router, which is also its DHCP server.
const (
	farBridge  = "far0"
	farNetwork = "10.78.0.0/24"
	farRouter  = "10.78.0.1"
	farUplink  = "10.77.0.10" // the router's address on the rack's network, after dnsmasq's
)

// farArgs make dnsmasq send machines on the far network to the first node. Clients that request static
// routes get one to the nodes and ignore the router option, which iPXE from 2019 needs.
func farArgs(dir string, mtu int) []string {
	return append(dnsmasqArgs(dir, "far"), "--interface=far", "--dhcp-range=10.78.0.50,10.78.0.99,1h",
		"--dhcp-option=option:router,"+farRouter, "--dhcp-option=option:classless-static-route,10.77.0.0/24,"+farRouter,
		"--dhcp-option=option:mtu,"+strconv.Itoa(mtu), "--dhcp-boot=http://10.77.0.1/boot/script")
}

// hasFar says whether a machine has a card in the far network.
func hasFar(machines []Machine) bool {
	return slices.ContainsFunc(machines, func(m Machine) bool { return m.Networks == onFar || m.Networks == twoNets || m.Networks == remote })
}

// startFar runs the router, which lives as long as its dnsmasq.
func startFar(dir string, machines []Machine, mtu int, ended func(error)) (*externalDHCP, error) {
	cable, err := Site(0).plug("router0", farUplink+"/24")
	if err != nil {
		return nil, fmt.Errorf("cannot start the router: %w", err)
	}
	defer cable.ns.Close()
	err = ip([]string{
		"link add router1 type veth peer name far netns /proc/self/fd/3",
		"link set router1 master " + farBridge + " up",
	}, cable.ns)
	if err == nil {
		err = cable.inside(func() error {
			if err := ip([]string{"addr add " + farRouter + "/24 dev far", "link set far up"}); err != nil {
				return err
			}
			return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0)
		})
	}
	if err != nil {
		return nil, fmt.Errorf("cannot start the router: %w", err)
	}
	args := farArgs(dir, mtu)
	for _, m := range machines {
		for _, c := range m.cards() {
			if m.Networks == remote {
				args = append(args, "--dhcp-host="+c.mac+",ignore")
			}
		}
	}
	return runDNSMasq(cable, dnsmasqLog(dir, "far"), args, ended)
}

// toFar adds a route to the far network.
func (c *cable) toFar() error {
	return c.inside(func() error { return ip([]string{"route add " + farNetwork + " via " + farUplink}) })
}

// narrow silently drops packets above the MTU, as some tunnels do. The kernel allows 4 more bytes for
// a VLAN tag and does not check GSO packets, so GSO is turned off.
func (c *cable) narrow(mtu int) error {
	if err := c.inside(func() error { return ip([]string{"link set " + cableEnd + " gso_max_segs 1"}) }); err != nil {
		return err
	}
	return ip([]string{"link set " + c.port + " mtu " + strconv.Itoa(mtu)})
}
