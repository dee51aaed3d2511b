package power

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// segment is a BMC network on the loopback interface, with a BMC at each of its six addresses. The first
// three belong to machines, and the others are strangers.
type segment struct {
	*rig
	protocol string
	all      []*host
	addrs    []netip.Addr // of each now
	unplug   []func()
}

const segmentPort = 18623

func newSegment(t *testing.T, protocol string, sharedKey bool, tune func(*Controller)) *segment {
	s := &segment{rig: newRig(t, 1, tune), protocol: protocol}
	addr := netip.AddrFrom4([4]byte{127, byte(1 + rand.N(250)), byte(rand.N(256)), byte(8 * rand.N(32))})
	var sealed people.Secret
	s.node.View(func(st *fleet.State) { sealed = st.BMCNetworks()[0].Password })
	s.do(fleet.PutBMCNetwork{Network: netip.PrefixFrom(addr, 29), User: new("admin"), Password: &sealed})
	for i := range 6 {
		addr = addr.Next()
		h, ids := &host{}, fleet.IDs{Serial: fmt.Sprint("STRANGER", i)}
		if i < 3 {
			consensustest.Server(i+1, s.do)
			h.id = consensustest.MachineID(i + 1)
			ids = s.machine(h).IDs
		}
		for _, mac := range ids.MACs {
			s.hosts.Store(mac, h)
		}
		h.BMC = bmcsim.New(bmcsim.Config{Host: h, User: "admin", Password: password, UUID: ids.UUID, Serial: ids.Serial, UEFI: true, SharedKey: sharedKey})
		s.all, s.addrs, s.unplug = append(s.all, h), append(s.addrs, addr), append(s.unplug, nil)
		s.plug(i)
		if i < 3 {
			s.do(fleet.PutBMC{MachineID: h.id, Address: new(s.address(i))})
			s.want(h, "", "")
		}
	}
	return s
}

func (s *segment) plug(i int) {
	unplug, err := s.all[i].Plug(s.t.Context(), s.addrs[i], segmentPort, segmentPort)
	s.check(err)
	s.unplug[i] = unplug
}

func (s *segment) address(i int) string {
	return fmt.Sprintf("%s://%s:%d", s.protocol, s.addrs[i], segmentPort)
}

// passRound gives each of these BMCs the address of the next.
func (s *segment) passRound(some ...int) {
	before := slices.Clone(s.addrs)
	for n, i := range some {
		s.unplug[i]()
		s.addrs[i] = before[some[(n+1)%len(some)]]
	}
	for _, i := range some {
		s.plug(i)
	}
}

// onlyStartsTheFirst waits until the first machine has netbooted, and checks that nothing else was touched.
func (s *segment) onlyStartsTheFirst() {
	s.t.Helper()
	s.Until("a machine is started", func() bool { return slices.ContainsFunc(s.all, (*host).IsOn) })
	s.want(s.all[0], "netboot", "")
	for i, h := range s.all[1:] {
		if h.history() != "" {
			s.t.Errorf("BMC %d has switched its machine: %s", i+1, h.history())
		}
	}
	s.strangersGotNoLogin()
}

func (s *segment) strangersGotNoLogin() {
	s.t.Helper()
	for _, h := range s.all[4:] {
		if n := h.State().Logins; n != 0 {
			s.t.Errorf("a stranger got %d logins", n)
		}
	}
}

func (s *segment) startTheFirst() {
	s.do(fleet.AskPower{MachineID: s.all[0].id, Action: fleet.PowerOn, Netboot: true})
}

func eachKindOfBMC(t *testing.T, test func(t *testing.T, protocol string, sharedKey bool)) {
	t.Run("redfish", func(t *testing.T) { t.Parallel(); test(t, bmc.Redfish, false) })
	t.Run("shared key", func(t *testing.T) { t.Parallel(); test(t, bmc.Redfish, true) })
	t.Run("ipmi", func(t *testing.T) { t.Parallel(); test(t, bmc.IPMI, false) })
}

func TestBMCsThatPassTheirAddressesRoundAreFollowed(t *testing.T) {
	t.Parallel()
	eachKindOfBMC(t, func(t *testing.T, protocol string, sharedKey bool) {
		s := newSegment(t, protocol, sharedKey, func(*Controller) {})
		s.passRound(0, 1, 2)
		s.startTheFirst()
		s.onlyStartsTheFirst()
		for i, h := range s.all[:3] {
			s.Until("each has its new address", func() bool { return s.machine(h).BMC == s.address(i) })
		}
	})
}

// beforePower is a session in which something happens just before the BMC is told to switch.
type beforePower struct {
	bmc.Driver
	happens func()
}

func (d beforePower) Power(ctx context.Context, a bmc.Action) error {
	d.happens()
	return d.Driver.Power(ctx, a)
}

func TestASwapInTheMiddleOfASessionSwitchesNoOtherMachine(t *testing.T) {
	t.Parallel()
	eachKindOfBMC(t, func(t *testing.T, protocol string, sharedKey bool) {
		if testing.Short() && protocol == bmc.IPMI { // a lost session shows only as seconds of silence
			return
		}
		var pending atomic.Pointer[segment]
		s := newSegment(t, protocol, sharedKey, func(c *Controller) {
			c.open = func(ctx context.Context, target bmc.Target) (bmc.Driver, error) {
				d, err := bmc.Open(ctx, target)
				return beforePower{d, func() {
					if s := pending.Swap(nil); s != nil {
						s.passRound(0, 1)
					}
				}}, err
			}
		})
		pending.Store(s)
		s.startTheFirst()
		s.onlyStartsTheFirst()
	})
}

func TestAKeyIsFoundAtANewAddressAndTheStartGoesOn(t *testing.T) {
	t.Parallel()
	s := newSegment(t, bmc.Redfish, false, func(*Controller) {})
	pin := s.machine(s.all[0]).Power.Pin
	s.passRound(0, 3)
	s.startTheFirst()
	s.onlyStartsTheFirst()
	if m := s.machine(s.all[0]); m.BMC != s.address(0) || m.Power.Pin != pin || s.all[3].State().Logins != 0 {
		t.Errorf("it is on record at %s, and the stranger in its place got %d logins", m.BMC, s.all[3].State().Logins)
	}
}

func TestWithoutAKeyOfItsOwnABMCIsNotSoughtAmongStrangers(t *testing.T) {
	t.Parallel()
	for protocol, sharedKey := range map[string]bool{bmc.Redfish: true, bmc.IPMI: false} {
		var c *Controller
		s := newSegment(t, protocol, sharedKey, func(tuned *Controller) { c = tuned })
		s.passRound(0, 3)
		logins := s.all[0].State().Logins
		s.startTheFirst()
		s.want(s.all[0], "", fleet.ProblemIdentity)
		s.strangersGotNoLogin()
		if len(c.missingByArea()) > 0 || s.all[0].State().Logins != logins || s.all[3].history() != "" {
			t.Errorf("%s: it is sought at addresses that nobody has agreed to, or the stranger was switched", protocol)
		}
	}
}

func TestABMCWithoutAPinGetsNoLoginAtAnotherAddress(t *testing.T) {
	t.Parallel()
	var c *Controller
	s := newSegment(t, bmc.Redfish, false, func(tuned *Controller) { c = tuned })
	m := *s.machine(s.all[0])
	m.Power.Pin = "" // an admin has said to trust the next one
	c.move(t.Context(), sighting{&m, s.addrs[4]})
	s.strangersGotNoLogin()
}

func TestTheSearchForADeadBMCSlowsDown(t *testing.T) {
	t.Parallel()
	const pause = 50 * time.Millisecond
	var last atomic.Value // the address at which a search ends
	ends := make(chan time.Time, 100)
	s := newSegment(t, bmc.Redfish, false, func(c *Controller) {
		c.waits.search = pause
		c.pinAt = func(_ context.Context, _ bmc.Dialer, at netip.AddrPort) string {
			if at.Addr() == last.Load() {
				ends <- time.Now()
			}
			return ""
		}
	})
	last.Store(s.addrs[5])
	s.unplug[0]()
	s.startTheFirst()
	before := <-ends
	for pauses := time.Duration(1); pauses <= 16; pauses *= 2 {
		end := <-ends
		if end.Sub(before) < pauses*pause {
			t.Errorf("a search came after %s, want %s at least", end.Sub(before), pauses*pause)
		}
		before = end
	}
}

func TestASearchBeginsWithWhatIsLikelyAndStaysInItsNetwork(t *testing.T) {
	t.Parallel()
	addr, network := netip.MustParseAddr, netip.MustParsePrefix
	c := New(Config{Leased: func() []netip.Addr { return []netip.Addr{addr("10.1.0.1"), addr("10.0.0.5")} }})
	for _, test := range []struct{ network, subnet, want string }{
		{"10.0.0.0/29", "10.0.0.0/29", "[10.0.0.3 10.0.0.5 10.0.0.1 10.0.0.2 10.0.0.4 10.0.0.6]"},
		{"10.0.0.4/30", "10.0.0.0/24", "[10.0.0.5 10.0.0.4 10.0.0.6 10.0.0.7]"},
		{"10.0.0.0/16", "10.0.0.0/16", "[10.0.0.3 10.0.0.5]"},
		{"224.0.0.0/30", "224.0.0.0/30", "[]"},
	} {
		if got := fmt.Sprint(c.AddressesOf(network(test.network), network(test.subnet), addr("10.0.0.3"))); got != test.want {
			t.Errorf("%s gives %s, want %s", test.network, got, test.want)
		}
	}
}
