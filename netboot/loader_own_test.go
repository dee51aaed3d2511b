package netboot

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// bring supplies a user's signed iPXE and its shim.
func (s *setup) bring(files ...LoaderFile) *testProfiles {
	p := s.asks(Profile{Name: "rescue", Kind: ProfileRescue})
	p.loaders = map[string][]LoaderFile{"amd64": files}
	for _, f := range files {
		p.files[f.Digest] = "the bytes of " + f.Name
	}
	return p
}

func TestWhatPeopleBringStartsMachinesWithSecureBoot(t *testing.T) {
	t.Parallel()
	shim, ipxe := LoaderFile{"ipxe-shim.efi", "aa"}, LoaderFile{"snponly.efi", "bb"}
	for _, c := range []struct {
		arch   string
		secure bool
		action pxe.Action
		files  []LoaderFile
		want   string
	}{
		{"PXEClient:Arch:00007:UNDI:003016", true, pxe.BootAgent, []LoaderFile{ipxe, shim}, "loader/amd64/ipxe-shim.efi"},
		{"PXEClient:Arch:00007:UNDI:003016", true, pxe.BootProfile, []LoaderFile{ipxe}, "loader/amd64/snponly.efi"},
		{"HTTPClient:Arch:00016:UNDI:003016", true, pxe.BootAgent, []LoaderFile{ipxe, shim}, "http://10.77.0.1/boot/loader/amd64/ipxe-shim.efi"},
		{"PXEClient:Arch:00007:UNDI:003016", true, pxe.BootLocal, []LoaderFile{ipxe, shim}, pxe.LoaderNone},
		{"PXEClient:Arch:00007:UNDI:003016", false, pxe.BootAgent, []LoaderFile{ipxe, shim}, pxe.LoaderUEFI},
		{"PXEClient:Arch:00011:UNDI:003016", true, pxe.BootAgent, []LoaderFile{ipxe, shim}, pxe.LoaderShimARM64},
	} {
		s := newSetup(t, ModeDHCP)
		s.bring(c.files...)
		s.fleet.boots(macA, Decision{Action: c.action, SecureBoot: c.secure})
		reply, _ := s.ask(t, packet{kind: discover, opts: map[uint8][]byte{60: []byte(c.arch)}})
		if got := reply.BootFileName; got != c.want {
			t.Errorf("%s, secure %v, %s: given %q, want %q", c.arch, c.secure, c.action, got, c.want)
		}
	}
}

// Its shim looks for the next stage in its own directory, or in none.
func TestAShimFindsItsLoader(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.bring(LoaderFile{"ipxe-shim.efi", "aa"}, LoaderFile{"snponly.efi", "bb"})
	tf, at := s.tftp(s.link), netip.MustParseAddr("10.77.0.100")
	s.Events().SetAddr(macA, at)
	read := func(name string) string {
		t.Helper()
		var b []byte
		testkit.Until(t, name+" is looked up", func() bool {
			got, done := tf.lookup(name, at)
			if done && got.ok {
				b = make([]byte, got.file.Size())
				_, _ = got.file.ReadAt(b, 0)
			}
			return done
		})
		return string(b)
	}
	if got := read("ipxe.efi"); strings.HasPrefix(got, "the bytes") {
		t.Errorf("a machine that has no such shim is given %q", got)
	}
	if got := read("/loader/amd64/ipxe-shim.efi"); got != "the bytes of ipxe-shim.efi" {
		t.Errorf("the shim is %q", got)
	}
	s.loaders.Fetched(macA, "loader/amd64/ipxe-shim.efi", event.KindTFTP, s.cfg.Now())
	for _, name := range []string{"loader/amd64/snponly.efi", "loader/amd64/ipxe.efi", "ipxe.efi"} {
		if got := read(name); got != "the bytes of snponly.efi" {
			t.Errorf("%s is %.20q", name, got)
		}
	}
	if got := s.get("GET", "/boot/loader/amd64/ipxe.efi").Body.String(); got != "the bytes of snponly.efi" {
		t.Errorf("over HTTP it is %q", got)
	}
	for _, name := range []string{"loader/arm64/ipxe.efi", "loader/amd64/other.efi", "loader/amd64/", "loader/"} {
		if got := s.get("GET", "/boot/"+name); got.Code != 404 || read(name) != "" {
			t.Errorf("%s is there", name)
		}
	}
}

// iPXE starts Debian's kernel through Debian's shim, which trusts its signer.
func TestIPXEUnderSecureBootIsToldAShim(t *testing.T) {
	t.Parallel()
	for _, action := range []pxe.Action{pxe.BootAgent, pxe.BootProfile} {
		for _, secure := range []bool{true, false} {
			s := newSetup(t, ModeDHCP)
			s.bring()
			s.fleet.boots(macA, Decision{Action: action, SecureBoot: secure, BootRequest: &BootRequest{ID: "b1"}})
			script := s.get("GET", "/boot/"+s.path(macA)+"/script?mac="+macA+"&platform=efi").Body.String()
			if got := strings.Contains(script, "\nshim http://10.77.0.1:80/boot/shimx64.efi ||\nboot || goto local\n"); got != secure {
				t.Errorf("%s, secure %v:\n%s", action, secure, script)
			}
		}
	}
}
