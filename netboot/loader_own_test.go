package netboot

import (
	"context"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// bring has people bring a signed iPXE with its shim.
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

// Its shim asks for what it starts beside itself, or in no directory at all.
func TestAShimFindsItsLoader(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.bring(LoaderFile{"ipxe-shim.efi", "aa"}, LoaderFile{"snponly.efi", "bb"})
	tf, at := s.tftp(s.link), netip.MustParseAddr("10.77.0.100")
	s.Events().SetAddr(macA, at)
	read := func(name string) string {
		t.Helper()
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
			if got, done := tf.lookup(name, at); done && got.ok {
				b := make([]byte, got.file.Size())
				_, _ = got.file.ReadAt(b, 0)
				return string(b)
			} else if done {
				return ""
			}
		}
		t.Fatalf("%s is never there", name)
		return ""
	}
	if got := read("ipxe.efi"); strings.HasPrefix(got, "the bytes") {
		t.Errorf("a machine that has no such shim is given %q", got)
	}
	if got := read("/loader/amd64/ipxe-shim.efi"); got != "the bytes of ipxe-shim.efi" {
		t.Errorf("the shim is %q", got)
	}
	s.loaders.fetched(macA, "loader/amd64/ipxe-shim.efi", s.cfg.Now())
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

// iPXE starts Debian's kernel through Debian's shim, which trusts who has signed it.
func TestIPXEUnderSecureBootIsToldAShim(t *testing.T) {
	t.Parallel()
	for _, action := range []pxe.Action{pxe.BootAgent, pxe.BootProfile} {
		for _, secure := range []bool{true, false} {
			s := newSetup(t, ModeDHCP)
			s.bring()
			s.fleet.boots(macA, Decision{Action: action, SecureBoot: secure, Wish: &BootRequest{ID: "b1"}})
			script := s.get("GET", "/boot/"+s.path(macA)+"/script?mac="+macA+"&platform=efi").Body.String()
			if got := strings.Contains(script, "\nshim http://10.77.0.1:80/boot/shimx64.efi ||\nboot || goto local\n"); got != secure {
				t.Errorf("%s, secure %v:\n%s", action, secure, script)
			}
		}
	}
}

// Real firmware that knows a key of its owner starts the iPXE and the kernel that are signed
// with it. This iPXE does not know the command shim, and goes on.
func TestRealFirmwareStartsASignedIPXE(t *testing.T) {
	if os.Getenv(qemuEnv) == "" {
		t.Skip("slow; set " + qemuEnv + "=1")
	}
	const key = "/usr/share/ovmf/PkKek-1-snakeoil."
	dir := t.TempDir()
	sign := func(path string) []byte {
		t.Helper()
		out := filepath.Join(dir, filepath.Base(path))
		cmd := exec.Command("sh", "-c", `openssl rsa -passin pass:snakeoil -in "$0key" -out "$3/key" 2>&1 && sbsign --key "$3/key" --cert "$0pem" --output "$2" "$1" 2>&1`, key, path, out, dir)
		if said, err := cmd.CombinedOutput(); err != nil {
			t.Skipf("%v: %s", err, said)
		}
		b, err := os.ReadFile(out)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for _, way := range []string{"PXE", "HTTPS"} {
		t.Run(way, func(t *testing.T) {
			w := newWire(t)
			s := newSetup(t, ModeDHCP)
			s.cfg.Files = realFiles(t, pxe.FileRescue)
			kernel, err := LoadFiles(fstest.MapFS{pxe.FileKernel: {Data: sign(os.Getenv(kernelEnv))}})
			if kernel == nil {
				t.Fatal(err)
			}
			s.cfg.Files.byName[pxe.FileKernel] = kernel.byName[pxe.FileKernel]
			s.cfg.Now = time.Now
			p := s.bring(LoaderFile{"snponly.efi", "aa"})
			p.files["aa"] = string(sign("/usr/lib/ipxe/snponly.efi"))
			s.fleet.boots(macA, Decision{Action: pxe.BootProfile, SecureBoot: true, Wish: &BootRequest{ID: "b1", Profile: "rescue"}})
			machine := qemu{uefi: true, secure: true, other: true, mac: macA}
			if way == "HTTPS" {
				s.cfg.HTTPSHost = netip.Addr.String
				machine.http, machine.trusts = true, w.secure(s)
			}
			w.start(s)
			machine.disk = uefiDisk(t, machine)
			console, _ := w.power(machine)
			ctx, cancel := context.WithTimeout(t.Context(), 150*time.Second)
			defer cancel()
			err = eventually(ctx, func() error { return consoleSays(console, "LPMOS rescue: a shell in memory") })
			for _, ev := range s.Events().Of(macA) {
				t.Logf("%s  %s", ev.At.Format("05.000"), ev.Text)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}
