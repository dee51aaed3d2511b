package netboot

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/pxe"
)

func onlyListed(t testing.TB, mode Mode) *setup {
	in := testInterface(mode)
	in.OnlyListed = true
	return newSetupAt(t, in, "10.77.0.1/24", nil)
}

func TestOnlyListedMachinesGetALoader(t *testing.T) {
	t.Parallel()
	s := onlyListed(t, ModeDHCP)
	s.fleet.boots(macB, Decision{Action: pxe.BootAgent})
	offered := func(mac, userClass, want string) {
		t.Helper()
		got, _ := s.ask(t, packet{kind: discover, mac: mac, opts: map[uint8][]byte{60: []byte("PXEClient"), 93: {0, 0}, 77: []byte(userClass)}})
		if got.BootFileName != want {
			t.Errorf("%s %s is offered %q, not %q", mac, userClass, got.BootFileName, want)
		}
	}
	offered(macA, "", pxe.LoaderNone)
	offered(macA, "iPXE", "")
	for _, ev := range s.Events().Of(macA) {
		if ev.Step != "" || !strings.Contains(ev.Text, notListed) {
			t.Errorf("its timeline has %+v", ev)
		}
	}
	s.link.Options = Options{NextServer: netip.MustParseAddr("10.77.0.9"), BootFile: "pxelinux.0"}
	offered(macA, "", "pxelinux.0")
	offered(macB, "", pxe.LoaderBIOS)
}

func TestAnUnlistedMachineThatAnotherServerSendsHereBootsItsDisk(t *testing.T) {
	t.Parallel()
	s := onlyListed(t, ModeProxy)
	s.cfg.network = func(string) (netip.Prefix, error) { return netip.ParsePrefix("10.77.0.1/24") }
	ask := scriptRequest{node: netip.MustParseAddrPort("10.77.0.1:80"), from: netip.MustParseAddr("10.77.0.120"), path: s.path(macA), mac: macA}
	script, _, _ := s.scripts().of(t.Context(), ipxe{}, ask)
	if !strings.Contains(script, "sanboot") || strings.Contains(script, pxe.FileKernel) {
		t.Error(script)
	}
}

// shim raises the SBAT level as soon as it runs, so an unlisted machine must not even be offered it.
func TestAnUnlistedMachineIsNotOfferedShim(t *testing.T) {
	t.Parallel()
	for _, mode := range []Mode{ModeDHCP, ModeProxy} {
		s := onlyListed(t, mode)
		s.cfg.UEFILoader = bootloader.UEFILoaderShim
		s.fleet.boots(macB, Decision{Action: pxe.BootAgent})
		r := s.responder(s.link)
		r.probe, r.echo, r.quiet = s.probing, s.echoing, s.quiet
		for _, class := range []string{"PXEClient:Arch:00007:UNDI:003016", "PXEClient:Arch:00011:UNDI:003016"} {
			for mac, wantShim := range map[string]bool{macA: false, macB: true} {
				check := func(step string, answer answerFunc, p packet) {
					p.mac, p.opts = mac, map[uint8][]byte{60: []byte(class)}
					req, _ := parseRequest(p.bytes(), netip.MustParseAddrPort("10.77.0.120:68"))
					out, _ := answer(t.Context(), req)
					if got := strings.Contains(string(out.packet), "shim"); got != wantShim {
						t.Errorf("mode %s, %s of %s (%s): got shim %v, want %v", mode, step, mac, class, got, wantShim)
					}
				}
				if mode == ModeDHCP {
					check("offer", r.answer, packet{kind: discover})
					continue
				}
				check("offer", r.proxyOffer, packet{kind: discover})
				check("port 4011", r.proxyBoot, packet{kind: reqst})
			}
		}
	}
}
