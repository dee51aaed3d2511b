package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

const (
	subnet      = "10.78.0.0/24"
	maxMachines = 100
	hostQueue   = 1000 * 1514 // bytes; Linux queues a thousand packets for a card
)

// link is the cap on a cable, in each direction.
type link struct {
	mbit     float64 // 0: none
	queueKiB int     // of the switch's port; 0: 5 ms, at least 32
	burstKiB int     // of the token bucket; 0: 2 ms, at least 32
}

func (l link) at(mbit float64) link {
	l.mbit = mbit
	return l
}

func (l link) String() string {
	if l.burstKiB > 0 {
		return fmt.Sprintf("%.0f Mbit/s with bursts of %d KiB", l.mbit, l.burstKiB)
	}
	return fmt.Sprintf("%.0f Mbit/s", l.mbit)
}

// rack is a switch with servers and machines. Each is a network namespace that only this process and
// its children hold.
type rack struct {
	dir      string // for logs
	bridge   *host
	servers  []*host
	machines []*host
	lossy    bool
	undo     []func()
}

// host is a computer whose eth0 leads to the bridge's port of the host's name.
type host struct {
	rack          *rack
	name, ip, mac string
	ns            *os.File
}

// newRack builds a rack whose links are all alike. It empties dir.
func newRack(dir string, servers, machines int, l link) (*rack, error) {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return nil, err
	}
	r := &rack{dir: dir}
	r.bridge = &host{rack: r, name: "switch"}
	for i := 1; i <= servers; i++ {
		r.servers = append(r.servers, r.newHost(fmt.Sprint("n", i), i))
	}
	for i := 1; i <= machines; i++ {
		r.machines = append(r.machines, r.newHost(fmt.Sprint("m", i), 100+i))
	}
	if err := r.build(l); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

func (r *rack) newHost(name string, n int) *host {
	return &host{rack: r, name: name, ip: fmt.Sprint("10.78.0.", n), mac: fmt.Sprintf("02:00:00:78:00:%02x", n)}
}

func (r *rack) hosts() []*host { return slices.Concat(r.servers, r.machines) }

func (r *rack) build(l link) error {
	if err := r.bridge.create(); err != nil {
		return err
	}
	if err := r.bridge.batch("ip", "link add br0 up type bridge stp_state 0 forward_delay 0 mcast_snooping 0"); err != nil {
		return err
	}
	for _, h := range r.hosts() {
		if err := h.plug(); err != nil {
			return err
		}
		if err := h.limit(l); err != nil {
			return err
		}
	}
	return nil
}

// onClose registers a clean-up. They run in reverse order.
func (r *rack) onClose(f func()) { r.undo = append(r.undo, f) }

func (r *rack) close() {
	for _, f := range slices.Backward(r.undo) {
		f()
	}
}

// create makes the host's namespace, without IPv6 and without iptables on bridged frames.
func (h *host) create() (err error) {
	if h.ns, err = netns.New(); err != nil {
		return err
	}
	h.rack.onClose(func() { h.ns.Close() })
	return netns.Do(h.ns, func() error {
		for key, value := range map[string]string{"bridge/bridge-nf-call-iptables": "0", "ipv6/conf/default/disable_ipv6": "1"} {
			if err := os.WriteFile("/proc/sys/net/"+key, []byte(value), 0); err != nil && !errors.Is(err, os.ErrNotExist) {
				return err
			}
		}
		return nil
	})
}

func (h *host) plug() error {
	if err := h.create(); err != nil {
		return err
	}
	err := h.rack.bridge.batch("ip",
		fmt.Sprintf("link add %s type veth peer name eth0 address %s netns /proc/%d/fd/%d", h.name, h.mac, os.Getpid(), h.ns.Fd()),
		"link set "+h.name+" master br0 up")
	if err != nil {
		return err
	}
	lines := []string{"link set lo up", "link set eth0 up", "addr add " + h.ip + "/24 brd + dev eth0 noprefixroute",
		"route add " + subnet + " dev eth0 congctl cubic", // Debian's default, whatever this kernel's is
		"route add 224.0.0.0/4 dev eth0"}
	// All namespaces share one ARP table of 1,024 entries. Permanent ones do not count.
	for _, other := range h.rack.hosts() {
		lines = append(lines, "neigh add "+other.ip+" lladdr "+other.mac+" dev eth0 nud permanent")
	}
	return h.batch("ip", lines...)
}

// limit caps the host's link. TCP's packets pass in short trains, as with a real card's offloads, which
// costs far less processor time than one by one.
func (h *host) limit(l link) error {
	if l.mbit == 0 {
		return nil
	}
	perMillisecond := int(l.mbit * 125)
	queue := cmp.Or(l.queueKiB<<10, max(32<<10, 5*perMillisecond))
	burst := cmp.Or(l.burstKiB<<10, max(32<<10, 2*perMillisecond))
	const tbf = "qdisc replace dev %s root tbf rate %.0fbit burst %d limit %d"
	return errors.Join(
		h.batch("ip", fmt.Sprint("link set eth0 gso_max_segs ", max(1, min(queue, burst)/4/1514))),
		h.batch("tc", fmt.Sprintf(tbf, "eth0", l.mbit*1e6, burst, hostQueue)),
		h.rack.bridge.batch("tc", fmt.Sprintf(tbf, h.name, l.mbit*1e6, burst, queue)))
}

// unplug takes the link down, so that others get no answer at all.
func (h *host) unplug() error { return h.rack.bridge.batch("ip", "link set "+h.name+" down") }

// lose drops a share of the packets that leave each port of the switch.
func (r *rack) lose(percent int) error {
	for _, h := range r.hosts() { // or a whole train would count, and be lost, as one packet
		if err := h.batch("ip", "link set eth0 gso_max_segs 1"); err != nil {
			return err
		}
	}
	r.lossy = true
	return r.drop(fmt.Sprint("numgen random mod 100 < ", percent))
}

// drop has the switch drop the frames that match an nftables expression.
func (r *rack) drop(match string) error {
	return r.bridge.run("add table bridge rack\nadd chain bridge rack forward { type filter hook forward priority 0; }\n"+
		"add rule bridge rack forward "+match+" drop\n", "nft", "-f", "-")
}

// sent is the byte counter of the host's card.
func (h *host) sent() (n uint64, err error) {
	err = netns.Do(h.ns, func() error {
		link, err := netlink.LinkByName("eth0")
		if err == nil {
			n = link.Attrs().Statistics.TxBytes
		}
		return err
	})
	return n, err
}

// batch gives commands to ip or tc.
func (h *host) batch(program string, lines ...string) error {
	return h.run(strings.Join(lines, "\n")+"\n", program, "-batch", "-")
}
