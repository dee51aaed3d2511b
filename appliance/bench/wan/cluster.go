package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/bench/internal/wanlink"
	"github.com/lpmos/lpmos/appliance/lab/netns"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// cluster is some nodes on a bridge, which has a namespace of its own.
type cluster struct {
	options
	dir    string
	wan    *os.File
	nodes  []*node
	writes int

	imageBytes int // of the copied image, as stored

	devices []*os.File // of the distant link
}

// node is one site. Its port on the bridge has its name.
type node struct {
	*client.Client
	cluster *cluster
	name    string
	address string
	binary  string
	ns      *os.File
	cmd     *exec.Cmd
	gone    chan struct{}
}

// newCluster starts a node for each build, and waits until the cluster is healthy. The first node leads.
func newCluster(ctx context.Context, o options, builds ...build) (_ *cluster, err error) {
	c := &cluster{options: o}
	defer func() {
		if err != nil {
			c.keep = true
			c.close()
		}
	}()
	if c.dir, err = os.MkdirTemp("", "bench-wan"); err != nil {
		return nil, err
	}
	if c.wan, err = netns.New(); err != nil {
		return nil, err
	}
	if err := configure(c.wan, "ip link add wan type bridge", "ip link set wan up"); err != nil {
		return nil, err
	}
	for _, b := range builds {
		if err := c.add(ctx, b); err != nil {
			return nil, err
		}
	}
	return c, c.awaitHealthy(ctx)
}

func (c *cluster) close() {
	for _, n := range c.nodes {
		n.kill()
		_ = n.ns.Close()
	}
	for _, device := range c.devices {
		_ = device.Close()
	}
	_ = c.wan.Close()
	if c.keep {
		fmt.Println("the nodes' logs are in", c.dir)
		return
	}
	_ = os.RemoveAll(c.dir)
}

func (c *cluster) add(ctx context.Context, b build) (err error) {
	number := len(c.nodes) + 1
	n := &node{cluster: c, name: fmt.Sprint("n", number), address: fmt.Sprint("10.200.0.", number), binary: b.path}
	n.Client = client.AtTheNode(n.dir())
	if n.ns, err = netns.New(); err != nil {
		return err
	}
	c.nodes = append(c.nodes, n)
	if number == c.distantNode {
		err = c.addDistantLink(n)
	} else {
		err = configure(c.wan, fmt.Sprintf("ip link add %s type veth peer name wan netns /proc/%d/fd/%d", n.name, os.Getpid(), n.ns.Fd()))
	}
	if err != nil {
		return err
	}
	if err := configure(c.wan, "ip link set "+n.name+" master wan up"); err != nil {
		return err
	}
	// Without large segments, the interface counts the headers of every packet, as a real link would.
	err = configure(n.ns, "ip link set lo up", "ip link set wan gso_max_segs 1 up",
		"ip addr add "+n.address+"/24 dev wan noprefixroute", "ip route add 10.200.0.0/24 dev wan congctl "+c.congestion)
	if err != nil {
		return err
	}
	config := fmt.Sprintf("name: %s\nregion: r%d\ndata_dir: %s\nuser: root\nlisten: 127.0.0.1:8080\ncluster_listen: %s:4747\n"+
		"election_timeout: %s\n", n.name, number, n.dir(), n.address, c.election)
	if err := os.WriteFile(n.dir()+".yaml", []byte(config), 0o600); err != nil {
		return err
	}
	if number == 1 {
		return n.start(ctx)
	}
	invitation, err := c.nodes[0].run(ctx, "node", "token")
	if err != nil {
		return err
	}
	return n.start(ctx, strings.Fields(regexp.MustCompile(`--join .*`).FindString(invitation))...)
}

// addDistantLink is like a veth pair with delay and packet loss.
func (c *cluster) addDistantLink(n *node) error {
	port, errPort := wanlink.Open(c.wan, n.name, unix.IFF_TAP)
	nic, errNIC := wanlink.Open(n.ns, "wan", unix.IFF_TAP)
	c.devices = append(c.devices, port, nic)
	if err := errors.Join(errPort, errNIC); err != nil {
		return err
	}
	wanlink.Connect(port, nic, c.roundTrip, c.lossPercent/100)
	return nil
}

// awaitHealthy waits until every node has a leader, all voters, and peers that have all entries.
func (c *cluster) awaitHealthy(ctx context.Context) error {
	voters := min(5, len(c.nodes)-1+len(c.nodes)%2)
	for _, n := range c.nodes {
		err := until(ctx, n.name+" is healthy", func() bool {
			v, err := n.Cluster(ctx)
			behind := slices.ContainsFunc(v.Members, func(m types.Member) bool { return m.Lag > 0 })
			return err == nil && len(v.Problems) == 0 && !behind && strings.Contains(v.Summary, plain.Count(voters, "voter"))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// roles returns the leader and one of its followers.
func (c *cluster) roles(ctx context.Context) (leader, follower *node, err error) {
	for _, n := range c.nodes {
		v, err := n.Cluster(ctx)
		switch {
		case err != nil:
			return nil, nil, err
		case v.Role == "leader":
			leader = n
		default:
			follower = n
		}
	}
	if leader == nil {
		return nil, nil, errors.New("no node leads")
	}
	return leader, follower, nil
}

func (n *node) dir() string { return filepath.Join(n.cluster.dir, n.name) }

func (n *node) start(ctx context.Context, args ...string) error {
	log, err := os.OpenFile(n.dir()+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	cmd := exec.Command(n.binary, append([]string{"up", "--config", n.dir() + ".yaml"}, args...)...)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	gone := make(chan struct{})
	if err := netns.Start(n.ns, cmd, func(error) { close(gone) }); err != nil {
		return err
	}
	n.cmd = cmd
	n.gone = gone
	return until(ctx, n.name+" answers", func() bool {
		_, err := n.Cluster(ctx)
		return err == nil
	})
}

func (n *node) kill() {
	if n.cmd != nil {
		_ = n.cmd.Process.Kill() // it may have ended
		<-n.gone
	}
}

// run runs a command of the node's own binary against it.
func (n *node) run(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, n.binary, args...)
	cmd.Env = []string{"LPMOS_DATA_DIR=" + n.dir()}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("lpmos %s at %s: %w: %s", strings.Join(args, " "), n.name, err, bytes.TrimSpace(out))
	}
	return string(out), nil
}

// write makes one small change.
func (n *node) write(ctx context.Context) error {
	n.cluster.writes++
	record := types.MachineRecord{MACs: []string{"02:00:00:00:00:01"}, Note: new(strconv.Itoa(n.cluster.writes))}
	_, err := n.PutMachine(ctx, "probe", record)
	return err
}

// peer is another node as this one sees it.
func (n *node) peer(ctx context.Context, other *node) (types.Member, error) {
	v, err := n.Cluster(ctx)
	if err != nil {
		return types.Member{}, err
	}
	i := slices.IndexFunc(v.Members, func(m types.Member) bool { return m.Name == other.name })
	if i < 0 {
		return types.Member{}, fmt.Errorf("%s does not know %s", n.name, other.name)
	}
	return v.Members[i], nil
}

func (n *node) disconnect() error {
	return configure(n.cluster.wan, "ip link set "+n.name+" nomaster")
}

func (n *node) reconnect() error {
	return configure(n.cluster.wan, "ip link set "+n.name+" master wan")
}

// throttle limits both directions of the node's link.
func (n *node) throttle() error {
	limit := fmt.Sprintf(" root tbf rate %dkbit burst 16k latency %dms", n.cluster.kbit, n.cluster.queue.Milliseconds())
	errIn := configure(n.cluster.wan, "tc qdisc add dev "+n.name+limit)
	errOut := configure(n.ns, "tc qdisc add dev wan"+limit)
	return errors.Join(errIn, errOut)
}

// traffic is how many bytes the node's link has carried, with all headers from Ethernet on.
func (n *node) traffic() (received, sent int64, err error) {
	devices, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", n.cmd.Process.Pid))
	if err != nil {
		return 0, 0, err
	}
	_, counters, _ := strings.Cut(string(devices), "wan:")
	var other int64
	_, err = fmt.Sscan(counters, &received, &other, &other, &other, &other, &other, &other, &other, &sent)
	return received, sent, err
}

// configure runs commands of ip and tc in a namespace.
func configure(ns *os.File, commands ...string) error {
	return netns.Do(ns, func() error {
		for _, command := range commands {
			words := strings.Fields(command)
			if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
				return fmt.Errorf("%s: %w: %s", command, err, bytes.TrimSpace(out))
			}
		}
		return nil
	})
}

func until(ctx context.Context, what string, is func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	for !is() {
		if err := plain.Sleep(ctx, 50*time.Millisecond); err != nil {
			return fmt.Errorf("wait until %s: %w", what, err)
		}
	}
	return nil
}
