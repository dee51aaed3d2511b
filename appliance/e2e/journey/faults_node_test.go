//go:build system

package journey

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// nodeRunner is a way to run the node of a fault test.
type nodeRunner interface {
	network() testkit.Network
	dataDir() string // as the test sees it
	configure(yaml string) error
	start() error // returns once the node is ready or has ended
	stop() error
	lpmos(args ...string) *exec.Cmd
	processStatus() (string, error) // the node's /proc/PID/status
	log() string
}

// spawned is a program that runs until it is killed or the test ends.
type spawned struct {
	*exec.Cmd
	file  string
	ended chan struct{}
}

func spawn(t *testing.T, cmd *exec.Cmd) *spawned {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr = file, file
	if err := errors.Join(cmd.Start(), file.Close()); err != nil {
		t.Fatal(err)
	}
	s := &spawned{Cmd: cmd, file: file.Name(), ended: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		close(s.ended)
	}()
	t.Cleanup(s.kill)
	return s
}

func (s *spawned) kill() {
	_ = s.Process.Kill() // it may have ended
	<-s.ended
}

func (s *spawned) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

func (s *spawned) output() string {
	text, _ := os.ReadFile(s.file) // spawn has made it
	return string(text)
}

// plainNode is lpmos up, started by root. Nothing restarts it.
type plainNode struct {
	*spawned    // the latest start
	t           *testing.T
	host        testkit.Network
	binary, dir string
}

func newPlainNode(t *testing.T, binary string) *plainNode {
	// The node's user cannot enter t.TempDir.
	dir, err := os.MkdirTemp("", "lpmos-fault-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := errors.Join(os.Chmod(dir, 0o755), os.Mkdir(dir+"/disk", 0o755)); err != nil {
		t.Fatal(err)
	}
	return &plainNode{t: t, host: testkit.NewNetwork(t), binary: binary, dir: dir}
}

func (n *plainNode) network() testkit.Network { return n.host }
func (n *plainNode) dataDir() string          { return n.dir + "/disk/data" }
func (n *plainNode) log() string              { return n.output() }

func (n *plainNode) configure(yaml string) error {
	return os.WriteFile(n.dir+"/lpmos.yaml", []byte("data_dir: "+n.dataDir()+"\n"+yaml), 0o644)
}

func (n *plainNode) lpmos(args ...string) *exec.Cmd {
	return n.command(n.binary, args...)
}

// command runs a program in the environment of the node's admin.
func (n *plainNode) command(program string, args ...string) *exec.Cmd {
	cmd := n.host.Command(program, args...)
	cmd.Env = []string{"PATH=" + filepath.Dir(n.binary) + ":" + os.Getenv("PATH"), "HOME=" + n.dir,
		"LPMOS_CONFIG=" + n.dir + "/lpmos.yaml"}
	return cmd
}

func (n *plainNode) launch() { n.spawned = spawn(n.t, n.lpmos("up")) }

func (n *plainNode) start() error {
	n.launch()
	return n.awaitReady()
}

func (n *plainNode) awaitReady() error {
	testkit.Wait{Every: lookEvery, Explain: n.log}.Until(n.t, "the node is ready or has ended", func() bool {
		return n.hasEnded() || strings.Contains(n.log(), "node is ready")
	})
	if n.hasEnded() {
		return fmt.Errorf("the node ended with %v:\n%s", n.ProcessState, n.log())
	}
	return nil
}

func (n *plainNode) stop() error {
	if err := n.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	testkit.Wait{Explain: n.log}.Until(n.t, "the node has stopped", n.hasEnded)
	if !n.ProcessState.Success() {
		return fmt.Errorf("the node ended with %v:\n%s", n.ProcessState, n.log())
	}
	return nil
}

func (n *plainNode) processStatus() (string, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Process.Pid))
	return string(text), err
}

// packagedNode is the service of the installed .deb.
type packagedNode struct{ *debianRoot }

// newPackagedNode leaves the host without a node or networks when the test ends.
func newPackagedNode(t *testing.T, d *debianRoot) packagedNode {
	n := packagedNode{d}
	t.Cleanup(func() {
		_, err := d.try("systemctl stop lpmos; rm -rf /var/lib/lpmos")
		const unplug = `for name in lan0 lan1 office spare; do ip link del $name 2>/dev/null || true; done`
		if err := errors.Join(err, n.network().Command("sh", "-ec", unplug).Run()); err != nil {
			t.Error(err)
		}
	})
	return n
}

func (n packagedNode) network() testkit.Network { return testkit.Network{PID: n.init} }
func (n packagedNode) dataDir() string          { return n.dir + "/var/lib/lpmos" }

func (n packagedNode) configure(yaml string) error {
	return os.WriteFile(n.dir+"/etc/lpmos/lpmos.yaml", []byte(yaml), 0o644)
}

func (n packagedNode) start() error {
	_, err := n.try("systemctl start lpmos")
	return err
}

func (n packagedNode) stop() error {
	_, err := n.try("systemctl stop lpmos")
	return err
}

func (n packagedNode) lpmos(args ...string) *exec.Cmd {
	cmd := exec.Command("nsenter", append([]string{"--target", n.init, "--all", "--root", "--wd", "lpmos"}, args...)...)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin", "HOME=/root"}
	return cmd
}

func (n packagedNode) processStatus() (string, error) {
	return n.try("cat /proc/$(systemctl show -P MainPID lpmos)/status")
}

func (n packagedNode) log() string {
	text, _ := n.try("journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID lpmos)") // or why not
	return text
}
