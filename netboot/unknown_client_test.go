package netboot

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

const goldenHold = `#!ipxe
echo LPMOS: HELD. web1: it does not start
echo LPMOS: release the hold in the dashboard or with lpmos machine resolve. Retrying every minute.
:again
sleep 60
chain --replace http://10.77.0.1:80/boot/script || goto again
`

func TestAMachineThatIsHeldWaits(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.fleet.boots(macA, Decision{Action: pxe.BootHold, Name: "web1", Reason: "it does not start"})
	if got := s.get("GET", "/boot/"+s.path(macA)+"/script?mac="+macA).Body.String(); got != goldenHold {
		t.Errorf("it is told\n%s\nwant\n%s", got, goldenHold)
	}
	seen := s.Events().Of(macA)
	if last := seen[len(seen)-1].Text; !strings.Contains(last, "is on hold: it does not start") {
		t.Errorf("its timeline says %q", last)
	}
	if served := s.awaitTold(t, 1); len(served) != 1 || served[0].Action != pxe.BootHold {
		t.Errorf("the fleet was told %+v", served)
	}
}

// An unknown client that dies before it can report boots its disk after some tries, and the
// node itself counts them: nothing of it may be written.
func TestAUnknownClientThatNeverReportsBootsItsDisk(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	now := time.Unix(1700000000, 0)
	s.cfg.Now = func() time.Time { return now }
	told := func() pxe.Action {
		text := s.get("GET", "/boot/"+s.path(macB)+"/script?mac="+macB).Body.String()
		switch {
		case strings.Contains(text, "kernel http://"):
			return pxe.BootAgent
		case strings.Contains(text, "booting from the local disk. the agent failed to connect after 5"):
			return pxe.BootLocal
		}
		return pxe.Action(text)
	}
	for i := range maxNetboots {
		s.get("HEAD", "/boot/"+s.path(macB)+"/script?mac="+macB) // fetches nothing
		if got := told(); got != pxe.BootAgent {
			t.Fatalf("netboot %d: %s", i+1, got)
		}
		now = now.Add(time.Minute)
	}
	for range 3 {
		if got := told(); got != pxe.BootLocal {
			t.Fatalf("after %d netboots without a word: %s", maxNetboots, got)
		}
		now = now.Add(time.Minute)
	}
	now = now.Add(holdRest)
	if got := told(); got != pxe.BootAgent {
		t.Errorf("after its rest: %s", got)
	}
	if got := told(); got != pxe.BootLocal {
		t.Errorf("and once more: %s", got)
	}
	s.fleet.boots(macB, Decision{Action: pxe.BootAgent, Reason: "it is known now"})
	if got := told(); got != pxe.BootAgent {
		t.Errorf("once the fleet counts: %s", got)
	}
}

// GRUB and shim cannot fall back to the disk, but firmware can, so a held unknown client no longer
// gets them.
func TestAUnknownClientThatIsHeldIsGivenNoGRUB(t *testing.T) {
	t.Parallel()
	const amd64, arm64 = "PXEClient:Arch:00007:UNDI:003016", "PXEClient:Arch:00011:UNDI:003016"
	for name, c := range map[string]struct {
		mode   Mode
		choice bootloader.UEFILoader
		arch   string
		first  string // that it is given
		held   string
	}{
		"arm64":               {ModeDHCP, "", arm64, pxe.LoaderGRUBARM64, pxe.LoaderNone},
		"arm64, proxy":        {ModeProxy, "", arm64, pxe.LoaderGRUBARM64, pxe.LoaderNone},
		"arm64, signed":       {ModeDHCP, bootloader.UEFILoaderShim, arm64, pxe.LoaderShimARM64, pxe.LoaderNone},
		"signed":              {ModeDHCP, bootloader.UEFILoaderShim, amd64, pxe.LoaderShim, pxe.LoaderNone},
		"iPXE can leave":      {ModeDHCP, "", amd64, pxe.LoaderUEFI, pxe.LoaderUEFI},
		"as can a BIOS's":     {ModeDHCP, "", "PXEClient:Arch:00000:UNDI:002001", pxe.LoaderBIOS, pxe.LoaderBIOS},
		"iPXE beside another": {ModeProxy, "", amd64, pxe.LoaderUEFI, pxe.LoaderUEFI},
	} {
		s := newSetup(t, c.mode)
		s.cfg.UEFILoader = c.choice
		given := func() string {
			t.Helper()
			req, drop := parseRequest(packet{kind: discover, mac: macB, opts: map[uint8][]byte{60: []byte(c.arch)}}.bytes(), netip.MustParseAddrPort("0.0.0.0:68"))
			if drop != "" {
				t.Fatal(drop)
			}
			r := s.responder(s.link)
			answer := r.answer
			if c.mode == ModeProxy {
				answer = r.proxyOffer
			}
			out, ok := answer(t.Context(), req)
			if !ok {
				t.Fatalf("%s: no answer", name)
			}
			p, err := dhcpv4.FromBytes(out.packet)
			if err != nil {
				t.Fatal(err)
			}
			return p.BootFileName
		}
		for range maxNetboots {
			for range 3 { // asking alone counts for nothing
				if got := given(); got != c.first {
					t.Fatalf("%s: a stranger is given %q, want %q", name, got, c.first)
				}
			}
			s.get("GET", "/boot/"+s.path(macB)+"/script?mac="+macB)
			s.pass(time.Minute)
		}
		if got := given(); got != c.held {
			t.Errorf("%s: when it is held it is given %q, want %q", name, got, c.held)
		}
		seen := s.Events().Of(macB)
		if told := slices.ContainsFunc(seen, func(ev event.Event) bool {
			return strings.Contains(ev.Text, "is booting from the local disk: the agent failed to connect after 5 network boots")
		}); told != (c.held == pxe.LoaderNone) {
			t.Errorf("%s: its timeline says why: %v", name, told)
		}
		s.pass(holdRest)
		if got := given(); got != c.first {
			t.Errorf("%s: after its rest it is given %q", name, got)
		}
		s.get("GET", "/boot/"+s.path(macB)+"/script?mac="+macB)
		if got := given(); got != c.held {
			t.Errorf("%s: and once more: %q", name, got)
		}
		s.fleet.boots(macB, Decision{Action: pxe.BootAgent, Reason: "it is known now"})
		if got := given(); got != c.first {
			t.Errorf("%s: once the fleet counts: %q", name, got)
		}
	}
}

func TestAUnknownClientThatComesNowAndThenIsNotHeld(t *testing.T) {
	t.Parallel()
	var s unknownClients
	now := time.Unix(1700000000, 0)
	for i := range 100 {
		if s.held(macA, now) {
			t.Fatalf("netboot %d: held", i+1)
		}
		now = now.Add(holdRest)
	}
}

func TestWhatIsRememberedOfUnknownClientsIsBounded(t *testing.T) {
	t.Parallel()
	var s unknownClients
	now := time.Unix(1700000000, 0)
	for i := range 3 * maxUnknownClients {
		s.held(fmt.Sprint(i), now)
	}
	if len(s.byMAC) > maxUnknownClients {
		t.Errorf("%d are remembered", len(s.byMAC))
	}
}
