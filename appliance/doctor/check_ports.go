package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/portholder"
)

const notServed = "the running node does not serve this interface at the moment"

func (n *network) udpPort(port int) func(context.Context) Finding {
	return func(ctx context.Context) Finding {
		if _, down := n.h.node.down(service.Network, n.Name); down {
			return skip(notServed)
		}
		if n.h.has("udp", port) {
			return n.h.port("udp", port, nil) // opening a shared port could steal a machine's packet
		}
		shared := n.in.Mode == netboot.ModeProxy && port != 69
		if shared && n.h.node.socketsHidden() {
			// It would open, and so look free.
			return skip("checking whether the node is listening on UDP port %d requires root with cap_sys_ptrace", port)
		}
		f := n.h.port("udp", port, netboot.TryPort(ctx, n.in, port))
		if f.Verdict == Fail && port == 67 && n.in.Mode == netboot.ModeProxy {
			f.Fix = "to share the port, add bind-interfaces to the dnsmasq configuration and run sudo systemctl restart dnsmasq"
		}
		return f
	}
}

func (n *network) bootPort(ctx context.Context) Finding { return n.bootPortAt(ctx, n.own.Addr()) }

func (n *network) bootPortAt(ctx context.Context, addr netip.Addr) Finding {
	if _, down := n.h.node.down(service.Network, n.Name); down {
		return skip(notServed)
	}
	return n.h.tcpPort(ctx, netip.AddrPortFrom(addr, uint16(n.h.Config.BootPort)).String(), "boot_port")
}

func (h *Host) portDashboard(ctx context.Context) Finding {
	if strings.HasPrefix(h.Config.Listen, "fd:") {
		return skip("the socket is inherited from the parent process (%s)", h.Config.Listen)
	}
	return h.tcpPort(ctx, h.Config.Listen, "listen")
}

func (h *Host) portCluster(ctx context.Context) Finding {
	return h.tcpPort(ctx, h.Config.ClusterListen, "cluster_listen")
}

// tcpPort opens an address and closes it.
func (h *Host) tcpPort(ctx context.Context, address, key string) Finding {
	if report, down := h.node.down(service.Listener, key); down {
		return fail(report.Fix, "%s", report.Problem)
	}
	_, text, err := net.SplitHostPort(address)
	if err != nil {
		return fail("use HOST:PORT, such as 10.0.0.1:4747", "%s: %v", key, err)
	}
	port, err := strconv.Atoi(text)
	if err != nil || port == 0 {
		return ok("%s: any free port", address)
	}
	if h.has("tcp", port) {
		return h.port("tcp", port, nil)
	}
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", address)
	if err == nil {
		err = l.Close()
	}
	switch {
	case errors.Is(err, unix.EADDRNOTAVAIL):
		return fail("run ip -br address to list this host's addresses", "%s: %s is not an address of this host", key, address)
	case errors.Is(err, os.ErrPermission):
		err = fmt.Errorf("TCP port %d: %w", port, os.ErrPermission)
	case errors.Is(err, unix.EADDRINUSE):
		err = fmt.Errorf("TCP port %d at %s is in use%s", port, address, portholder.PortHolder("tcp", text))
	}
	return h.port("tcp", port, err)
}

// has reports whether the running node has a port open.
func (h *Host) has(network string, port int) bool {
	if h.Inside {
		return h.node.runs // it opens all ports before it serves
	}
	return h.node.pid != 0 && slices.ContainsFunc(portholder.Holders(network, port), func(o portholder.Holder) bool { return o.PID == h.node.pid })
}

// socketsHidden reports whether this process may not see what the node has open, as in a container.
func (r *running) socketsHidden() bool {
	_, err := os.Readlink(fmt.Sprintf("/proc/%d/fd/0", r.pid))
	return errors.Is(err, os.ErrPermission)
}

// port judges the result of opening a port, which the running node may already hold.
func (h *Host) port(network string, port int, err error) Finding {
	holders := portholder.Holders(network, port)
	switch {
	case h.has(network, port):
		return ok("%s port %d is in use by the running node (process %d)", strings.ToUpper(network), port, h.node.pid)
	case err == nil && h.node.runs && os.Geteuid() == 0:
		return warn("restart the node with this configuration", "%s port %d is not in use by the running node (process %d), which was started with a different configuration", strings.ToUpper(network), port, h.node.pid)
	case err == nil:
		return ok("%s port %d is free", strings.ToUpper(network), port)
	case errors.Is(err, os.ErrPermission):
		return skip("testing %s port %d requires root; run sudo lpmos doctor", strings.ToUpper(network), port)
	case len(holders) == 0 && h.node.runs:
		return ok("%s port %d is in use, probably by the node", strings.ToUpper(network), port)
	}
	return fail(endCommand(network, port, holders), "%v", err)
}

// endCommand returns the command that stops the process or service holding a port.
func endCommand(network string, port int, holders []portholder.Holder) string {
	if len(holders) == 0 {
		flag := map[string]string{"udp": "u", "tcp": "t"}[network]
		return fmt.Sprintf("find the process with sudo ss -ln%sp 'sport = :%d' and stop it", flag, port)
	}
	if unit := serviceIn(readText("/proc/"+strconv.Itoa(holders[0].PID), "cgroup")); unit != "" {
		return "sudo systemctl disable --now " + unit
	}
	return fmt.Sprintf("sudo kill %d", holders[0].PID)
}

// serviceIn finds the innermost system service in /proc/PID/cgroup. It ignores user services, which
// plain systemctl cannot stop.
func serviceIn(cgroup string) string {
	for line := range strings.Lines(cgroup) {
		_, path, ok := strings.Cut(strings.TrimSpace(line), "::")
		if !ok || !strings.HasPrefix(path, "/system.slice/") {
			continue
		}
		for _, part := range slices.Backward(strings.Split(path, "/")) {
			if strings.HasSuffix(part, ".service") && !strings.ContainsAny(part, " \t;&|$'\"\\") {
				return part
			}
		}
	}
	return ""
}
