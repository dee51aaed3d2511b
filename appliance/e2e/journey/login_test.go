//go:build system

package journey

import (
	"fmt"
	"net"
	"os/exec"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/lab/netns"
)

// shimAtOnce spares a machine with Secure Boot the netboot in which the node would find that out.
var shimAtOnce = map[string]any{"uefi_loader": "shim"}

var secureBoot = lab.Options{Firmware: []string{"uefi"}, SecureBoot: true, NodeConfig: shimAtOnce}

// awaitLogin returns as soon as the key opens a session on the machine. It knocks first, because ssh
// itself would wait ever longer between its tries at a host that is not there yet.
func (r *rack) awaitLogin(mac string, key sshKey) sshTarget {
	r.t.Helper()
	guest := sshTarget{pid: r.state().Nodes[0].PID, address: r.machineOf(mac).Addresses[mac]}
	namespace := open(r.t, fmt.Sprintf("/proc/%d/ns/net", guest.pid))
	knock := func() error {
		conn, err := net.DialTimeout("tcp", guest.address+":22", 300*time.Millisecond)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	r.await("one can log in to "+mac, func() bool {
		if netns.Do(namespace, knock) != nil {
			return false
		}
		_, err := guest.run(key, "true")
		return err == nil
	})
	return guest
}

// ssh runs ssh in the node's network namespace, with this key and without the user's configuration.
func (r *rack) ssh(key sshKey, args ...string) *exec.Cmd {
	return r.besideNode(append([]string{"ssh", "-F", "none", "-i", key.file, "-o", "IdentitiesOnly=yes", "-o", "IdentityAgent=none",
		"-o", "BatchMode=yes", "-o", "LogLevel=ERROR", "-o", "ConnectTimeout=60", "-o", "ServerAliveInterval=60"}, args...)...)
}
