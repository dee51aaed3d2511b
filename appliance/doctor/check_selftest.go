package doctor

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/lease"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// The self-test boots a simulated machine from a temporary node, with the code and files of this
// binary. Each is a process in its own network namespace, connected by a veth pair:
//
//	this process                 waits for the answer
//	  self-test node             DHCP, TFTP and HTTP at 192.0.2.1
//	    self-test machine        firmware in Go (pxeclient), BIOS and then UEFI
//
// They are separate processes because a namespace belongs to a thread, and DHCP, TFTP and HTTP open
// sockets on any thread. Neither can see the host's network.

const (
	selfTestTime = 30 * time.Second
	nodeEnd      = "lpmos0"
	machineEnd   = "lpmos1"
)

// TEST-NET-1 (RFC 5737), which no real network uses.
var (
	selfNetwork = netip.MustParsePrefix("192.0.2.1/24")
	selfRange   = lease.Range{First: netip.MustParseAddr("192.0.2.100"), Last: netip.MustParseAddr("192.0.2.199")}
)

// selfTested is the self-test's standard output.
type selfTested struct {
	Broken string            `json:"broken,omitempty"` // why it could not run, through no fault of the node
	Boots  map[string]string `json:"boots,omitempty"`  // by shape: how it went
	Faults map[string]string `json:"faults,omitempty"` // by shape: where it ended
}

// selfTest runs the self-test. inner are the arguments that run this program as one of its processes.
func selfTest(ctx context.Context, inner []string) selfTested {
	if len(inner) == 0 {
		return selfTested{Broken: "not requested"}
	}
	if os.Geteuid() != 0 {
		return selfTested{Broken: "creating the test network requires root"}
	}
	dir, err := os.MkdirTemp("", "lpmos-doctor-") // for its leases
	if err != nil {
		return selfTested{Broken: "/tmp or TMPDIR must be writable: " + err.Error()}
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(ctx, selfTestTime)
	defer cancel()
	var out, said bytes.Buffer
	cmd := innerCommand(ctx, append(inner, "node", dir))
	cmd.Stdout, cmd.Stderr = &out, &said
	err = runAndWait(cmd)
	var t selfTested
	if json.Unmarshal(out.Bytes(), &t) == nil {
		return t
	}
	switch {
	case errors.Is(err, syscall.EPERM), errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EINVAL):
		return selfTested{Broken: "this host does not allow new network namespaces: " + err.Error()}
	case ctx.Err() != nil:
		return selfTested{Broken: fmt.Sprintf("timed out after %s", selfTestTime)}
	}
	return selfTested{Broken: strings.TrimSpace(fmt.Sprintf("the test process failed (%v): %s", err, lastLine(said.String())))}
}

// innerCommand is this program again, in a network namespace of its own.
func innerCommand(ctx context.Context, args []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "/proc/self/exe", args...)
	cmd.Args[0] = os.Args[0] // the test binary dispatches on this name
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	return cmd
}

// runAndWait holds on to the thread that started the child, which is killed when that thread exits.
func runAndWait(cmd *exec.Cmd) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return cmd.Run()
}

// SelfTest is the main function of the self-test's processes.
func SelfTest(ctx context.Context, inner, args []string, files fs.FS, stdin io.Reader, stdout io.Writer) error {
	// This creates links and addresses, so it must never run in the caller's own namespace.
	if lo, err := netlink.LinkByName("lo"); err != nil || lo.Attrs().Flags&net.FlagUp != 0 {
		return errors.Join(errors.New("this command is internal to lpmos doctor, which runs it in a new network namespace"), err)
	}
	switch {
	case len(args) == 2 && args[0] == "node":
		return selfNode(ctx, inner, args[1], files, stdout)
	case len(args) == 1 && args[0] == "machine":
		return selfMachine(ctx, files, stdin, stdout)
	}
	return errors.New("this command is internal to lpmos doctor")
}

// selfNode builds the cable, serves its end, and lets the machine boot at the other.
func selfNode(ctx context.Context, inner []string, dir string, files fs.FS, stdout io.Writer) error {
	broken := func(err error) error { return json.NewEncoder(stdout).Encode(selfTested{Broken: err.Error()}) }
	machine := innerCommand(ctx, append(inner, "machine"))
	machine.Stdout, machine.Stderr = stdout, os.Stderr
	begin, err := machine.StdinPipe()
	if err != nil {
		return err
	}
	runtime.LockOSThread() // the machine lives as long as this thread does
	if err := machine.Start(); err != nil {
		return broken(fmt.Errorf("cannot create a second network namespace: %w", err))
	}
	defer machine.Process.Kill() //nolint:errcheck // it has ended, if all went well
	if err := cable(machine.Process.Pid); err != nil {
		return broken(err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	failed, err := serveSelf(ctx, dir, files)
	if err != nil {
		return broken(err)
	}
	if err := begin.Close(); err != nil { // the machine begins
		return broken(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- machine.Wait() }()
	select {
	case err := <-ended:
		return err
	case err := <-failed:
		return broken(fmt.Errorf("the test node failed: %w", err))
	}
}

// cable creates a veth pair from here to the namespace of a process.
func cable(pid int) error {
	attrs := netlink.NewLinkAttrs()
	attrs.Name = nodeEnd
	err := netlink.LinkAdd(&netlink.Veth{LinkAttrs: attrs, PeerName: machineEnd, PeerNamespace: netlink.NsPid(pid)})
	if err != nil {
		return fmt.Errorf("cannot create a veth pair: %w", err)
	}
	return linkUp(nodeEnd, selfNetwork)
}

// linkUp brings up lo and a link, and gives the link the address if it is valid.
func linkUp(name string, address netip.Prefix) error {
	for _, n := range []string{"lo", name} {
		l, err := netlink.LinkByName(n)
		if err == nil {
			err = netlink.LinkSetUp(l)
		}
		if err != nil {
			return fmt.Errorf("cannot bring up %s: %w", n, err)
		}
	}
	if !address.IsValid() {
		return nil
	}
	return addAddress(name, address)
}

func addAddress(name string, address netip.Prefix) error {
	l, err := netlink.LinkByName(name)
	if err == nil {
		err = netlink.AddrReplace(l, &netlink.Addr{IPNet: &net.IPNet{IP: address.Addr().AsSlice(), Mask: net.CIDRMask(address.Bits(), 32)}})
	}
	if err != nil {
		return fmt.Errorf("cannot configure %s with address %s: %w", name, address, err)
	}
	return nil
}

// serveSelf serves the near end like a node with no known machines.
func serveSelf(ctx context.Context, dir string, files fs.FS) (failed <-chan error, err error) {
	loaded, err := bootfile.LoadFiles(files)
	if err != nil {
		return nil, err
	}
	var key [32]byte
	rand.Read(key[:]) //nolint:errcheck // never fails
	boot, err := netboot.New(netboot.Config{
		Interfaces: []netboot.Interface{{Name: nodeEnd, Mode: netboot.ModeDHCP, Range: selfRange}},
		DataDir:    dir, BootPort: 80, Files: loaded, Fleet: emptyFleet{}, Log: slog.New(slog.DiscardHandler),
		Pin: "selftest", Claim: func(string, netip.Addr) (string, error) { return "selftest", nil }, PathKey: key,
	})
	if err != nil {
		return nil, err
	}
	web, err := net.Listen("tcp4", netip.AddrPortFrom(selfNetwork.Addr(), 80).String())
	if err != nil {
		return nil, errors.Join(err, boot.Close())
	}
	ends := make(chan error, 2)
	go func() { ends <- boot.Run(ctx) }()
	go func() { ends <- (&http.Server{Handler: boot.Handler(), ReadHeaderTimeout: time.Second}).Serve(web) }()
	select {
	case <-boot.Ready():
		return ends, nil
	case err := <-ends:
		return nil, err
	}
}

// emptyFleet knows no machines, so all of them boot the agent.
type emptyFleet struct{}

func (emptyFleet) Decide(context.Context, netboot.Machine) netboot.Decision {
	return netboot.Decision{Action: pxe.BootAgent, Reason: "this is a self-test"}
}
func (emptyFleet) BootServed(context.Context, netboot.Machine, netboot.Decision) error { return nil }
func (emptyFleet) Address(string) (netip.Addr, bool)                                   { return netip.Addr{}, false }
func (emptyFleet) Taken(netip.Addr) bool                                               { return false }

// selfMachine boots, once as each firmware, when its standard input ends.
func selfMachine(ctx context.Context, files fs.FS, stdin io.Reader, stdout io.Writer) error {
	if _, err := io.Copy(io.Discard, stdin); err != nil {
		return err
	}
	t := selfTested{Boots: map[string]string{}, Faults: map[string]string{}}
	if err := linkUp(machineEnd, netip.Prefix{}); err != nil {
		t.Broken = err.Error()
		return json.NewEncoder(stdout).Encode(t)
	}
	for i, shape := range []pxeclient.Shape{pxeclient.BIOS, pxeclient.UEFI} {
		how, err := selfBoot(ctx, shape, byte(i), files)
		if err != nil {
			t.Faults[string(shape)] = err.Error()
			continue
		}
		t.Boots[string(shape)] = how
	}
	return json.NewEncoder(stdout).Encode(t)
}

// selfBoot boots from power-on to the kernel, and compares the files with this binary's.
func selfBoot(ctx context.Context, shape pxeclient.Shape, last byte, files fs.FS) (string, error) {
	socket, err := pxeclient.OpenWire(ctx, machineEnd, func(_ context.Context, p netip.Prefix) error { return addAddress(machineEnd, p) })
	if err != nil {
		return "", err
	}
	defer socket.Close()
	link := socket.Client()
	defer link.Close()
	began := time.Now()
	c := pxeclient.Client{Shape: shape, MAC: net.HardwareAddr{2, 0, 0, 0, 0, last}, UUID: [16]byte{15: last + 1}, Net: link,
		Timeout: 200 * time.Millisecond, Retries: 30} // a cable that was just plugged in loses the first packet
	got, err := c.Boot(ctx)
	if err != nil {
		return "", err
	}
	if got.Outcome != pxeclient.Kernel {
		return "", fmt.Errorf("the boot script ended with %s instead of loading the agent kernel", got.Outcome)
	}
	for _, f := range []struct {
		name string
		have []byte
	}{{got.Firmware.File, got.NBP}, {pxe.FileKernel, got.Kernel}, {pxe.FileInitrd, got.Initrd}} {
		want, err := fs.ReadFile(files, f.name)
		if err != nil {
			return "", err
		}
		if !bytes.Equal(f.have, want) {
			return "", fmt.Errorf("the download of %s (%d bytes) does not match the original file", f.name, len(f.have))
		}
	}
	return fmt.Sprintf("got address %s, loaded %s (%d bytes) over TFTP, then the script, %s (%d bytes) and %s over HTTP, in %.1f s",
		got.Loader.Addr.Addr(), got.Firmware.File, len(got.NBP), pxe.FileKernel, len(got.Kernel), pxe.FileInitrd, time.Since(began).Seconds()), nil
}

func lastLine(s string) string {
	s = strings.TrimSpace(s)
	return s[strings.LastIndexByte(s, '\n')+1:]
}
