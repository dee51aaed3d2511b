package takeover

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/pin/pintest"
	"github.com/lpmos/lpmos/agent/tunnel"
	"github.com/lpmos/lpmos/agent/wire"
)

// rentedHost has a static address on eno3, a lease and a static address on eno1, and a VPN.
type rentedHost struct {
	linux
	sshConnection string
	initrd        []byte
	args          string
}

func (*rentedHost) Check() error                  { return nil }
func (*rentedHost) Inventory() wire.Inventory     { return wire.Inventory{CPU: wire.CPU{Arch: "amd64"}} }
func (*rentedHost) TryKernel(_, _ *os.File) error { return nil }

func (h *rentedHost) HostNetwork() (*wire.HostNetwork, error) {
	links := []wire.HostLink{{Name: "eno1", DHCP: true, Addresses: []string{"10.3.0.8/24"}}}
	return &wire.HostNetwork{Session: parseSession(h.sshConnection), Links: links}, nil
}

func (h *rentedHost) Uplink(from, to netip.Addr) (wire.Uplink, error) {
	const protocolDHCP = 16
	prefix := netip.MustParsePrefix
	return h.describe(kernelNetwork{
		addresses: []address{{link: "eno3", prefix: prefix("192.0.2.7/24")}, {link: "wg0", prefix: prefix("10.9.0.2/24")},
			{link: "eno1", prefix: prefix("10.3.0.9/24"), leased: true}, {link: "eno1", prefix: prefix("10.3.0.8/24")}},
		routes: []route{{link: "eno3", to: prefix("0.0.0.0/0"), via: netip.MustParseAddr("192.0.2.1")},
			{link: "wg0", to: prefix("10.9.0.0/24")}, {link: "eno1", to: prefix("10.3.0.0/16"), protocol: protocolDHCP}},
	}, from, to)
}

func (h *rentedHost) StartKernel(_, initrd *os.File, args string) (err error) {
	h.args = args
	h.initrd, err = io.ReadAll(initrd)
	return err
}

// playCLI starts a takeover, and returns a function that sends it a request. node serves the boot image.
func playCLI(t *testing.T, host System, node http.HandlerFunc) func(wire.TakeoverRequest) wire.TakeoverAnswer {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cluster := pintest.New(t)
	server := cluster.Server(node)
	dial := func(context.Context) (io.ReadWriteCloser, error) {
		return net.Dial("tcp", server.Listener.Addr().String())
	}
	ssh, remote := net.Pipe()
	t.Cleanup(func() { _ = ssh.Close() })
	go func() { _, _ = Serve(host, remote, remote), remote.Close() }()
	_, err := io.CopyN(io.Discard, ssh, int64(len(wire.TakeoverGreeting)+1))
	check(err)
	answers := json.NewDecoder(ssh)
	return func(req wire.TakeoverRequest) wire.TakeoverAnswer {
		req.Pin, req.Time = cluster.Pin().String(), time.Now().Unix()
		check(json.NewEncoder(ssh).Encode(req))
		for {
			var answer wire.TakeoverAnswer
			check(answers.Decode(&answer))
			if answer.Fetch == "" {
				return answer
			}
			check(tunnel.SendFile(t.Context(), ssh, dial, req, answer.Fetch))
		}
	}
}

func TestTheBootImageComesThroughTheSSHSession(t *testing.T) {
	host := &rentedHost{linux: server(t), sshConnection: "203.0.113.5 50000 192.0.2.7 2222"}
	file := func(path string) string { return "{}" + strings.Repeat("\n"+path, 10_000) }
	ask := playCLI(t, host, func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, file(r.URL.Path)) })

	survey := ask(wire.TakeoverRequest{Relay: true})
	if survey.IP != "192.0.2.7" || survey.Node != wire.RelayNode || survey.Inventory.Uplink.Gateway != "192.0.2.1" {
		t.Fatalf("survey: %+v", survey)
	}
	start := wire.TakeoverStart{InventoryHash: survey.Inventory.Hash(), Uplink: *survey.Inventory.Uplink, Args: "lpmos.relay_key=k"}
	answer := ask(wire.TakeoverRequest{Relay: true, Start: &start})
	cmd := boot.ParseCmdline(host.args)
	if cmd.RelayPort != 2222 || cmd.RelayKey != "k" || string(host.initrd) != file("/kexec/amd64/initrd") {
		t.Errorf("refusal %q, arguments %q, initrd of %d bytes", answer.Refusal, host.args, len(host.initrd))
	}
}

func TestARelayIsOfferedOnlyWhereItWorks(t *testing.T) {
	const works = "no boot image" // the step after the network
	for session, want := range map[string]string{
		"203.0.113.5 50000 192.0.2.7 22":   works,
		"10.3.1.1 50000 10.3.0.9 22":       works,
		"10.3.1.1 50000 10.3.0.8 22":       "the DHCP-assigned address",
		"2001:db8::5 50000 2001:db8::7 22": "requires IPv4",
		"127.0.0.1 50000 127.0.0.1 22":     "from the host itself",
		"10.9.0.1 50000 10.9.0.2 22":       "unsupported interface wg0",
		"":                                 "SSH_CONNECTION",
	} {
		ask := playCLI(t, &rentedHost{linux: server(t), sshConnection: session}, http.NotFound)
		relayed, direct := ask(wire.TakeoverRequest{Relay: true}), ask(wire.TakeoverRequest{})
		if !strings.Contains(relayed.Refusal, want) || relayed.Unreachable {
			t.Errorf("%q: got %q, want %q", session, relayed.Refusal, want)
		}
		if direct.Unreachable != (want == works) {
			t.Errorf("%q: unreachable is %t with %q", session, direct.Unreachable, direct.Refusal)
		}
	}
}

func TestAHostGetsOnlyTheBootImage(t *testing.T) {
	for _, path := range []string{"/manifest/x", "/kexec/../manifest/x", "//elsewhere/kexec/x"} {
		err := tunnel.SendFile(t.Context(), io.Discard, nil, wire.TakeoverRequest{}, path)
		if err == nil || !strings.Contains(err.Error(), "not part of the boot image") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

// refusingHost cannot boot the agent.
type refusingHost struct {
	linux
	cause error
}

func (h refusingHost) Check() error { return explain(h.cause) }

func TestARelayedRefusalNeedsNoRouteToANode(t *testing.T) {
	for cause, want := range map[error]string{syscall.ENOSYS: "provider's rescue system", syscall.EKEYREJECTED: "turn Secure Boot off"} {
		ask := playCLI(t, refusingHost{cause: cause}, http.NotFound)
		relayed := ask(wire.TakeoverRequest{Relay: true}).Refusal
		if !strings.Contains(relayed, want) || strings.Contains(relayed, "--restart") {
			t.Errorf("%v: got %q, want %q and no --restart", cause, relayed, want)
		}
		if direct := ask(wire.TakeoverRequest{}).Refusal; !strings.Contains(direct, "--restart") {
			t.Errorf("%v: got %q without the relay, want --restart", cause, direct)
		}
	}
}
