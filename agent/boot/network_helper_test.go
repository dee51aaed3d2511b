package boot

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/agent/pin/pintest"
	"golang.org/x/sys/unix"
)

// insideVar marks the copy of a test that runs in a network of its own.
const insideVar = "LPMOS_BOOT_TEST_INSIDE"

// outside runs a copy of the test in a network namespace of its own. There it is false.
func outside(t *testing.T) bool {
	t.Helper()
	if os.Getenv(insideVar) != "" {
		// /sys shows the cards of the network that it was mounted in.
		if err := errors.Join(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""), unix.Mount("sysfs", "/sys", "sysfs", 0, "")); err != nil {
			t.Fatal(err)
		}
		return false
	}
	if testing.Short() {
		t.Skip("waits for links and servers")
	}
	for _, tool := range []string{"dnsmasq", "ip", "nsenter"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("%s is not installed", tool)
		}
	}
	if os.Getuid() != 0 {
		t.Skip("a network namespace needs root")
	}
	t.Parallel()
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), insideVar+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return true
}

// segment is a network behind one card of the machine. Its far end lives in a namespace
// that a process holds open.
type segment struct {
	t     *testing.T
	iface string
	pid   string
}

// newSegment creates a link. The far end is called srv and has the address.
func newSegment(t *testing.T, iface, address string) *segment {
	t.Helper()
	holder := exec.Command("sleep", "300")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	start(t, holder)
	w := &segment{t: t, iface: iface, pid: strconv.Itoa(holder.Process.Pid)}
	run(t, "ip link add "+iface+" type veth peer name srv netns "+w.pid)
	w.run("ip link set lo up")
	w.run("ip addr add " + address + " dev srv")
	w.run("ip link set srv up")
	return w
}

// alsoOf puts a second card on the wire. The far end becomes a bridge, with its address.
func (w *segment) alsoOf(iface, address string) {
	w.t.Helper()
	run(w.t, "ip link add "+iface+" type veth peer name port2 netns "+w.pid)
	for _, command := range []string{
		"addr flush dev srv", "link set srv down", "link set srv name port1", "link add srv type bridge forward_delay 0",
		"link set port1 master srv up", "link set port2 master srv up", "addr add " + address + " dev srv", "link set srv up",
	} {
		w.run("ip " + command)
	}
}

// start runs a program until the test is over, or until it is told to stop.
func start(t *testing.T, cmd *exec.Cmd) (stop func()) {
	t.Helper()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }
	t.Cleanup(stop)
	return stop
}

func run(t *testing.T, command string) {
	t.Helper()
	args := strings.Fields(command)
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v %s", command, err, out)
	}
}

func (w *segment) run(command string) {
	w.t.Helper()
	run(w.t, "nsenter -t "+w.pid+" -n "+command)
}

func (w *segment) card() net.Interface {
	w.t.Helper()
	ifc, err := net.InterfaceByName(w.iface)
	if err != nil {
		w.t.Fatal(err)
	}
	return *ifc
}

// dnsmasq gives addresses of 10.77.0.0/24 unless told otherwise.
func (w *segment) dnsmasq(options ...string) (stop func()) {
	w.t.Helper()
	if !strings.Contains(strings.Join(options, " "), "--dhcp-range") {
		options = append(options, "--dhcp-range=10.77.0.100,10.77.0.150,10m")
	}
	args := append([]string{"-t", w.pid, "-n", "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--port=0", "--interface=srv", "--bind-interfaces",
		"--dhcp-authoritative", "--no-ping", "--pid-file=", "--user=root", "--dhcp-leasefile=" + filepath.Join(w.t.TempDir(), "leases")}, options...)
	return start(w.t, exec.Command("nsenter", args...))
}

// listen opens the node's port in the network.
func (w *segment) listen() (l net.Listener) {
	w.t.Helper()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlock: the thread ends in the other namespace
		ns, err := os.Open(fmt.Sprintf("/proc/%s/ns/net", w.pid))
		if err == nil {
			defer ns.Close()
			err = unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET)
		}
		if err == nil {
			l, err = net.Listen("tcp4", ":"+nodeURL[strings.LastIndex(nodeURL, ":")+1:])
		}
		done <- err
	}()
	if err := <-done; err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = l.Close() })
	return l
}

// node runs a node of the cluster in the network.
func (w *segment) node(c *pintest.Cluster) (stop func()) {
	w.t.Helper()
	s := &httptest.Server{Listener: w.listen(), Config: &http.Server{Handler: http.NotFoundHandler()}}
	c.Start(s)
	w.t.Cleanup(s.Close)
	return s.Close
}
