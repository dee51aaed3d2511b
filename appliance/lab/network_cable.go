package lab

import (
	"os"
	"os/exec"
	"strings"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

// cableEnd is the far end of every cable to a boot network.
const cableEnd = "eth0"

// nowhere is a MAC that no card has: the bridge floods frames sent to it, and nothing accepts them.
const nowhere = "02:00:00:00:00:ff"

// cable is a veth pair between a bridge and a network namespace. The namespace outlives its
// processes: a killed node leaves a host that still answers, as a real one would, and restarts with
// the same card.
type cable struct {
	bridge string
	port   string   // the near end, on the bridge
	end    string   // the far end
	ns     *os.File // the far end is in here
}

// plug connects a new namespace to the site's boot network, and gives it the address.
func (s Site) plug(port, prefix string) (*cable, error) {
	ns, err := netns.New()
	if err != nil {
		return nil, err
	}
	c := &cable{bridge: s.bridge(), port: port, end: cableEnd, ns: ns}
	if err := c.connect(s.renumber(prefix)); err != nil {
		_ = ns.Close()
		return nil, err
	}
	return c, nil
}

// connect creates the veth pair, and gives its far end the address.
func (c *cable) connect(prefix string) error {
	err := ip([]string{
		"link add " + c.port + " type veth peer name " + c.end + " netns /proc/self/fd/3",
		"link set " + c.port + " master " + c.bridge + " up",
	}, c.ns)
	if err != nil {
		return err
	}
	return c.inside(func() error {
		return ip([]string{"link set lo up", "addr add " + prefix + " dev " + c.end, "link set " + c.end + " up"})
	})
}

// inside runs f on a thread in the namespace.
func (c *cable) inside(f func() error) error { return netns.Do(c.ns, f) }

// start runs a program in the namespace and calls ended once when it exits.
func (c *cable) start(cmd *exec.Cmd, ended func(error)) error { return netns.Start(c.ns, cmd, ended) }

// toFleet routes the simulated machines' addresses through their shared card. All racks on a host
// share the kernel's ARP table, 1,024 entries by default, and a fleet would need a thousand per node.
func (c *cable) toFleet(s Site) error {
	card, _, _ := strings.Cut(fleetPrefix, "/")
	return c.inside(func() error { return ip([]string{s.renumber("route add " + fleetNetwork + " via " + card)}) })
}

// pull disconnects the cable from the bridge. A WAN link fails far from the node, so it keeps its carrier.
func (c *cable) pull() error {
	if c.bridge == wanBridge {
		return ip([]string{"link set " + c.port + " nomaster"})
	}
	return ip([]string{"link set " + c.port + " down"})
}

// push puts the cable back in.
func (c *cable) push() error {
	return ip([]string{"link set " + c.port + " master " + c.bridge + " up"})
}

// block silently drops what is sent to an address. A blackhole route would return an error to the
// sender.
func (c *cable) block(address string) error {
	return c.inside(func() error {
		return ip([]string{"neigh replace " + address + " lladdr " + nowhere + " dev " + c.end + " nud permanent"})
	})
}

// unblock undoes block.
func (c *cable) unblock(address string) error {
	return c.inside(func() error { return ip([]string{"neigh del " + address + " dev " + c.end}) })
}
