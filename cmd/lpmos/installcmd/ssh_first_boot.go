package installcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
)

// farewellTime is how long an agent that has finished may need for the node's last answer.
const farewellTime = 10 * time.Second

// otherOSAnswers is how often, in at least a minute, another host key may be presented. An image's sshd may start
// with its own key before cloud-init has run.
const otherOSAnswers = 6

var (
	errOldOS = errors.New("the server presented its old SSH host key, so it booted the old OS or rescue system; " +
		"change the boot order or turn off rescue mode, and reboot it")
	errOtherOS = errors.New("another SSH server responded, without the host key that was installed. " +
		"It is probably a rescue system: set the server to boot from its disk, and reboot it. " +
		"If it is the new OS, that has ignored its first-boot data or replaced its host keys")
)

// awaitFirstBoot takes the place of the new OS's own report, which could not reach the node.
func (t *takeover) awaitFirstBoot(ctx context.Context, h *sshHost, task types.Task) error {
	m, err := insist(ctx, func() (types.Machine, error) { return t.client.Machine(ctx, h.machine) })
	if err != nil {
		return err
	}
	report := func(r types.FirstBootReport) error {
		_, err := insist(ctx, func() (types.Task, error) { return t.client.ReportFirstBoot(ctx, task.ID, r) })
		return err
	}
	login := cmp.Or(m.Login, &types.Login{})
	if login.NoSSH {
		t.say(h, "the new OS is written; not waiting for it to boot because LPMOS does not configure SSH for this image")
		h.link.awaitHangUp(ctx)
		return report(types.FirstBootReport{Result: types.FirstBootSkipped})
	}

	h.installedKey = installedKey(m, task.ID)
	// The node only knows the address of the old OS.
	path := h.pathToNewOS(login, task.Plan, cmp.Or(h.leaseOfNewOS(task.ID), m.AgentIP))
	t.say(h, fmt.Sprintf("the new OS is written; waiting up to %s for SSH on %s", t.bootTimeout, path.address()))
	limited, cancel := context.WithTimeout(ctx, t.bootTimeout)
	defer cancel()
	var sayOnce sync.Once
	key, err := awaitHostKey(limited, path, func(key ssh.PublicKey) error {
		err := h.checkNewOS(ssh.FingerprintSHA256(key), task.Plan)
		if err != nil {
			sayOnce.Do(func() { t.say(h, "still waiting, but "+err.Error()) })
		}
		return err
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil && !errors.Is(err, errOtherOS) {
		err = fmt.Errorf("the new OS did not respond on %s within %s (%w); check the server console",
			path.address(), t.bootTimeout, err)
	}
	if err != nil {
		return errors.Join(err, report(types.FirstBootReport{Result: types.FirstBootTimeout}))
	}
	h.newHostKey = key
	h.moved = path.address() != h.path.address()
	if path.host != h.path.host {
		h.newAddress = path.host
	}
	t.say(h, "the new OS is responding on its SSH port")
	if task.UserData != "" {
		t.say(h, "the user data may still be running; a relayed install cannot report its result")
	}
	line := strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
	return report(types.FirstBootReport{Result: types.FirstBootUp, HostKeys: []string{line}, HostKeysVerified: h.installedKey != ""})
}

// installedKey returns the fingerprint of the host key that the task's agent has installed, or "" if there is none.
func installedKey(m types.Machine, task string) string {
	in := m.Installed
	if in == nil || in.TaskID != task || in.Relayed == fleet.RelayedUp || len(in.HostKeys) == 0 {
		return ""
	}
	key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(in.HostKeys[0]))
	if err != nil {
		return ""
	}
	return ssh.FingerprintSHA256(key)
}

// checkNewOS says why the server that has proved this host key is not the new OS.
func (h *sshHost) checkNewOS(fingerprint string, plan *wire.Plan) error {
	switch {
	case fingerprint == h.installedKey:
		return nil
	case fingerprint == h.survivingHostKey(plan):
		return errOldOS
	case h.installedKey != "":
		return errOtherOS
	}
	return nil
}

// awaitHostKey returns the first host key that passes the check. The agent sends nothing to an SSH client.
func awaitHostKey(ctx context.Context, path sshPath, check func(ssh.PublicKey) error) (ssh.PublicKey, error) {
	var wrongOS, lastErr error
	otherAnswers := 0
	for wait := sshdPause; ; wait = min(2*wait, time.Minute) {
		key, err := probe(ctx, path, readHostKey)
		if err == nil {
			wrongOS = check(key)
			if wrongOS == nil {
				return key, nil
			}
			otherAnswers++
		}
		if errors.Is(wrongOS, errOtherOS) && otherAnswers >= otherOSAnswers {
			return nil, wrongOS
		}
		if lastErr == nil || ctx.Err() == nil {
			lastErr = err
		}
		if pause(ctx, wait) != nil {
			return nil, cmp.Or(wrongOS, lastErr)
		}
	}
}

// survivingHostKey is the old OS's key, unless that OS is erased. Then the same key is one that the user has kept.
func (h *sshHost) survivingHostKey(plan *wire.Plan) string {
	if plan == nil || len(h.oldRootDisks) == 0 {
		return h.oldHostKey
	}
	for _, root := range h.oldRootDisks {
		if !slices.ContainsFunc(plan.Disks(), func(d wire.PlanDisk) bool { return d.DiskID == root }) {
			return h.oldHostKey
		}
	}
	return ""
}

// pathToNewOS differs from the path to the old OS only if the install or DHCP gives the host another address or
// port. agentIP is the address that the agent had.
func (h *sshHost) pathToNewOS(login *types.Login, plan *wire.Plan, agentIP string) sshPath {
	path := h.path
	network := h.inventory.HostNetwork()
	if network == nil || network.Session == nil || plan == nil {
		return path
	}
	port := cmp.Or(login.Port, wire.DefaultSSHPort)
	if port != network.Session.Port && !slices.Contains(network.SSHPorts, port) {
		path.port = strconv.Itoa(port)
	}
	switch {
	case isStatic(plan, network.Session.Address):
	case isStatic(plan, login.Address):
		path.host, path.port = login.Address, strconv.Itoa(port)
	case agentIP != "" && agentIP != network.Session.Address:
		path.host, path.port = agentIP, strconv.Itoa(port)
	}
	return path
}

// isStatic reports whether the plan configures the address.
func isStatic(plan *wire.Plan, address string) bool {
	return slices.ContainsFunc(planner.AddressesOf(plan, nil, "").Static, func(a netip.Addr) bool { return a.String() == address })
}

// hostKeyTrust says how far the new host key is verified.
func (h *sshHost) hostKeyTrust() string {
	switch ssh.FingerprintSHA256(h.newHostKey) {
	case h.installedKey:
		return "verified: the agent generated this key on the server during the install"
	case h.oldHostKey:
		return "same key as the old OS"
	}
	return "not verified: read from the SSH port, like ssh-keyscan; verify the fingerprint on the server console"
}
