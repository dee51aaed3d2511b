package netboot

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/pxeclient"
	"github.com/lpmos/lpmos/netboot/tftp"
)

const (
	mac6         = "52:54:00:ab:cd:01"
	attachedAddr = "2001:db8:1:0:5054:ff:feab:cd01"
	relayedAddr  = "2001:db8:9:0:5054:ff:feab:cd01"
	linkLocal6   = "fe80::5054:ff:feab:cd01"
)

var (
	hw6       = net.HardwareAddr{0x52, 0x54, 0, 0xab, 0xcd, 1}
	networks6 = []netip.Prefix{netip.MustParsePrefix("2001:db8:1::/64"), netip.MustParsePrefix("2001:db8:9::/64")}
)

// setup6 is a dual-stack server without sockets.
type setup6 struct {
	*setup
	link6 link
}

func newSetup6(t testing.TB, change ...func(*Interface)) setup6 {
	in := testInterface(ModeDHCP)
	in.IPv6 = networks6
	for _, c := range change {
		c(&in)
	}
	s := newSetupAt(t, in, "10.77.0.1/24", nil)
	s.cfg.Files = withStub(t)
	return setup6{s, link{Interface: in, index: 1, mac: s.link.mac, addr: netip.MustParseAddr("2001:db8:1::1"), subnet: networks6[0]}}
}

func solicit6(t testing.TB, shape pxeclient.Shape, change ...dhcpv6.Modifier) *dhcpv6.Message {
	t.Helper()
	msg, err := (&pxeclient.Client{Shape: shape}).Solicit()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range change {
		c(msg)
	}
	return msg
}

func relay6(t testing.TB, inner dhcpv6.DHCPv6, linkAddr, peer string, options ...dhcpv6.Option) *dhcpv6.RelayMessage {
	t.Helper()
	relay, err := dhcpv6.EncapsulateRelay(inner, dhcpv6.MessageTypeRelayForward, net.ParseIP(linkAddr), net.ParseIP(peer))
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range options {
		relay.AddOption(o)
	}
	return relay
}

// send returns the response as the client gets it, or nil. A relay's packets come from a router, and others from hw6.
func (s setup6) send(t testing.TB, packet dhcpv6.DHCPv6) *dhcpv6.Message {
	t.Helper()
	from, frameMAC, wantPort := netip.MustParseAddr(linkLocal6), hw6, uint16(546)
	if packet.IsRelay() {
		from, frameMAC, wantPort = netip.MustParseAddr("2001:db8:1::fe"), nil, 547
	}
	b, port := s.dhcp6(s.link6).respond(t.Context(), packet.ToBytes(), from, frameMAC)
	if b == nil {
		return nil
	}
	reply, err := dhcpv6.FromBytes(b)
	if err != nil || port != wantPort || reply.IsRelay() != packet.IsRelay() {
		t.Fatalf("response %v to port %d: %v", reply, port, err)
	}
	msg, err := reply.GetInnerMessage()
	if err != nil {
		t.Fatal(err)
	}
	return msg
}

// request sends the Request that follows a Solicit, and returns the boot URL.
func (s setup6) request(t testing.TB, shape pxeclient.Shape, relayed bool) string {
	t.Helper()
	msg := solicit6(t, shape, dhcpv6.WithServerID(s.dhcp6(s.link6).id))
	msg.MessageType = dhcpv6.MessageTypeRequest
	var packet dhcpv6.DHCPv6 = msg
	if relayed {
		packet = relay6(t, msg, "2001:db8:9::fe", linkLocal6)
	}
	reply := s.send(t, packet)
	if reply == nil || reply.MessageType != dhcpv6.MessageTypeReply {
		t.Fatalf("response: %v", reply)
	}
	return reply.Options.BootFileURL()
}

func (s setup6) dropKinds() (kinds []string) {
	for _, d := range s.Drops() {
		kinds = append(kinds, d.Kind)
	}
	return kinds
}

func TestDHCPv6AnswersOnlyFirmwareWhoseMACItKnows(t *testing.T) {
	t.Parallel()
	firmware := func(change ...dhcpv6.Modifier) *dhcpv6.Message { return solicit6(t, pxeclient.UEFI, change...) }
	system := firmware(func(m dhcpv6.DHCPv6) {
		m.(*dhcpv6.Message).Options.Del(dhcpv6.OptionVendorClass)
		m.(*dhcpv6.Message).Options.Del(dhcpv6.OptionClientArchType)
	})
	otherNIC := &dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: net.HardwareAddr{2, 0, 0, 0, 0, 9}}
	option79 := dhcpv6.OptClientLinkLayerAddress(iana.HWTypeEthernet, hw6)
	ofRouter := dhcpv6.OptClientLinkLayerAddress(iana.HWTypeEthernet, otherNIC.LinkLayerAddr)
	toOtherServer := firmware(dhcpv6.WithServerID(otherNIC))
	toOtherServer.MessageType = dhcpv6.MessageTypeRequest
	for name, c := range map[string]struct {
		packet     dhcpv6.DHCPv6
		addr, drop string
	}{
		"firmware":                         {packet: firmware(), addr: attachedAddr},
		"a DUID with another NIC's MAC":    {packet: firmware(dhcpv6.WithClientID(otherNIC)), addr: attachedAddr},
		"an OS":                            {packet: system},
		"a request to another server":      {packet: toOtherServer},
		"iPXE":                             {packet: firmware(dhcpv6.WithUserClass([]byte("iPXE"))), drop: "ipxe-over-ipv6"},
		"relayed, by link-local address":   {packet: relay6(t, firmware(), "2001:db8:9::fe", linkLocal6), addr: relayedAddr},
		"relayed, by option 79":            {packet: relay6(t, firmware(), "2001:db8:9::fe", "fe80::1:2:3:4", option79), addr: relayedAddr},
		"relayed, with a MAC in the DUID":  {packet: relay6(t, firmware(dhcpv6.WithClientID(otherNIC)), "2001:db8:9::fe", "fe80::1:2:3:4"), drop: "no-mac-over-ipv6"},
		"relayed from an unlisted network": {packet: relay6(t, firmware(), "2001:db8:7::fe", linkLocal6), drop: "unserved-ipv6-network"},
		"an OS in an unlisted network":     {packet: relay6(t, system, "2001:db8:7::fe", linkLocal6)},
		"a relay's copy from this network": {packet: relay6(t, firmware(), "2001:db8:1::fe", "fe80::1:2:3:4")},
		"through two routers": {
			packet: relay6(t, relay6(t, firmware(), "2001:db8:9::fe", linkLocal6), "2001:db8:7::fe", "2001:db8:7::1", ofRouter), addr: relayedAddr,
		},
		"through a switch and a router": {
			packet: relay6(t, relay6(t, firmware(), "::", "fe80::1:2:3:4"), "2001:db8:9::fe", "fe80::1:2:3:4", option79), addr: relayedAddr,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSetup6(t)
			got := ""
			if reply := s.send(t, c.packet); reply != nil {
				got = reply.Options.OneIANA().Options.OneAddress().IPv6Addr.String()
			}
			if drops := strings.Join(s.dropKinds(), " "); got != c.addr || drops != c.drop {
				t.Errorf("offered %q and dropped as %q, want %q and %q", got, drops, c.addr, c.drop)
			}
		})
	}
}

func TestDHCPv6ConfirmsARelease(t *testing.T) {
	t.Parallel()
	s := newSetup6(t)
	msg := solicit6(t, pxeclient.UEFI, dhcpv6.WithServerID(s.dhcp6(s.link6).id))
	msg.MessageType = dhcpv6.MessageTypeRelease
	if reply := s.send(t, msg); reply == nil || reply.Options.Status().StatusCode != iana.StatusSuccess {
		t.Errorf("response: %v", reply)
	}
}

func TestTheBootFileOverIPv6(t *testing.T) {
	t.Parallel()
	agent, signed := Decision{Action: pxe.BootAgent}, Decision{Action: pxe.BootAgent, SecureBoot: true}
	for name, c := range map[string]struct {
		d             Decision
		shape         pxeclient.Shape
		relayed       bool
		arm64         bool
		file, refusal string
	}{
		"agent":                     {d: agent, file: pxe.LoaderGRUB},
		"arm64":                     {d: agent, arm64: true, file: pxe.LoaderGRUBARM64},
		"Secure Boot":               {d: signed, file: pxe.LoaderShim},
		"profile":                   {d: Decision{Action: pxe.BootProfile}, file: pxe.LoaderGRUB},
		"disk":                      {d: Decision{Action: pxe.BootLocal}, file: pxe.LoaderNone},
		"HTTP boot":                 {d: agent, shape: pxeclient.UEFIHTTP, file: pxe.FileAgent},
		"HTTP boot and Secure Boot": {d: signed, shape: pxeclient.UEFIHTTP, file: pxe.LoaderNone, refusal: "HTTP boot cannot start the agent with Secure Boot"},
		"relayed":                   {d: agent, relayed: true, file: pxe.FileAgent},
		"relayed, disk":             {d: Decision{Action: pxe.BootLocal, SecureBoot: true}, relayed: true, file: pxe.LoaderNone},
		"relayed, Secure Boot":      {d: signed, relayed: true, file: pxe.LoaderNone, refusal: "behind a relay cannot start the agent with Secure Boot"},
		"relayed, arm64":            {d: agent, relayed: true, arm64: true, file: pxe.LoaderNone, refusal: "on arm64"},
		"relayed, profile":          {d: Decision{Action: pxe.BootProfile}, relayed: true, file: pxe.LoaderNone, refusal: "a boot profile"},
		"relayed, hold":             {d: Decision{Action: pxe.BootHold}, relayed: true, file: pxe.LoaderNone, refusal: "on hold"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSetup6(t)
			s.fleet.boots(mac6, c.d)
			msg := solicit6(t, c.shape)
			if c.arm64 {
				msg.UpdateOption(dhcpv6.OptClientArchType(iana.EFI_ARM64))
			}
			var packet dhcpv6.DHCPv6 = msg
			if c.relayed {
				packet = relay6(t, msg, "2001:db8:9::fe", linkLocal6)
			}
			from := "tftp://[2001:db8:1::1]/"
			if c.shape == pxeclient.UEFIHTTP {
				from = "http://[2001:db8:1::1]/boot/"
			}
			if url := s.send(t, packet).Options.BootFileURL(); !strings.HasPrefix(url, from) || !strings.HasSuffix(url, "/"+c.file) {
				t.Errorf("boot URL %s, want %s from %s", url, c.file, from)
			}
			e := s.events.Of(mac6)[0]
			if isRefused := e.End == event.EndNotOverIPv6; isRefused != (c.refusal != "") || !strings.Contains(e.Text, c.refusal) {
				t.Errorf("timeline: %+v", e)
			}
			if hidePath(e.Text+" "+e.File) != e.Text+" "+e.File {
				t.Errorf("the timeline has the boot path: %+v", e)
			}
		})
	}
}

func TestOnlyListedAndNextServerHoldOverIPv6(t *testing.T) {
	t.Parallel()
	attached, relayed := solicit6(t, pxeclient.UEFI), relay6(t, solicit6(t, pxeclient.UEFI), "2001:db8:9::fe", linkLocal6)
	s := newSetup6(t)
	d := s.dhcp6(s.link6)
	in := s.link6.Interface
	in.OnlyListed = true
	s.settings.Store(newInterfaceSettings([]Interface{in}))
	if b, _ := d.respond(t.Context(), attached.ToBytes(), netip.MustParseAddr(linkLocal6), hw6); b != nil {
		t.Error("a running server ignores the new setting")
	}
	if script := s.grubScript(t, attachedAddr); strings.Contains(script, "lpmos.claim") {
		t.Errorf("an unlisted machine got the agent:\n%s", script)
	}
	s.fleet.boots(mac6, Decision{Action: pxe.BootAgent})
	if s.send(t, attached) == nil {
		t.Error("a listed machine got no response")
	}

	s = newSetup6(t)
	in.OnlyListed, in.Networks = false, []Network{{Prefix: netip.MustParsePrefix("10.9.0.0/24"), OnlyListed: new(true)}}
	s.settings.Store(newInterfaceSettings([]Interface{in}))
	if s.send(t, relayed) != nil || s.send(t, attached) == nil {
		t.Error("only_listed of a relayed IPv4 network must hold behind relays, and only there")
	}
}

// grubScript fetches the script of mac6 from an address, as GRUB does. It is empty if that is refused.
func (s setup6) grubScript(t *testing.T, addr string) string {
	t.Helper()
	from, l := netip.MustParseAddr(addr), s.link6
	if from.Is4() {
		l = s.link
	}
	name := fmt.Sprintf("boot/%s/%s//x86_64/grub.cfg", s.paths().new(s.leasedTo(from), from), mac6)
	file, served, ok := s.tftp(l).find(name, from)
	if !ok {
		return ""
	}
	script, err := io.ReadAll(file)
	if err != nil {
		t.Fatal(err)
	}
	served()
	s.pass(time.Minute)
	return string(script)
}

func TestAScriptOverIPv6IsServedOnlyToTheAddressOfItsMAC(t *testing.T) {
	t.Parallel()
	s := newSetup6(t)
	s.fleet.keeps(mac6, netip.MustParseAddr("10.77.0.20"))
	if script := s.grubScript(t, attachedAddr); !strings.Contains(script, "lpmos.address6="+attachedAddr+"/64") {
		t.Errorf("its own address got:\n%s", script)
	}
	for _, addr := range []string{"2001:db8:1::99", "2001:db8:1:0:5054:ff:feab:cd02", "2001:db8:7:0:5054:ff:feab:cd01", linkLocal6} {
		if script := s.grubScript(t, addr); script != "" {
			t.Errorf("%s got:\n%s", addr, script)
		}
	}
}

func TestABootOverBothIPVersionsCountsOnce(t *testing.T) {
	t.Parallel()
	const addr4 = "10.77.0.120"
	for name, c := range map[string]struct {
		from  []string
		boots int
	}{
		"IPv4, then IPv6":   {[]string{addr4, attachedAddr, addr4, attachedAddr}, 2},
		"IPv6, then IPv4":   {[]string{attachedAddr, addr4, attachedAddr, addr4, attachedAddr}, 3},
		"IPv6 alone":        {[]string{attachedAddr, attachedAddr, attachedAddr}, 3},
		"IPv6 from then on": {[]string{addr4, attachedAddr, attachedAddr, attachedAddr}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSetup6(t)
			for _, from := range c.from {
				s.grubScript(t, from)
			}
			if told, own := len(s.fleet.told()), s.unknownClients.byMAC[mac6].times; told != c.boots || own != c.boots {
				t.Errorf("the fleet counts %d boots and the node %d, want %d", told, own, c.boots)
			}
		})
	}
	s := newSetup6(t)
	s.grubScript(t, addr4)
	s.fleet.boots(mac6, Decision{Action: pxe.BootAgent, ReportedAt: s.clock().Add(-time.Second)})
	s.grubScript(t, attachedAddr)
	if n := len(s.fleet.told()); n != 2 {
		t.Errorf("%d boots, although the agent reported in between", n)
	}
}

func TestAskingForTheAgentsSizeIsNoBoot(t *testing.T) {
	t.Parallel()
	s := newSetup6(t)
	from := netip.MustParseAddr(relayedAddr)
	for boot := range maxNetboots {
		name := strings.TrimPrefix(s.request(t, pxeclient.UEFI, true), "tftp://[2001:db8:1::1]")
		probed, _, _ := s.tftp(s.link6).find(name, from)
		file, served, ok := s.tftp(s.link6).find(name, from)
		if !ok {
			t.Fatalf("boot %d: %s is not served", boot, name)
		}
		image, err := io.ReadAll(file)
		if err != nil || int64(len(image)) != probed.Size() || !bytes.Contains(image, []byte("lpmos.address6="+relayedAddr)) {
			t.Fatalf("boot %d: %d of %d bytes, %v", boot, len(image), probed.Size(), err)
		}
		served()
		if _, _, ok := s.tftp(s.link6).find(name, from.Next()); ok {
			t.Fatal("another address gets the machine's claim code")
		}
	}
	if url := s.request(t, pxeclient.UEFI, true); len(s.fleet.told()) != maxNetboots || !strings.HasSuffix(url, pxe.LoaderNone) {
		t.Errorf("after %d boots it is offered %s", len(s.fleet.told()), url)
	}
}

func TestHTTPBootOverIPv6GetsTheAgent(t *testing.T) {
	t.Parallel()
	s := newSetup6(t)
	url := s.request(t, pxeclient.UEFIHTTP, false)
	for from, want := range map[string]int{attachedAddr: 200, "2001:db8:1::99": 404} {
		r, w := httptest.NewRequest("GET", url, nil), httptest.NewRecorder()
		r.RemoteAddr = "[" + from + "]:4000"
		s.Handler().ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s got status %d", from, w.Code)
		}
	}
}

func TestShimFollowsAGRUBThatFirmwareRefuses(t *testing.T) {
	t.Parallel()
	s := newSetup6(t)
	fetch := func(file string) {
		s.tftp(s.link6).report(tftp.Report{Client: netip.MustParseAddrPort("[" + attachedAddr + "]:2000"), File: file, End: tftp.Sent, Block: 512})
		s.pass(time.Minute)
	}
	offers := func(want string) {
		t.Helper()
		if url := s.request(t, pxeclient.UEFI, false); !strings.HasSuffix(url, want) {
			t.Fatalf("offered %s, want %s", url, want)
		}
	}
	s.fleet.boots(mac6, Decision{Action: pxe.BootAgent})
	offers(pxe.LoaderGRUB)
	fetch(pxe.LoaderGRUB)
	s.grubScript(t, attachedAddr) // it has started, but gets no further
	offers(pxe.LoaderGRUB)
	if learned := s.loaders.Of(mac6).Learned; learned != (bootloader.Learned{}) {
		t.Errorf("a boot over IPv6 has changed the bootloader for IPv4: %+v", learned)
	}
	fetch(pxe.LoaderGRUB)
	offers(pxe.LoaderShim)
	fetch(pxe.LoaderShim)
	fetch(pxe.LoaderGRUB)
	if took := s.loaders.TookLast(mac6); took != pxe.LoaderShim {
		t.Errorf("shim's second stage counts as the bootloader %s", took)
	}
}

func FuzzDHCPv6(f *testing.F) {
	option79 := dhcpv6.OptClientLinkLayerAddress(iana.HWTypeEthernet, hw6)
	s := newSetup6(f)
	d := s.dhcp6(s.link6)
	for _, shape := range []pxeclient.Shape{pxeclient.UEFI, pxeclient.UEFIHTTP} {
		request := solicit6(f, shape, dhcpv6.WithServerID(d.id))
		request.MessageType = dhcpv6.MessageTypeRequest
		for _, msg := range []*dhcpv6.Message{solicit6(f, shape), request} {
			relayed := relay6(f, msg, "2001:db8:9::fe", linkLocal6, option79)
			f.Add(msg.ToBytes(), true)
			f.Add(relayed.ToBytes(), false)
			f.Add(relay6(f, relayed, "::", linkLocal6).ToBytes(), true)
		}
	}
	f.Fuzz(func(t *testing.T, payload []byte, isAttached bool) {
		if inner, _, ok := udpPayload6(payload); ok && len(inner) > len(payload) {
			t.Fatal("the payload is longer than its packet")
		}
		var frameMAC net.HardwareAddr
		if isAttached {
			frameMAC = hw6
		}
		b, _ := d.respond(t.Context(), payload, netip.MustParseAddr(linkLocal6), frameMAC)
		if b == nil {
			return
		}
		reply, err := dhcpv6.FromBytes(b)
		if err != nil {
			t.Fatalf("invalid response: %v", err)
		}
		msg, err := reply.GetInnerMessage()
		if err != nil {
			t.Fatalf("invalid response: %v", err)
		}
		if ia := msg.Options.OneIANA(); ia != nil {
			addr, _ := netip.AddrFromSlice(ia.Options.OneAddress().IPv6Addr)
			if macIn(addr) == nil || !slices.Contains(networks6, netip.PrefixFrom(addr, 64).Masked()) {
				t.Fatalf("offered %s", addr)
			}
		}
	})
}
