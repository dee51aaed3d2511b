package lab

import (
	"os"
	"os/exec"
	"strings"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

// cableEnd is the far end of every cable, and the only network card in its namespace.
const cableEnd = "eth0"

// nowhere is a MAC that no card has: the bridge floods frames sent to it, and nothing accepts them.
const nowhere = "02:00:00:00:00:ff"

// cable is a veth pair between the rack's bridge and a network namespace. The namespace outlives its
// processes: a killed node leaves a host that still answers, as a real one would, and restarts with
// the same card.
type cable struct {
	port string   // the near end, on the bridge
	ns   *os.File // the far end is in here
}

// plug connects a new namespace and gives it the address.
func plug(port, prefix string) (*cable, error) {
	ns, err := netns.New()
	if err != nil {
		return nil, err
	}
	c := &cable{port: port, ns: ns}
	err = ip([]string{
		"link add " + port + " type veth peer name " + cableEnd + " netns /proc/self/fd/3",
		"link set " + port + " master " + bridgeName + " up",
	}, ns)
	if err == nil {
		err = c.inside(func() error {
			return ip([]string{"link set lo up", "addr add " + prefix + " dev " + cableEnd, "link set " + cableEnd + " up"})
		})
	}
	if err != nil {
		ns.Close()
		return nil, err
	}
	return c, nil
}

// inside runs f on a thread in the namespace.
func (c *cable) inside(f func() error) error { return netns.Do(c.ns, f) }

// start runs a program in the namespace and calls ended once when it exits.
func (c *cable) start(cmd *exec.Cmd, ended func(error)) error { return netns.Start(c.ns, cmd, ended) }

// toFleet routes the simulated machines' addresses through their shared card. All racks on a host
// share the kernel's ARP table, 1,024 entries by default, and a fleet would need a thousand per node.
func (c *cable) toFleet() error {
	card, _, _ := strings.Cut(fleetPrefix, "/")
	return c.inside(func() error { return ip([]string{"route add " + fleetNetwork + " via " + card + " dev " + cableEnd}) })
}

// pull disconnects the cable from the bridge.
func (c *cable) pull() error { return ip([]string{"link set " + c.port + " down"}) }

// push puts the cable back in.
func (c *cable) push() error { return ip([]string{"link set " + c.port + " up"}) }

// block silently drops what is sent to an address. A blackhole route would return an error to the
// sender.
func (c *cable) block(address string) error {
	return c.inside(func() error {
		return ip([]string{"neigh replace " + address + " lladdr " + nowhere + " dev " + cableEnd + " nud permanent"})
	})
}

// unblock undoes block.
func (c *cable) unblock(address string) error {
	return c.inside(func() error { return ip([]string{"neigh del " + address + " dev " + cableEnd}) })
}
