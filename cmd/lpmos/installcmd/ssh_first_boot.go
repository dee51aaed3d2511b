package installcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/types"
)

// farewellTime is how long an agent that has finished may need for the node's last answer.
const farewellTime = 10 * time.Second

var errOldOS = errors.New("the server presented its old SSH host key, so it booted the old OS; change the boot order")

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

	path := h.pathToNewOS(login, task.Plan)
	t.say(h, fmt.Sprintf("the new OS is written; waiting up to %s for SSH on %s", t.bootTimeout, path.address()))
	limited, cancel := context.WithTimeout(ctx, t.bootTimeout)
	defer cancel()
	key, err := awaitHostKey(limited, path, h.survivingHostKey(task.Plan))
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		err = fmt.Errorf("the new OS did not respond on %s within %s (%w); check the server console",
			path.address(), t.bootTimeout, err)
		return errors.Join(err, report(types.FirstBootReport{Result: types.FirstBootTimeout}))
	}
	h.newHostKey = key
	h.moved = path.address() != h.path.address()
	t.say(h, "the new OS is responding on its SSH port")
	line := strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
	return report(types.FirstBootReport{Result: types.FirstBootUp, HostKeys: []string{line}})
}

// awaitHostKey returns the first host key whose fingerprint is not old. The agent sends nothing to an SSH client.
func awaitHostKey(ctx context.Context, path sshPath, old string) (ssh.PublicKey, error) {
	var lastErr error
	for wait := sshdPause; ; wait = min(2*wait, time.Minute) {
		key, err := probe(ctx, path, readHostKey)
		if err == nil && ssh.FingerprintSHA256(key) != old {
			return key, nil
		}
		if ctx.Err() != nil {
			return nil, cmp.Or(lastErr, err, errOldOS)
		}
		lastErr = cmp.Or(err, errOldOS)
		if pause(ctx, wait) != nil {
			return nil, lastErr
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

// pathToNewOS differs from the path to the old OS only if the install gives the host another address or port.
func (h *sshHost) pathToNewOS(login *types.Login, plan *wire.Plan) sshPath {
	path := h.path
	network := h.inventory.HostNetwork()
	if network == nil || network.Session == nil || plan == nil {
		return path
	}
	port := cmp.Or(login.Port, wire.DefaultSSHPort)
	if port != network.Session.Port && !slices.Contains(network.SSHPorts, port) {
		path.port = strconv.Itoa(port)
	}
	isConfigured := func(address string) bool {
		return address != "" && strings.Contains(plan.FirstBoot.NetworkConfig, address+"/")
	}
	if isConfigured(login.Address) && !isConfigured(network.Session.Address) {
		path.host = login.Address
		path.port = strconv.Itoa(port)
	}
	return path
}

// hostKeyTrust says how far the new host key is verified.
func (h *sshHost) hostKeyTrust() string {
	if ssh.FingerprintSHA256(h.newHostKey) == h.oldHostKey {
		return "same key as the old OS"
	}
	return "not verified: read from the SSH port, like ssh-keyscan; verify the fingerprint on the server console"
}
