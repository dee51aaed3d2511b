package netboot

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"debug/pe"
	"encoding/binary"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"testing/iotest"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// stubProgram is an EFI program with one section and room for N more.
func stubProgram(room int) []byte {
	const peHeader, optional = 0x80, 240
	b := make([]byte, 0x400)
	le := binary.LittleEndian
	copy(b, "MZ")
	le.PutUint32(b[peAt:], peHeader)
	h := b[peHeader:]
	copy(h, "PE\x00\x00")
	le.PutUint16(h[4:], 0x8664)
	le.PutUint16(h[peSections:], 1)
	le.PutUint16(h[peOptionalSize:], optional)
	le.PutUint16(h[peOptional:], 0x20b)
	le.PutUint32(h[peAlignment:], 4096)
	le.PutUint32(h[peAlignment+4:], 512)
	le.PutUint32(h[peImageSize:], 0x2000)
	le.PutUint32(h[peImageSize+4:], uint32(peHeader+peOptional+optional+(1+room)*peSectionBytes))
	le.PutUint32(h[peOptional+108:], 16) // data directories
	s := h[peOptional+optional:]
	copy(s, ".text")
	for i, v := range []uint32{5, 0x1000, 5, 0x3fb} {
		le.PutUint32(s[8+4*i:], v)
	}
	copy(b[0x3fb:], "START")
	return b
}

func withStub(t testing.TB) *bootfile.Files {
	t.Helper()
	fsys := testFilesWithout()
	fsys[pxe.FileStub] = &fstest.MapFile{Data: stubProgram(3)}
	files, err := bootfile.LoadFiles(fsys)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestTheAgentIsOneProgram(t *testing.T) {
	t.Parallel()
	files := withStub(t)
	image, err := files.AgentImage("lpmos.mac=x quiet")
	if err != nil {
		t.Fatal(err)
	}
	all, err := io.ReadAll(image.Reader())
	if err != nil || int64(len(all)) != image.Size {
		t.Fatalf("%d of %d bytes, %v", len(all), image.Size, err)
	}
	if err := iotest.TestReader(image.Reader(), all); err != nil {
		t.Error(err)
	}
	program, err := pe.NewFile(bytes.NewReader(all))
	if err != nil {
		t.Fatal(err)
	}
	end := uint32(0)
	for i, want := range []string{"START", "lpmos.mac=x quiet", string(testFiles[pxe.FileKernel].Data), string(testFiles[pxe.FileInitrd].Data)} {
		s := program.Sections[i]
		got, err := s.Data()
		if err != nil || strings.TrimRight(string(got[:s.VirtualSize]), " ") != want {
			t.Errorf("section %s has %d bytes, want %d: %v", s.Name, s.VirtualSize, len(want), err)
		}
		if s.VirtualAddress < end || s.VirtualAddress%4096 != 0 {
			t.Errorf("section %s begins at %#x, the one before ends at %#x", s.Name, s.VirtualAddress, end)
		}
		end = s.VirtualAddress + s.VirtualSize
	}
	if size := program.OptionalHeader.(*pe.OptionalHeader64).SizeOfImage; size < end || size%4096 != 0 {
		t.Errorf("the image has %#x bytes in memory, its sections end at %#x", size, end)
	}
	other, err := files.AgentImage(strings.Repeat("x", bootfile.CmdlineBytes))
	if err != nil || other.Size != image.Size {
		t.Errorf("with other words it has %d bytes, not %d: %v", other.Size, image.Size, err)
	}
	if _, err := files.AgentImage(strings.Repeat("x", bootfile.CmdlineBytes+1)); err == nil {
		t.Error("a command line that is too long is cut")
	}
}

func TestAStubThatIsNoneIsRefused(t *testing.T) {
	t.Parallel()
	for name, b := range map[string][]byte{"empty": nil, "text": bytes.Repeat([]byte("x"), 600), "no room": stubProgram(2), "cut": stubProgram(3)[:0x90]} {
		fsys := testFilesWithout()
		fsys[pxe.FileStub] = &fstest.MapFile{Data: b}
		files, err := bootfile.LoadFiles(fsys)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := files.AgentImage(""); err == nil {
			t.Errorf("%s: it is taken", name)
		}
	}
}

// httpClient is a DISCOVER of UEFI HTTP boot.
func httpClient() packet {
	return packet{kind: discover, opts: map[uint8][]byte{60: []byte("HTTPClient:Arch:00016:UNDI:003001"), 93: {0, 16}}}
}

// Over HTTPS a machine is given the agent whole; nobody else is, and nothing else is served.
func TestHTTPSBoot(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.cfg.Files = withStub(t)
	s.cfg.HTTPSHost = func(a netip.Addr) string { return a.String() }
	told := func(d Decision) string {
		t.Helper()
		s.fleet.boots(macA, d)
		reply, _ := s.ask(t, httpClient())
		return strings.TrimSuffix(string(reply.Options[dhcpv4.OptionBootfileName.Code()]), "\x00")
	}
	for _, c := range []struct {
		action pxe.Action
		want   string
	}{{pxe.BootLocal, "https://10.77.0.1/boot/none.efi"}, {pxe.BootHold, "https://10.77.0.1/boot/snponly.efi"}, {pxe.BootProfile, "https://10.77.0.1/boot/snponly.efi"}} {
		if got := told(Decision{Action: c.action}); got != c.want {
			t.Errorf("for %s it is told %q, want %q", c.action, got, c.want)
		}
	}
	s.cfg.HTTPSHost = func(netip.Addr) string { return "" } // a cluster that has no certificate yet
	if got, want := told(Decision{Action: pxe.BootAgent}), "http://10.77.0.1/boot/snponly.efi"; got != want {
		t.Errorf("without a certificate it is told %q, want %q", got, want)
	}
	s.cfg.HTTPSHost = netip.Addr.String
	url := told(Decision{Action: pxe.BootAgent, Reason: "a task waits"})
	name, ok := strings.CutPrefix(url, "https://10.77.0.1")
	if !ok || !strings.HasSuffix(name, "/52-54-00-00-00-0a/agent.efi") || len(url) > 127 {
		t.Fatalf("for the agent it is told %q", url)
	}
	for _, ev := range s.Events().Of(macA) {
		if strings.Contains(ev.Text+ev.File, strings.Split(name, "/")[2]) {
			t.Errorf("the path of its boot is on its timeline: %s", ev.Text)
		}
	}
	get := func(method, name, from string) *httptest.ResponseRecorder {
		local := &net.TCPAddr{IP: net.IPv4(10, 77, 0, 1), Port: pxe.HTTPSPort}
		r := httptest.NewRequestWithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, local), method, "https://10.77.0.1"+name, nil)
		r.RemoteAddr = from
		w := httptest.NewRecorder()
		s.FirmwareHandler().ServeHTTP(w, r)
		return w
	}
	const itself, another = "10.77.0.100:1234", "10.77.0.101:1234"
	size := get("HEAD", name, itself)
	got := get("GET", name, itself)
	if got.Code != 200 || size.Code != 200 || size.Header().Get("Content-Length") != got.Header().Get("Content-Length") {
		t.Fatalf("HEAD %d %v, GET %d %v", size.Code, size.Header(), got.Code, got.Header())
	}
	for _, want := range []string{"lpmos.node=https://10.77.0.1:80 ", "lpmos.mac=" + macA, "lpmos.pin=" + testPin, "lpmos.claim=claim-52540000000a-10-77-0-100", string(testFiles[pxe.FileInitrd].Data)} {
		if !strings.Contains(got.Body.String(), want) {
			t.Errorf("the program lacks %.60q", want)
		}
	}
	for _, c := range []struct {
		method, name, from string
		want               int
	}{
		{"GET", name, another, 404}, {"GET", strings.Replace(name, "0a/agent", "0b/agent", 1), itself, 404}, {"GET", "/boot/x/52-54-00-00-00-0a/agent.efi", itself, 404},
		{"GET", "/boot/snponly.efi", itself, 404}, {"GET", "/boot/none.efi", itself, 404}, {"GET", "/boot/script", itself, 404}, {"GET", "/boot/vmlinuz", itself, 404},
		{"GET", "/api/v1/machines", itself, 404}, {"POST", name, itself, 405},
	} {
		if got := get(c.method, c.name, c.from).Code; got != c.want {
			t.Errorf("%s %s from %s: %d, want %d", c.method, c.name, c.from, got, c.want)
		}
	}
	// iPXE continues unencrypted, so only machines that need it get it.
	for want, d := range map[int]Decision{200: {Action: pxe.BootHold}, 404: {Action: pxe.BootLocal}} {
		s.fleet.boots(macA, d)
		if got := get("GET", "/boot/snponly.efi", itself).Code; got != want {
			t.Errorf("a machine for which the decision is %s is answered %d when it asks for iPXE", d.Action, got)
		}
	}
	s.fleet.boots(macA, Decision{Action: pxe.BootLocal}) // in the meantime
	if got := get("GET", name, itself).Code; got != 404 {
		t.Errorf("a machine that is to boot its disk after all is answered %d", got)
	}
}

// A profile boot may be requested between a machine's DHCP answer and its fetch. The agent's image is
// not a profile, so the request stays for the next boot.
func TestABootRequestIsNotTakenByWhoAsksForTheAgent(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.cfg.Files = withStub(t)
	p := s.asks(Profile{Name: "rescue", Kind: ProfileRescue})
	name := unified{}.name(s.path(macA), macA)
	r := httptest.NewRequestWithContext(t.Context(), "GET", "https://10.77.0.1/boot/"+name, nil)
	r.RemoteAddr = netip.AddrPortFrom(pathAt, 1234).String()
	w := httptest.NewRecorder()
	if s.FirmwareHandler().ServeHTTP(w, r); w.Code != 404 || p.taken > 0 {
		t.Errorf("it is answered %d, and the wish was taken %d times", w.Code, p.taken)
	}
}

// A machine with Secure Boot that accepts only HTTPS is given the operator's iPXE there, and what
// its shim asks for.
func TestWhatPeopleBringComesOverHTTPS(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.cfg.Files = withStub(t)
	s.cfg.HTTPSHost = netip.Addr.String
	s.bring(LoaderFile{"ipxe-shim.efi", "aa"}, LoaderFile{"ipxe.efi", "bb"})
	for _, d := range []Decision{{Action: pxe.BootAgent, SecureBoot: true}, {Action: pxe.BootProfile, SecureBoot: true, BootRequest: &BootRequest{ID: "b1"}}} {
		s.fleet.boots(macA, d)
		reply, _ := s.ask(t, httpClient())
		if reply.BootFileName != "https://10.77.0.1/boot/loader/amd64/ipxe-shim.efi" {
			t.Errorf("for %s it is told %q", d.Action, reply.BootFileName)
		}
		s.Events().SetAddr(macA, netip.MustParseAddr("10.77.0.100"))
		for _, name := range []string{"ipxe-shim.efi", "ipxe.efi"} {
			r := httptest.NewRequestWithContext(t.Context(), "GET", "https://10.77.0.1/boot/loader/amd64/"+name, nil)
			r.RemoteAddr = "10.77.0.100:1234"
			w := httptest.NewRecorder()
			if s.FirmwareHandler().ServeHTTP(w, r); w.Body.String() != "the bytes of "+name {
				t.Errorf("for %s, %s is answered %d %.40q", d.Action, name, w.Code, w.Body)
			}
		}
	}
}

// FuzzFirmwarePaths: nothing is served over HTTPS without a boot's path.
func FuzzFirmwarePaths(f *testing.F) {
	s := newSetup(f, ModeDHCP)
	s.cfg.Files = withStub(f)
	s.fleet.boots(macA, Decision{Action: pxe.BootAgent})
	h := s.FirmwareHandler()
	for _, name := range []string{"snponly.efi", "vmlinuz", "script?mac=" + macA, "x/52-54-00-00-00-0a/agent.efi", "//agent.efi", "loader/amd64/ipxe.efi", "../api/v1/machines"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		r := httptest.NewRequestWithContext(t.Context(), "GET", "https://10.77.0.1/", nil)
		r.URL.Path, r.RemoteAddr = pxe.BootPath+name, "10.77.0.100:1234"
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, r); w.Code != 404 {
			t.Errorf("%q is answered %d, %.60q", name, w.Code, w.Body)
		}
	})
}

// secure has the server speak HTTPS to firmware, and returns a file for the firmware to trust.
func (w *ethernet) secure(s *setup) (believed string) {
	w.t.Helper()
	der, key := selfSigned(w.t, s.link.addr)
	ln, err := net.Listen("tcp", netip.AddrPortFrom(s.link.addr, pxe.HTTPSPort).String())
	if err != nil {
		w.t.Fatal(err)
	}
	web := &http.Server{Handler: s.FirmwareHandler()}
	go web.Serve(tls.NewListener(ln, s.FirmwareTLS(func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
	})))
	w.t.Cleanup(func() { web.Close() })
	return enrolled(w.t, der)
}

func selfSigned(t testing.TB, addr netip.Addr) (der []byte, key *rsa.PrivateKey) {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	self := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "boot"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{addr.AsSlice()}, KeyUsage: x509.KeyUsageKeyEncipherment | x509.KeyUsageDigitalSignature}
	if der, err = x509.CreateCertificate(rand.Reader, self, self, &key.PublicKey, key); err != nil {
		t.Fatal(err)
	}
	return der, key
}

// enrolled is a file QEMU uses to make OVMF trust a certificate.
func enrolled(t testing.TB, der []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "cacerts")
	if err := os.WriteFile(name, pxe.SignatureList(der), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Offsets in the headers of a PE file, for stubProgram.
const (
	peAt           = 0x3c
	peSections     = 6
	peOptionalSize = 20
	peOptional     = 24
	peAlignment    = peOptional + 32
	peImageSize    = peOptional + 56
	peSectionBytes = 40
)
