package power

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// The sites of a siteRig.
const (
	headOffice = 0 // n1 in r1, which leads
	branch     = 1 // n2 in r2
)

// siteRig has two sites, whose racks only their own node reaches. The BMC network 10.9.0.0/24 is behind a router.
type siteRig struct {
	*rig
	leader  *Controller
	routers [2]atomic.Pointer[relay.Router]
	racks   [2]sync.Map // "udp 10.9.0.5" → address on loopback
	media   [2]*httptest.Server
}

type echoHost struct{ *host }

func (echoHost) Serial() (io.ReadWriteCloser, error) {
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(far, far) }()
	return near, nil
}

// newSiteRig gives the branch the boot network with that number. The head office has number 1.
func newSiteRig(t *testing.T, branchNetwork int) *siteRig {
	t.Parallel()
	s := &siteRig{}
	cluster := consensustest.NewCluster(t, 2, func(i int, c *consensus.Config) {
		c.Calls = http.HandlerFunc(func(w http.ResponseWriter, call *http.Request) { s.routers[i].Load().ServeHTTP(w, call) })
	})
	s.rig = &rig{Cluster: cluster, t: t, node: cluster.Nodes[headOffice]}
	t.Cleanup(s.running.Wait)
	s.do(fleet.RaiseLevel{Level: fleet.Level})
	for site, network := range []int{1, branchNetwork} {
		name := consensustest.Name(site)
		s.do(fleet.PutNode{Node: fleet.Node{ID: name, Name: name, RegionID: fmt.Sprint("r", site+1), Level: fleet.Level,
			Networks: []string{fmt.Sprintf("10.%d.0.0/24", network)}}})
		s.media[site] = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader("medium-from-"+name))
		}))
		t.Cleanup(s.media[site].Close)
		s.routers[site].Store(s.newRouter(site))
	}
	s.leader = New(Config{Cluster: s.node, Secret: trust.NewSecret(), Log: slog.New(slog.DiscardHandler), Asked: s.asked,
		Contact: func(string) time.Time { return time.Time{} }, Relay: s.routers[headOffice].Load(),
		Medium: func(context.Context, string, netip.Addr) (string, error) {
			return s.media[headOffice].URL + "/medium/" + bmc.MediumPrefix + "code.iso", nil
		}})
	s.leader.waits.scan = 5 * time.Millisecond
	s.leader.waits.status = 10 * time.Millisecond
	s.leader.waits.poll = 1000 * time.Hour
	s.leader.waits.firstStorage = 1000 * time.Hour
	s.leader.pinAt = nil
	s.do(fleet.PutBMCNetwork{Network: netip.MustParsePrefix("10.0.0.0/8"), User: new("admin"), Password: new(s.leader.Seal(password))})
	s.setGap(0)
	s.running.Go(func() { _ = s.leader.Run(t.Context()) })
	return s
}

func (s *siteRig) newRouter(site int) *relay.Router {
	return relay.New(relay.Config{
		Cluster: s.Nodes[site],
		BootURL: func(netip.Addr) string { return s.media[site].URL },
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			loopback, found := s.racks[site].Load(network + " " + netip.MustParseAddrPort(address).Addr().String())
			if !found {
				return nil, syscall.EHOSTUNREACH
			}
			return new(net.Dialer).DialContext(ctx, network, loopback.(string))
		},
		Lookup: func(context.Context, string, string) ([]netip.Addr, error) {
			if site == headOffice {
				return nil, errors.New("no such host")
			}
			return []netip.Addr{netip.MustParseAddr("10.9.0.5")}, nil
		},
	})
}

// plug puts a server that is off into a rack. Its BMC gives the serial, if there is one, and nothing else.
func (s *siteRig) plug(site int, address, serial string) *host {
	h := &host{}
	h.BMC = bmcsim.New(bmcsim.Config{Host: echoHost{h}, User: "admin", Password: password, Serial: serial, UEFI: true,
		BootMedium: func(disc *io.SectionReader) error {
			content, err := io.ReadAll(disc)
			return errors.Join(err, h.set(true, string(content)))
		}})
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	s.check(err)
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	s.check(err)
	s.running.Go(func() { _ = h.ServeIPMI(s.t.Context(), udp) })
	s.running.Go(func() { _ = h.ServeRedfish(s.t.Context(), tcp) })
	s.racks[site].Store("udp "+address, udp.LocalAddr().String())
	s.racks[site].Store("tcp "+address, tcp.Addr().String())
	return h
}

// declare adds the machine at the head office's node, and sets its BMC.
func (s *siteRig) declare(h *host, e fleet.MachineEdit, address string) {
	s.count++
	h.id = fmt.Sprint("m", s.count)
	h.mac = fmt.Sprintf("02:00:00:00:00:%02x", s.count)
	s.hosts.Store(h.mac, h)
	e.NewID = h.id
	e.RegionID = "r1"
	e.MACs = []string{h.mac}
	s.do(fleet.PutMachines{Edits: []fleet.MachineEdit{e}})
	s.do(fleet.PutBMC{MachineID: h.id, Address: &address})
}

func (s *siteRig) ask(h *host, action string) {
	s.Until("the last request ends", func() bool { return s.machine(h).Power.Request == nil })
	s.do(fleet.AskPower{MachineID: h.id, Action: action, Hard: action == fleet.PowerOff})
}

func (s *siteRig) wantUntouched(stranger *host) {
	s.t.Helper()
	if logins := stranger.State().Logins; logins > 0 || stranger.history() != "" {
		s.t.Errorf("the other site's BMC got %d logins and did %q, want nothing", logins, stranger.history())
	}
}

func TestPowerAndConsolesGoThroughTheSitesNode(t *testing.T) {
	for _, address := range []string{"ipmi://10.9.0.5", "redfish://10.9.0.5", "bmc.branch.test"} {
		t.Run(address, func(t *testing.T) {
			s := newSiteRig(t, 2)
			h := s.plug(branch, "10.9.0.5", "")
			stranger := s.plug(headOffice, "10.9.0.5", "")
			s.declare(h, fleet.MachineEdit{Address: new("10.2.0.50")}, address)
			s.ask(h, fleet.PowerOn)
			s.want(h, "disk", "")

			console, err := s.leader.Console(t.Context(), h.id)
			s.check(err)
			_, err = io.WriteString(console, "hello")
			s.check(err)
			echo := make([]byte, 5)
			_, err = io.ReadFull(console, echo)
			s.check(errors.Join(err, console.Close()))
			if string(echo) != "hello" {
				t.Errorf("the console shows %q, want hello", echo)
			}
			s.Until("the BMC's sessions are closed", func() bool { return h.State().Sessions == 0 })
			s.wantUntouched(stranger)
		})
	}
}

func TestABMCReadsItsMediumFromItsOwnSite(t *testing.T) {
	s := newSiteRig(t, 2)
	h := s.plug(branch, "10.9.0.5", "SN-1")
	s.declare(h, fleet.MachineEdit{Serial: "SN-1", Region: new("r2"), BootsBy: new("virtual-media")}, "redfish://10.9.0.5")
	s.want(h, "", "")
	s.do(fleet.AskPower{MachineID: h.id, Action: fleet.PowerOn, Netboot: true})
	s.Until("it starts", h.IsOn)
	if got := h.history(); got != "medium-from-n2" {
		t.Errorf("it started from %q, want medium-from-n2", got)
	}
}

func TestABMCIsNotLookedForAtAnotherSite(t *testing.T) {
	s := newSiteRig(t, 2)
	h := s.plug(branch, "10.9.0.5", "")
	stranger := s.plug(headOffice, "10.9.0.5", "")
	s.declare(h, fleet.MachineEdit{Region: new("r2")}, "ipmi://10.9.0.5")
	s.want(h, "", "")

	s.racks[branch].Clear()
	s.ask(h, fleet.PowerOn)
	if p := s.want(h, "", fleet.ProblemUnreachable); !strings.Contains(p.Text, "node n2") {
		t.Errorf("got %q, want the name of the node that tried", p.Text)
	}
	s.check(s.Stop(branch))
	s.ask(h, fleet.PowerOn)
	if p := s.want(h, "", string(kindDisconnected)); !strings.Contains(p.Text, "region r2") || strings.Contains(p.Hint, "cabling") {
		t.Errorf("got %+v, want the site and no word about cables", p)
	}
	s.wantUntouched(stranger)
}

func TestTheLeaderSwitchesOnlyAVerifiedBMCOfAnotherSitesMachine(t *testing.T) {
	s := newSiteRig(t, 2)
	verified := s.plug(headOffice, "10.9.0.5", "SN-1")
	s.declare(verified, fleet.MachineEdit{Serial: "SN-1", Region: new("r2")}, "ipmi://10.9.0.5")
	s.ask(verified, fleet.PowerOn)
	s.want(verified, "disk", "")

	unverified := s.plug(headOffice, "10.9.0.6", "")
	s.declare(unverified, fleet.MachineEdit{Region: new("r2")}, "ipmi://10.9.0.6")
	s.ask(unverified, fleet.PowerOn)
	p := s.want(unverified, "", fleet.ProblemIdentity)
	s.do(fleet.PutBMC{MachineID: unverified.id, Pin: &p.Seen})
	s.ask(unverified, fleet.PowerOn)
	s.want(unverified, "disk", "")
}

func TestTheLeaderStandsInForANodeThatIsDown(t *testing.T) {
	s := newSiteRig(t, 2)
	h := s.plug(branch, "10.2.0.9", "SN-1")
	s.declare(h, fleet.MachineEdit{Serial: "SN-1"}, "ipmi://10.2.0.9")
	s.want(h, "", "")
	s.check(s.Stop(branch))

	stranger := s.plug(headOffice, "10.2.0.9", "")
	s.ask(h, fleet.PowerOn)
	s.want(h, "", string(kindDisconnected))
	if stranger.IsOn() {
		t.Error("a BMC that is not the machine's was switched")
	}
	routed, _ := s.racks[branch].Load("udp 10.2.0.9")
	s.racks[headOffice].Store("udp 10.2.0.9", routed)
	s.ask(h, fleet.PowerOn)
	s.want(h, "disk", "")
}

// A BMC without IDs contradicts nothing that is known, so only the demand for proof protects its twin.
func TestASubstituteNodeDoesNotSwitchAnUnverifiedBMC(t *testing.T) {
	for _, trusted := range []bool{false, true} {
		t.Run(fmt.Sprint("trusted=", trusted), func(t *testing.T) {
			s := newSiteRig(t, 2)
			h := s.plug(branch, "10.2.0.9", "")
			stranger := s.plug(headOffice, "10.2.0.9", "")
			s.declare(h, fleet.MachineEdit{}, "ipmi://10.2.0.9")
			s.want(h, "", "")
			if trusted {
				s.do(fleet.PutBMC{MachineID: h.id, Pin: new(s.machine(h).Power.Identity.Key())})
				s.want(h, "", "")
			}
			if verified := s.machine(h).Power.Verified; verified != trusted {
				t.Fatalf("got verified %t, want %t", verified, trusted)
			}
			s.check(s.Stop(branch))
			s.ask(h, fleet.PowerOn)
			s.want(h, "", string(kindDisconnected))
			if logins := stranger.State().Logins; logins == 0 || stranger.IsOn() {
				t.Errorf("the other BMC got %d logins and did %q, want it identified and left off", logins, stranger.history())
			}
		})
	}
}

func TestAnUnverifiedBMCIsRefusedWhileASiteWithItsSubnetHasNoNode(t *testing.T) {
	s := newSiteRig(t, 1)
	s.do(fleet.NoteSharing{NodeID: "n1", Subnet: "10.1.0.0/24", OtherID: "n2", OtherSubnet: "10.1.0.0/24", Sharing: fleet.SharingSeparate})
	s.do(fleet.RemoveNode{ID: "n2"})
	h := s.plug(headOffice, "10.9.0.5", "")
	s.declare(h, fleet.MachineEdit{Address: new("10.1.0.50")}, "ipmi://10.9.0.5")
	s.ask(h, fleet.PowerOn)
	p := s.want(h, "", fleet.ProblemIdentity)
	s.do(fleet.PutBMC{MachineID: h.id, Pin: &p.Seen})
	s.ask(h, fleet.PowerOn)
	s.want(h, "disk", "")
}

func TestTheLeaderCallsAReceiverThatOnlyItReaches(t *testing.T) {
	s := newSiteRig(t, 2)
	receiver := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"result":"ok","power":"on","serial":"SN-1"}`)
	}))
	t.Cleanup(receiver.Close)
	s.racks[headOffice].Store("tcp 10.9.0.5", receiver.Listener.Addr().String())
	h := &host{}
	s.declare(h, fleet.MachineEdit{Serial: "SN-1", Region: new("r2")}, "webhook+https://10.9.0.5/m")
	s.do(fleet.PutBMC{MachineID: h.id, Password: new(s.leader.Seal("a secret of sixteen bytes or more"))})
	s.ask(h, fleet.PowerStatus)
	s.want(h, "", "")
}

func TestTwoSitesMayHaveTheSameBMCAddress(t *testing.T) {
	s := newSiteRig(t, 1)
	s.do(fleet.NoteSharing{NodeID: "n1", Subnet: "10.1.0.0/24", OtherID: "n2", OtherSubnet: "10.1.0.0/24", Sharing: fleet.SharingSeparate})
	near := s.plug(headOffice, "10.1.0.9", "")
	far := s.plug(branch, "10.1.0.9", "")
	s.declare(near, fleet.MachineEdit{Region: new("r1")}, "ipmi://10.1.0.9")
	s.declare(far, fleet.MachineEdit{Region: new("r2")}, "ipmi://10.1.0.9")
	s.ask(far, fleet.PowerOn)
	s.ask(far, fleet.PowerOff)
	s.want(far, "disk off", "")
	s.want(near, "", "")
}

func TestWakeOnLANIsSentByTheSitesNode(t *testing.T) {
	s := newSiteRig(t, 2)
	nic, err := net.ListenPacket("udp4", "127.0.0.1:0")
	s.check(err)
	context.AfterFunc(t.Context(), func() { _ = nic.Close() })
	s.racks[branch].Store("udp 10.2.0.255", nic.LocalAddr().String())
	h := &host{}
	s.declare(h, fleet.MachineEdit{Address: new("10.2.0.50")}, fleet.WakeOnLAN)
	s.ask(h, fleet.PowerOn)
	s.want(h, "", "")
	const magicPacket = 6 + 16*6
	if n, _, err := nic.ReadFrom(make([]byte, 512)); n != magicPacket {
		t.Errorf("got %d bytes and %v, want %d", n, err, magicPacket)
	}
}
