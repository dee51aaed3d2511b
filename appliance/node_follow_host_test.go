package appliance

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/appliance/hostnet"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// cabledHost is a node's host, whose interfaces eN lead to the interfaces cN of a client.
type cabledHost struct {
	*testing.T
	far testkit.Network
	cfg config.Config
}

func newCabledHost(t *testing.T) *cabledHost {
	h := &cabledHost{T: t, far: testkit.NewNetwork(t)}
	h.sh("ip link set lo up")
	h.plug("0", "10.0.0.5/24")
	h.plug("1", "10.0.1.5/24")
	h.plug("2", "10.200.0.1/24")
	flags := map[string]string{"data_dir": t.TempDir(), "listen": "127.0.0.1:0", "cluster_listen": "10.200.0.1:4747"}
	cfg, _, err := config.Load("", func(string) string { return "" }, flags)
	h.check(err)
	cfg.Interfaces = []config.Interface{{Name: "e0", Mode: "dhcp", Range: "10.0.0.100-10.0.0.199"}, {Name: "e1", Mode: "proxy"}}
	cfg.HTTPSBoot = "cluster"
	h.cfg = cfg
	return h
}

func (h *cabledHost) check(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *cabledHost) sh(script string) {
	h.Helper()
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		h.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (h *cabledHost) plug(n, address string) {
	h.Helper()
	h.sh(strings.NewReplacer("#", n, "FAR", h.far.PID, "ADDRESS", address).Replace(`
		ip link add e# type veth peer name c# netns FAR; ip address add ADDRESS dev e#; ip link set e# up
		nsenter -t FAR -n sh -ec 'ip link set c# up; ip address add 10.0.#.1/24 dev c#
			echo 0 | tee /proc/sys/net/ipv4/conf/all/rp_filter > /proc/sys/net/ipv4/conf/c#/rp_filter'`))
}

func (h *cabledHost) start(cfg config.Config) (stop func(), err error) {
	files := fstest.MapFS{}
	for _, name := range []string{pxe.LoaderBIOS, pxe.LoaderUEFI, pxe.LoaderUEFIAll, pxe.LoaderShim, pxe.LoaderGRUB, pxe.FileKernel, pxe.FileInitrd} {
		files[name] = &fstest.MapFile{Data: []byte(name)}
	}
	ctx, cancel := context.WithCancel(h.Context())
	log := readyLog{slog.NewTextHandler(io.Discard, nil), make(chan string, 1)}
	gone := make(chan error, 1)
	go func() { gone <- Run(ctx, cfg, "test", slog.New(log), &Process{BootFiles: files}, Welcome{}) }()
	select {
	case <-log.at:
	case err := <-gone:
		cancel()
		return nil, err
	}
	stop = sync.OnceFunc(func() {
		cancel()
		h.check(<-gone)
	})
	h.Cleanup(stop)
	return stop, nil
}

// awaitDown waits until exactly these interfaces and listen addresses are down, and returns their fixes.
func (h *cabledHost) awaitDown(want ...string) (fixes []string) {
	h.Helper()
	testkit.Until(h, "the services that are down are: "+strings.Join(want, ", "), func() bool {
		view, err := client.AtTheNode(h.cfg.DataDir).Cluster(h.Context())
		h.check(err)
		reports := slices.DeleteFunc(view.Services, func(s types.ServiceHealth) bool {
			return s.Service != service.Network && s.Service != service.Listener
		})
		var down []string
		fixes = nil
		for _, s := range reports {
			if s.State != service.OK {
				down = append(down, s.Subject)
				fixes = append(fixes, s.Fix)
			}
		}
		return len(reports) == 4 && slices.Equal(down, want)
	})
	return fixes
}

// awaitServed waits until a PXE client on a cable gets an offer from the address, and HTTPS boot is served there.
func (h *cabledHost) awaitServed(cable, server string) {
	h.Helper()
	var conn net.PacketConn
	lc := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) (err error) {
		ctlErr := raw.Control(func(fd uintptr) { err = syscall.BindToDevice(int(fd), cable) })
		return errors.Join(ctlErr, err)
	}}
	h.check(h.far.Do(func() (err error) {
		conn, err = lc.ListenPacket(h.Context(), "udp4", ":68")
		return err
	}))
	defer func() { _ = conn.Close() }()
	discover, err := dhcpv4.NewDiscovery(net.HardwareAddr{2, 0, 0, 0, 0, cable[1]}, dhcpv4.WithBroadcast(true),
		dhcpv4.WithOption(dhcpv4.OptClassIdentifier("PXEClient:Arch:00000:UNDI:002001")))
	h.check(err)
	testkit.Until(h, "an offer from "+server, func() bool {
		_, _ = conn.WriteTo(discover.ToBytes(), &net.UDPAddr{IP: net.IPv4bcast, Port: 67}) // the link may not be up yet
		h.check(conn.SetReadDeadline(time.Now().Add(500 * time.Millisecond)))
		packet := make([]byte, 1500)
		n, _, _ := conn.ReadFrom(packet) // a timeout leaves nothing to parse
		offer, err := dhcpv4.FromBytes(packet[:n])
		return err == nil && offer.ServerIdentifier().String() == server
	})
	testkit.Until(h, "a boot certificate for "+server, func() bool {
		secure, err := tls.Dial("tcp", server+":443", &tls.Config{InsecureSkipVerify: true}) // only its address matters
		if err != nil {
			return false
		}
		defer func() { _ = secure.Close() }()
		return secure.ConnectionState().PeerCertificates[0].VerifyHostname(server) == nil
	})
}

// stored returns the record of the stopped node.
func (h *cabledHost) stored() *fleet.Node {
	h.Helper()
	stopped, err := consensus.OpenSurvivor(datadir.Raft(h.cfg.DataDir), slog.New(slog.DiscardHandler))
	h.check(err)
	defer func() { h.check(stopped.Close()) }()
	return stopped.Record()
}

func TestANodeFollowsItsInterfaces(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	testkit.Need(t, "ip", "nsenter")
	if testkit.RanApart(t) {
		return
	}
	h := newCabledHost(t)
	stop, err := h.start(h.cfg)
	h.check(err)
	h.awaitDown()

	h.sh("ip link del e0")
	h.awaitDown("e0")
	h.awaitServed("c1", "10.0.1.5")
	h.plug("0", "10.0.0.6/24")
	h.awaitServed("c0", "10.0.0.6")

	// A proxy can follow into another subnet, but a DHCP range cannot.
	h.sh("ip address flush dev e0; ip address flush dev e1; ip address add 10.8.0.5/24 dev e0; ip address add 10.9.0.5/24 dev e1")
	fix := h.awaitDown("e0")[0]
	h.awaitServed("c1", "10.9.0.5")
	command, _, _ := strings.Cut(strings.ReplaceAll(fix, "sudo ", ""), " (or")
	h.sh(command)
	h.awaitDown()
	h.awaitServed("c0", "10.0.0.6")

	h.sh("ip link set e2 down; nsenter -t " + h.far.PID + " -n ip link set c1 down")
	h.awaitDown("e1", "cluster_listen")
	stop()
	record := h.stored()
	wantURLs, wantNetworks := []string{"http://10.0.0.6:80", "http://10.9.0.5:80"}, []string{"10.0.0.0/24", "10.9.0.0/24"}
	if !slices.Equal(record.BootURLs, wantURLs) || !slices.Equal(record.Networks, wantNetworks) {
		t.Errorf("the record has %v and %v, want %v and %v", record.BootURLs, record.Networks, wantURLs, wantNetworks)
	}
}

func TestANodeStartsWithoutWhatItHasUsed(t *testing.T) {
	testkit.Slow(t)
	testkit.Need(t, "ip", "nsenter")
	for name, change := range map[string]func(file string) error{
		"with its file":    func(string) error { return nil },
		"after an upgrade": os.Remove,
		"with a file that can be neither read nor written": func(file string) error {
			return errors.Join(os.Remove(file), os.MkdirAll(filepath.Join(file, "in the way"), 0o700))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if testkit.RanApart(t) {
				return
			}
			h := newCabledHost(t)
			stop, err := h.start(h.cfg)
			h.check(err)
			h.awaitDown()
			stop()
			h.check(change(filepath.Join(h.cfg.DataDir, hostnet.File)))

			badName, badAddress := h.cfg, h.cfg
			badName.Interfaces = []config.Interface{{Name: "eo", Mode: "proxy"}}
			badAddress.ClusterListen = "10.200.0.11:4747"
			for _, typo := range []config.Config{badName, badAddress} {
				if _, err := h.start(typo); err == nil {
					t.Fatalf("a node started with %v and %s", typo.Interfaces, typo.ClusterListen)
				}
			}

			h.sh("ip link del e0; ip link del e2")
			stop, err = h.start(h.cfg)
			h.check(err)
			h.awaitDown("e0", "cluster_listen")
			h.awaitServed("c1", "10.0.1.5")
			h.plug("0", "10.0.0.5/24")
			h.plug("2", "10.200.0.1/24")
			h.awaitDown()
			h.awaitServed("c0", "10.0.0.5")
			peer, err := net.Dial("tcp", h.cfg.ClusterListen)
			h.check(err)
			h.check(peer.Close())
			stop()
		})
	}
}
