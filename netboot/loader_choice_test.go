package netboot

import (
	"io"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/tftp"
)

func TestWhomSecureBootKeepsFromIPXEIsGivenShim(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		choice bootloader.UEFILoader
		action pxe.Action
		before string // what it fetched in vain
		arch   string
		want   string
		secure bool // its agent reported Secure Boot once, maybe to another node
	}{
		{"", pxe.BootAgent, "", "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderUEFI, false},
		{bootloader.UEFILoaderAuto, pxe.BootAgent, pxe.LoaderUEFI, "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderShim, false},
		{bootloader.UEFILoaderAuto, pxe.BootHold, pxe.LoaderUEFI, "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderShim, false},
		{bootloader.UEFILoaderAuto, pxe.BootLocal, pxe.LoaderUEFI, "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderNone, false},
		{bootloader.UEFILoaderAuto, pxe.BootAgent, pxe.LoaderUEFI, "HTTPClient:Arch:00016:UNDI:003016", "http://10.77.0.1/boot/" + pxe.LoaderNone, false},
		{bootloader.UEFILoaderAuto, pxe.BootAgent, "", "HTTPClient:Arch:00016:UNDI:003016", "http://10.77.0.1/boot/" + pxe.LoaderUEFI, false},
		{bootloader.UEFILoaderIPXE, pxe.BootAgent, pxe.LoaderUEFI, "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderUEFI, false},
		{bootloader.UEFILoaderShim, pxe.BootAgent, "", "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderShim, false},
		{bootloader.UEFILoaderShim, pxe.BootLocal, "", "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderNone, false},
		{bootloader.UEFILoaderShim, pxe.BootProfile, "", "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderShim, false},
		{bootloader.UEFILoaderShim, pxe.BootAgent, "", "PXEClient:Arch:00000:UNDI:002001", pxe.LoaderBIOS, false},
		{bootloader.UEFILoaderAuto, pxe.BootAgent, "", "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderShim, true},
		{bootloader.UEFILoaderAuto, pxe.BootAgent, pxe.LoaderShim, "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderUEFI, true}, // it has keys of its own?
		{bootloader.UEFILoaderAuto, pxe.BootLocal, "", "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderNone, true},
		{bootloader.UEFILoaderIPXE, pxe.BootAgent, "", "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderUEFI, true},
		{bootloader.UEFILoaderDrivers, pxe.BootAgent, "", "PXEClient:Arch:00007:UNDI:003016", pxe.LoaderUEFIAll, true},
		{bootloader.UEFILoaderDrivers, pxe.BootAgent, "", "HTTPClient:Arch:00016:UNDI:003016", "http://10.77.0.1/boot/" + pxe.LoaderUEFIAll, false},
		{bootloader.UEFILoaderDrivers, pxe.BootAgent, "", "PXEClient:Arch:00000:UNDI:002001", pxe.LoaderBIOS, false},
		{"", pxe.BootAgent, "", "PXEClient:Arch:00011:UNDI:003016", pxe.LoaderGRUBARM64, false},
		{"", pxe.BootHold, "", "PXEClient:Arch:00011:UNDI:003016", pxe.LoaderGRUBARM64, false},
		{"", pxe.BootProfile, "", "PXEClient:Arch:00011:UNDI:003016", pxe.LoaderGRUBARM64, false},
		{"", pxe.BootLocal, "", "PXEClient:Arch:00011:UNDI:003016", pxe.LoaderNone, false},
		{"", pxe.BootAgent, pxe.LoaderGRUBARM64, "PXEClient:Arch:00011:UNDI:003016", pxe.LoaderShimARM64, false},
		{"", pxe.BootLocal, pxe.LoaderGRUBARM64, "PXEClient:Arch:00011:UNDI:003016", pxe.LoaderNone, false},
		{bootloader.UEFILoaderIPXE, pxe.BootAgent, pxe.LoaderGRUBARM64, "PXEClient:Arch:00011:UNDI:003016", pxe.LoaderGRUBARM64, false},
		{bootloader.UEFILoaderIPXE, pxe.BootLocal, "", "PXEClient:Arch:00011:UNDI:003016", pxe.LoaderNone, false},
		{bootloader.UEFILoaderShim, pxe.BootAgent, "", "PXEClient:Arch:00011:UNDI:003016", pxe.LoaderShimARM64, false},
		{"", pxe.BootAgent, "", "HTTPClient:Arch:00019:UNDI:003016", "http://10.77.0.1/boot/" + pxe.LoaderNone, false},
		{bootloader.UEFILoaderAuto, pxe.BootAgent, "", "PXEClient:Arch:00011:UNDI:003016", pxe.LoaderShimARM64, true},
	} {
		s := newSetup(t, ModeDHCP)
		s.cfg.UEFILoader = c.choice
		s.fleet.boots(macA, Decision{Action: c.action, SecureBoot: c.secure})
		if c.before != "" {
			s.loaders.Fetched(macA, c.before, event.KindTFTP, s.cfg.Now())
		}
		reply, _ := s.ask(t, packet{kind: discover, opts: map[uint8][]byte{60: []byte(c.arch)}})
		if got := reply.BootFileName; got != c.want {
			t.Errorf("%q, %s, %s after %q: given %q, want %q", c.choice, c.action, c.arch, c.before, got, c.want)
		}
	}
}

// GRUB's TFTP file is only for the machine and address it was made for.
func TestAScriptForGRUBIsItsMachines(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.cfg.Peers = &beside{urls: []string{"https://10.77.0.2:80"}}
	s.fleet.boots(macA, Decision{Action: pxe.BootAgent, Reason: "a task waits"})
	tf := s.tftp(s.link)
	at, other := netip.MustParseAddr("10.77.0.100"), netip.MustParseAddr("10.77.0.101")
	if loop := readTFTP(t, tf, grubFirst, at); !strings.Contains(loop, "(tftp,10.77.0.1)/"+grubBegin) {
		t.Fatalf("GRUB begins with\n%s", loop)
	}
	stub := readTFTP(t, tf, grubBegin, at)
	_, path, _ := strings.Cut(stub, `source "(tftp,10.77.0.1)/`)
	path, _, _ = strings.Cut(path, `"`)
	path = strings.NewReplacer("${net_default_mac}", macA, "${uuid}", "").Replace(path)
	got := readTFTP(t, tf, path, at)
	first, second := strings.Index(got, "linux (tftp,10.77.0.1)/vmlinuz"), strings.Index(got, "linux (tftp,10.77.0.2)/vmlinuz")
	if first < 0 || second < first || !strings.Contains(got, "lpmos.claim=claim-") {
		t.Errorf("its own script is\n%s", got)
	}
	if got := readTFTP(t, tf, path, other); got != "" {
		t.Errorf("another address got\n%s", got)
	}
	s.pass(time.Hour)
	if got := readTFTP(t, tf, path, at); got != "" {
		t.Errorf("an hour later it got\n%s", got)
	}
}

// readTFTP is the whole of a file over TFTP; empty when there is none.
func readTFTP(t *testing.T, tf *tftpFiles, name string, from netip.Addr) string {
	t.Helper()
	f, _, ok := tf.find(name, from)
	if !ok {
		return ""
	}
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// A profile's program is not a loader, whatever its name: the machine returns from it as firmware,
// which would look like a refused loader.
func TestAShimOfAProfileIsNoLoader(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	tf, at := s.tftp(s.link), netip.MustParseAddr("10.77.0.100")
	s.Events().SetAddr(macA, at)
	for name, want := range map[string]string{"/file/aa/shimx64.efi": "", "shimx64.efi": "shimx64.efi"} {
		tf.report(tftp.Report{Client: netip.AddrPortFrom(at, 2000), File: name, Block: 512, End: tftp.Sent})
		if got := s.loaders.TookLast(macA); got != want {
			t.Errorf("after %s it has fetched the loader %q, want %q", name, got, want)
		}
		s.loaders.Started(macA, true)
		s.loaders.Worked(macA)
	}
}

func TestIPXEThatAnotherNodeAnswersHasStarted(t *testing.T) {
	t.Parallel()
	for _, mode := range []Mode{ModeDHCP, ModeProxy} {
		s := newSetup(t, mode)
		s.cfg.Peers = &beside{self: "a", alive: []string{"b"}}
		s.loaders.Fetched(macA, pxe.LoaderUEFI, event.KindTFTP, s.cfg.Now())
		r := s.responder(s.link)
		answer := r.decide
		if mode == ModeProxy {
			answer = r.proxyOffer
		}
		fromIPXE := packet{kind: discover, opts: map[uint8][]byte{60: []byte("PXEClient:Arch:00007:UNDI:003010"), 77: []byte("iPXE"), 175: {19, 1, 1}}}
		req, _ := parseRequest(fromIPXE.bytes(), netip.MustParseAddrPort("0.0.0.0:68"))
		if _, answered := answer(t.Context(), req); answered {
			t.Fatalf("%s: the request was not left to the other node", mode)
		}
		if asksForShim(&s.loaders, macA, s.cfg.Now()) {
			t.Errorf("%s: the next boot is taken for a refusal of iPXE", mode)
		}
	}
}

func TestAResetIsNotTakenForSecureBoot(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	reported := s.cfg.Now() // that Secure Boot is off
	expect := func(when string, action pxe.Action, want string) {
		t.Helper()
		s.fleet.boots(macA, Decision{Action: action, ReportedAt: reported})
		reply, _ := s.ask(t, packet{kind: discover, opts: map[uint8][]byte{60: []byte("PXEClient:Arch:00007:UNDI:003016")}})
		if reply.BootFileName != want {
			t.Errorf("%s, for %s: given %q, want %q", when, action, reply.BootFileName, want)
		}
	}
	s.loaders.Fetched(macA, pxe.LoaderUEFI, event.KindTFTP, s.cfg.Now())
	expect("after one miss", pxe.BootLocal, pxe.LoaderUEFI)
	expect("after one miss", pxe.BootAgent, pxe.LoaderShim)
	s.pass(time.Minute)
	reported = s.cfg.Now()
	expect("after a new report", pxe.BootAgent, pxe.LoaderUEFI)

	s.loaders.Fetched(macA, pxe.LoaderUEFI, event.KindTFTP, s.cfg.Now())
	s.loaders.Started(macA, true)
	s.loaders.Worked(macA)
	s.loaders.Fetched(macA, pxe.LoaderUEFI, event.KindTFTP, s.cfg.Now())
	expect("after a start and another miss", pxe.BootLocal, pxe.LoaderUEFI)
	s.loaders.Fetched(macA, pxe.LoaderUEFI, event.KindTFTP, s.cfg.Now())
	expect("after two misses in a row", pxe.BootLocal, pxe.LoaderNone)
}

// asksForShim has UEFI firmware ask for a bootloader, and reports whether it gets shim.
func asksForShim(l *bootloader.Loaders, mac string, now time.Time) bool {
	learned, _ := l.Asks(mac, bootloader.Facts{}, now)
	return learned.Choose(bootloader.Facts{}, true, true) == bootloader.UEFILoaderShim
}
