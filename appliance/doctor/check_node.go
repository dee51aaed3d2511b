package doctor

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// nodePatience is how long a running node may take to answer.
const nodePatience = 5 * time.Second

// running is the node that is running on the data directory, if any.
type running struct {
	runs bool
	pid  int // 0 if it is in another PID namespace, as in a container
	view *types.ClusterView

	confirmShutdowns string // of its policy; empty if it does not say
}

// others returns the reachable members of its cluster.
func (r *running) others() []types.Member {
	if r.view == nil {
		return nil
	}
	var out []types.Member
	for _, m := range r.view.Members {
		if m.Reachable {
			out = append(out, m)
		}
	}
	return out
}

func (h *Host) lookForNode(ctx context.Context) Finding {
	ctx, cancel := context.WithTimeout(ctx, nodePatience)
	defer cancel()
	pid, err := listenerOf(ctx, h.Config.DataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, syscall.ENOTDIR):
		return skip("no node is running in %s", h.Config.DataDir)
	case errors.Is(err, fs.ErrPermission):
		return skip("no permission to check for a node in %s; run sudo lpmos doctor", h.Config.DataDir)
	case err != nil:
		return warn("", "cannot connect to the node in %s: %v", h.Config.DataDir, err)
	}
	c := client.AtTheNode(h.Config.DataDir)
	health, err := c.Health(ctx)
	if err != nil {
		return fail("check the log with journalctl -u lpmos", "the node in %s (process %d) is not responding: %v", h.Config.DataDir, pid, err)
	}
	h.node.runs, h.node.pid = true, pid
	switch view, err := c.Cluster(ctx); {
	case err == nil:
		h.node.view = &view
	case client.StatusOf(err) != http.StatusNotImplemented:
		return fail("", "cannot get the cluster status from the node in %s (process %d): %v", h.Config.DataDir, pid, err)
	}
	if policy, err := c.Policy(ctx); err == nil {
		h.node.confirmShutdowns = policy.ConfirmShutdowns
	}
	if health.Version != h.Version {
		return warn("sudo systemctl restart lpmos, or stop the node and run lpmos up", "%s (process %d) is running version %s, but this binary is version %s", health.Node, pid, health.Version, h.Version)
	}
	return ok("%s is running (process %d), version %s", health.Node, pid, health.Version)
}

// adoptInterfaces takes the running node's interfaces if the configuration names none. The node may have
// them from a flag or a variable that this process was not given.
func (h *Host) adoptInterfaces() {
	if h.Inside || h.ConfigErr != nil || len(h.Config.Interfaces) > 0 {
		return
	}
	seen := map[string]bool{}
	for _, i := range h.activity.Interfaces {
		// An interface is listed once for each of its networks, its own first.
		if !seen[i.Name] {
			h.Config.Interfaces = append(h.Config.Interfaces, config.Interface{Name: i.Name, Mode: i.Mode, Range: i.Range})
		}
		seen[i.Name] = true
		if i.Mode == config.ModeIPv6 {
			last := &h.Config.Interfaces[len(h.Config.Interfaces)-1]
			last.IPv6 = append(last.IPv6, i.Network)
		}
	}
	h.adopted = len(seen) > 0
}

// listenerOf is the process that listens at a node's own socket.
func listenerOf(ctx context.Context, dataDir string) (pid int, err error) {
	c, err := client.DialAtTheNode(dataDir)(ctx, "", "")
	if err != nil {
		return 0, err
	}
	defer c.Close()
	raw, err := c.(*net.UnixConn).SyscallConn()
	if err != nil {
		return 0, err
	}
	var cred *unix.Ucred
	ctlErr := raw.Control(func(fd uintptr) { cred, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err = errors.Join(ctlErr, err); err != nil {
		return 0, err
	}
	return int(cred.Pid), nil
}

func (h *Host) cluster(context.Context) Finding {
	v := h.node.view
	a := v.Assess()
	problems := strings.Join(a.Problems, " ")
	switch {
	case v == nil:
		return skip("the node is not in a cluster")
	case a.Status == types.HealthNoMajority:
		return fail("check the WAN link and that the other nodes are running; only if they are permanently lost, see lpmos recover --help", "%s", problems)
	case a.Status == types.HealthRemoved:
		return fail("to rejoin, run lpmos node token on another node", "%s", problems)
	case !a.Ready():
		return fail("lpmos node list", "%s", problems)
	case problems != "":
		return warn("lpmos node list", "%s", problems)
	}
	return ok("%s", v.Summary)
}

// shutdowns only recommends. A chosen policy is no fault, and a warning would change the exit code
// that scripts rely on.
func (h *Host) shutdowns(context.Context) Finding {
	switch h.node.confirmShutdowns {
	case shared.ConfirmAlways:
		return ok("scripts must confirm the number of machines they shut down")
	case shared.ConfirmInteractive:
		return ok("scripts can shut down machines without confirming the count; recommended: lpmos policy set --confirm-shutdowns always")
	}
	return skip("the node does not report its shutdown confirmation policy")
}
