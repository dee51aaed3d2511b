//go:build system

package journey

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
)

// debianRoot is a fresh Debian that systemd has booted. Its only network is a cable to the test's eth0.
// build/test-packages is its /mnt.
type debianRoot struct {
	*site
	dir, init string // init is the PID of its systemd
}

// packagesOf returns the folder with the packages of the version "last" (0.0.1) or "next" (0.0.2).
func packagesOf(t *testing.T, version string) string {
	t.Helper()
	return filepath.Dir(testkit.Made(t, "build/test-packages/"+version+"/SHA256SUMS"))
}

// needDebian prepares for bootDebian, while the test still reaches a mirror.
func needDebian(t *testing.T) {
	t.Helper()
	testkit.NeedRoot(t)
	testkit.Need(t, "systemd-nspawn", "mmdebstrap")
	testkit.Made(t, "build/test-packages/root.tar")
}

func bootDebian(t *testing.T) *debianRoot {
	d := &debianRoot{site: &site{T: t, began: time.Now()}, dir: t.TempDir()}
	d.hosts = []*host{{Client: client.AtTheNode(d.dir + "/var/lib/lpmos")}}
	built := filepath.Join(testkit.Repository(t), "build/test-packages")
	d.must(shell(`tar -C "$1" --numeric-owner -xf "$2"/root.tar; cp "$3" "$1"/root/tiny.raw; touch "$1"/test-root`, d.dir, built, tinyImage(t)))

	nspawn := exec.Command("systemd-nspawn", "--boot", "--directory", d.dir, "--machine", fmt.Sprint("packages-", os.Getpid()),
		"--private-network", "--register=no", "--link-journal=no", "--console=passive", "--bind-ro", built+":/mnt")
	nspawn.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		nspawn.Args = append(nspawn.Args, "--keep-unit") // nobody here could make one
		testkit.OwnCgroup(t, nspawn)
	}
	nspawn.Stderr = os.Stderr
	// The signal is sent when the starting thread ends, and Network.Do ends any thread that it gets.
	runtime.LockOSThread()
	t.Cleanup(runtime.UnlockOSThread)
	d.must(nspawn.Start())
	t.Cleanup(func() {
		if t.Failed() && d.init != "" {
			journal, _ := d.try("journalctl -n 40 -u lpmos")
			t.Log(journal)
		}
		_ = nspawn.Process.Signal(syscall.SIGTERM) // an orderly shutdown
		_ = nspawn.Wait()
	})
	d.await("systemd has booted", func(context.Context) error {
		pid, err := exec.Command("pgrep", "-x", "-P", strconv.Itoa(nspawn.Process.Pid), "systemd").Output()
		if err == nil {
			d.init = strings.TrimSpace(string(pid))
			_, err = d.try("systemctl is-active multi-user.target")
		}
		return err
	})
	d.cableTo(d.init)
	return d
}

// cableTo connects the test's eth0 with an eno1 in the network of a process.
func (s *site) cableTo(pid string) {
	s.must(shell(`ip link set lo up; ip link add eth0 up type veth peer name eno1 netns "$1"; ip addr add 10.0.0.2/24 dev eth0
		nsenter -t "$1" -n sh -ec 'ip addr add 10.0.0.1/24 dev eno1; ip link set eno1 up; ip link set lo up'`, pid))
	// The kernel reports the link as running up to a second later, and until then a node would not serve it.
	testkit.Until(s, "the link is up", func() bool {
		return shell(`nsenter -t "$1" -n ip link show eno1 | grep -q 'state UP'`, pid) == nil
	})
}

// try runs a script in the root. The scripts delete things, so each first checks where it is.
func (d *debianRoot) try(script string) (string, error) {
	cmd := exec.Command("nsenter", "--target", d.init, "--all", "--root", "--wd", "timeout", "300", "sh", "-ec", "test -e /test-root\n"+script)
	cmd.Env = []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return string(out), err
}

// run runs a script that has to succeed and to print each of want.
func (d *debianRoot) run(script string, want ...string) string {
	d.Helper()
	out, err := d.try(script)
	d.must(err)
	d.say("# %s\n%s", script, out)
	for _, w := range want {
		if !strings.Contains(out, w) {
			d.Fatalf("it did not print %q", w)
		}
	}
	return out
}
