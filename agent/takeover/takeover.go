// Package takeover switches a machine from a running Linux to the boot image, with a clean shutdown and kexec. It runs
// every possible check first. It writes to no disk: the new agent must request permission to write, as any agent does.
package takeover

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/transport"
	"github.com/lpmos/lpmos/agent/wire"
)

// System is the running Linux.
type System interface {
	// Check says why it cannot be taken over at all.
	Check() error
	Inventory() wire.Inventory
	// Devices says how it drives the hardware of its inventory.
	Devices(inv wire.Inventory) Devices
	// Uplink describes the link that leads from one of its addresses to a node, or to the SSH client.
	Uplink(from, node netip.Addr) (wire.Uplink, error)
	// HostStorage says how it uses the disks of its inventory.
	HostStorage(inv wire.Inventory) *wire.HostStorage
	// HostNetwork is its whole network configuration, and the SSH session that this process serves.
	HostNetwork() (*wire.HostNetwork, error)
	// TryKernel loads a kernel and drops it again.
	TryKernel(kernel, initrd *os.File) error
	// StartKernel returns when the shutdown has begun. After an error, no kernel is loaded.
	StartKernel(kernel, initrd *os.File, args string) error
}

// session keeps the boot image between the review and the approval.
type session struct {
	system         System
	in             *bufio.Reader
	answers        *json.Encoder
	kernel, initrd *os.File
	drivers        wire.BootDrivers
}

// Serve answers requests until its input ends, or the system is on its way down.
func Serve(system System, in io.Reader, out io.Writer) error {
	s := &session{system: system, in: bufio.NewReader(in), answers: json.NewEncoder(out)}
	defer s.dropFiles()
	if _, err := fmt.Fprintln(out, wire.TakeoverGreeting); err != nil {
		return err
	}
	requests := json.NewDecoder(s.in)
	for {
		var req wire.TakeoverRequest
		err := requests.Decode(&req)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		answer, refusal := s.answer(req)
		if refusal != nil {
			answer = wire.TakeoverAnswer{Refusal: refusal.Error(), Unreachable: errors.As(refusal, new(unreachableError))}
		}
		if cause, isKexec := errors.AsType[kexecError](refusal); isKexec {
			answer.Refusal += "; " + cause.nextStep(req.Relay)
		}
		err = s.answers.Encode(answer)
		if err != nil || refusal == nil && req.Start != nil {
			return err
		}
	}
}

func (s *session) answer(req wire.TakeoverRequest) (a wire.TakeoverAnswer, err error) {
	if err := s.system.Check(); err != nil {
		return a, err
	}
	a.Inventory = s.system.Inventory()
	a.Hostname, _ = os.Hostname() // it only suggests a name
	network, err := s.system.HostNetwork()
	if err != nil {
		return a, err
	}
	if req.Relay {
		err = s.useRelay(network, &a)
	} else {
		err = s.findNode(req, network, &a)
	}
	if err != nil {
		return a, err
	}
	a.Inventory.Host = &wire.Host{Storage: s.system.HostStorage(a.Inventory), Network: network}
	devices := s.system.Devices(a.Inventory)
	a.Notes = hiddenNotes(devices.Hidden)
	a.BareRoot = devices.BareRoot
	if err := checkDrivers(&a, devices, s.drivers); err != nil {
		return a, err
	}
	if req.Start == nil {
		return a, s.system.TryKernel(s.kernel, s.initrd)
	}
	if err := compare(*req.Start, a.Inventory); err != nil {
		return a, err
	}
	args := withSkipped(quickStartArgs(a.Inventory)+req.Start.Args, devices.Hidden)
	if req.Relay {
		args = fmt.Sprintf("%s=%d %s", wire.RelayPortArg, network.Session.Port, args)
	}
	if req.Relay && req.FollowsLease && a.Inventory.Uplink.Address == "" {
		args = fmt.Sprintf("%s=%s %s", wire.RelayAddressArg, network.Session.Address, args)
	}
	return a, s.system.StartKernel(s.kernel, s.initrd, args)
}

// quickStartArgs shorten the downtime. They go before the operator's kernel arguments, which thus override them.
func quickStartArgs(inv wire.Inventory) string {
	// The hash tells the agent that no more disks are coming, but it leaves out the removable ones.
	if !slices.ContainsFunc(inv.Disks, func(d wire.Disk) bool { return d.Removable }) {
		return "lpmos.inventory=" + inv.Hash() + " "
	}
	return ""
}

// compare spares a shutdown after which the approval would be void.
func compare(approved wire.TakeoverStart, inv wire.Inventory) error {
	if inv.Hash() != approved.InventoryHash {
		return errors.New("this is not the approved machine, or its hardware changed after approval")
	}
	for _, was := range approved.Disks {
		isSame := func(d wire.Disk) bool {
			return d.ID() == was.DiskID && plain.JSON(d.Contents) == plain.JSON(was.Contents)
		}
		if !slices.ContainsFunc(inv.Disks, isSame) {
			return fmt.Errorf("the contents of disk %s changed after the review", was.DiskID)
		}
	}
	if inv.Uplink.Args() != approved.Uplink.Args() {
		return fmt.Errorf("the host's network configuration changed after the review and is now %s", inv.Uplink)
	}
	return nil
}

// findNode notes in the answer the first node that answers over a link which the agent can set up again.
func (s *session) findNode(req wire.TakeoverRequest, network *wire.HostNetwork, a *wire.TakeoverAnswer) error {
	cluster, err := pin.Parse(req.Pin)
	if err != nil {
		return err
	}
	trust := pin.NewVerifier(cluster, func() time.Time { return time.Unix(req.Time, 0) })
	var faults []string
	var runsNode, lacksImage bool
	for _, node := range req.Nodes {
		from, to, err := s.visit(trust, node, a.Inventory.CPU.Arch)
		var uplink wire.Uplink
		if err == nil {
			runsNode = runsNode || from == to
			uplink, err = s.system.Uplink(from, to)
		}
		if err == nil {
			a.Node, a.IP, a.Inventory.Uplink = node, from.String(), &uplink
			return nil
		}
		faults = append(faults, node+": "+err.Error())
		lacksImage = lacksImage || errors.Is(err, errNoBootImage)
	}
	refusal := fmt.Errorf("the agent would be unable to reach any node from this host (%s); the host needs a direct IPv4 route to the node, "+
		"with no NAT or firewall in front of the node's boot port", strings.Join(faults, "; "))
	if runsNode || lacksImage { // a relay would not help
		return refusal
	}
	if _, err := s.relayUplink(network); err != nil {
		return fmt.Errorf("%w; --relay works without this route, but %w", refusal, err)
	}
	return unreachableError{refusal}
}

// visit has a node prove itself, fetches the boot image, and returns both addresses.
func (s *session) visit(trust *pin.Verifier, node, arch string) (from, to netip.Addr, err error) {
	const silence = 20 * time.Second
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: silence}, "tcp4", strings.TrimPrefix(node, "https://"), trust.Config())
	if err != nil {
		return from, to, err
	}
	from, to = addrOf(conn.LocalAddr()), addrOf(conn.RemoteAddr())
	_ = conn.Close()
	client := transport.New(trust.Config(), silence, nil)
	defer client.Close()
	get := func(path string) (*http.Response, error) {
		return client.Do(context.Background(), nil, http.MethodGet, node+path, nil)
	}
	return from, to, s.fetchBootImage(get, arch)
}

// getter requests a path from one node.
type getter func(path string) (*http.Response, error)

var errNoBootImage = errors.New("the node has no boot image for this machine")

// fetchBootImage does nothing if the image is already here.
func (s *session) fetchBootImage(get getter, arch string) (err error) {
	if s.initrd != nil {
		return nil
	}
	s.dropFiles() // all have to come from one node
	s.drivers, err = fetchDrivers(get, wire.KexecPath+arch+"/drivers")
	if err == nil {
		s.kernel, err = fetch(get, wire.KexecPath+arch+"/kernel")
	}
	if err == nil {
		s.initrd, err = fetch(get, wire.KexecPath+arch+"/initrd")
	}
	return err
}

func addrOf(a net.Addr) netip.Addr { return a.(*net.TCPAddr).AddrPort().Addr().Unmap() }

func fetchDrivers(get getter, path string) (drivers wire.BootDrivers, err error) {
	resp, err := get(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	switch resp.StatusCode {
	case http.StatusNotFound:
		return nil, fmt.Errorf("%w (%s)", errNoBootImage, resp.Status)
	case http.StatusOK:
		err = json.NewDecoder(resp.Body).Decode(&drivers)
		return drivers, err
	}
	return nil, fmt.Errorf("the node failed to list the drivers in its boot image (%s)", resp.Status)
}

// fetch returns a file in memory that has no name, so that nothing is left behind however this process ends.
func fetch(get getter, path string) (*os.File, error) {
	resp, err := get(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%w (%s)", errNoBootImage, resp.Status)
	}
	out, err := os.CreateTemp("/dev/shm", "lpmos")
	if err != nil {
		return nil, err
	}
	defer func() { _ = out.Close() }() // the kernel refuses a file that is open for writing
	if err := os.Remove(out.Name()); err != nil {
		return nil, err
	}
	if _, err := io.Copy(out, resp.Body); err != nil {
		return nil, err
	}
	return os.Open(fmt.Sprint("/proc/self/fd/", out.Fd()))
}

func (s *session) dropFiles() {
	_, _ = s.kernel.Close(), s.initrd.Close() // either may be nil
	s.kernel, s.initrd = nil, nil
}
