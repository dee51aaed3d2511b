package netboot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// testProfiles hands a profile over once.
type testProfiles struct {
	profile Profile
	fail    error
	answers map[string]string // TOKEN/NAME → text
	files   map[string]string // digest → content
	loaders map[string][]LoaderFile

	mu    sync.Mutex
	agree func() // if set: returns when the cluster has agreed
	taken int
	asked []string // NAME from ADDRESS at NODE
}

func (p *testProfiles) Take(_ context.Context, _ Machine, d Decision, _ netip.AddrPort) (Profile, error) {
	if p.agree != nil {
		p.agree()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.taken++; p.taken > 1 {
		return Profile{}, fmt.Errorf("wish %s was taken already", d.BootRequest.ID)
	}
	return p.profile, p.fail
}

func (p *testProfiles) Answer(token, name string, node netip.AddrPort, from netip.Addr) (string, string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked = append(p.asked, fmt.Sprintf("%s from %s at %s", name, from, node))
	text, ok := p.answers[token+"/"+name]
	if !ok {
		return "", "", errors.New("no such answer")
	}
	return text, macA, nil
}

func (p *testProfiles) Disc(_ context.Context, token, name string, _ netip.AddrPort, _ netip.Addr) (io.ReaderAt, int64, error) {
	text, ok := p.answers[token+"/"+name]
	if !ok {
		return nil, 0, errors.New("no such image")
	}
	return strings.NewReader(text), int64(len(text)), nil
}

func (p *testProfiles) Loaders(cpu string) []LoaderFile { return p.loaders[cpu] }

func (p *testProfiles) File(_ context.Context, digest, path string) (io.ReaderAt, int64, error) {
	if digest == "late" {
		return nil, 0, errors.New("no other node has it")
	}
	if path != "" {
		digest += "/" + path
	}
	content, ok := p.files[digest]
	if !ok {
		return nil, 0, bootfile.ErrNoBootFile
	}
	return strings.NewReader(content), int64(len(content)), nil
}

// asks requests the profile boot for machine A.
func (s *setup) asks(p Profile) *testProfiles {
	profiles := &testProfiles{profile: p, answers: map[string]string{}, files: map[string]string{}}
	s.cfg.Profiles = profiles
	s.fleet.boots(macA, Decision{Action: pxe.BootProfile, Name: "web1", Reason: "asked by ann, once", LocalDrive: 1, BootRequest: &BootRequest{ID: "b1", Profile: p.Name}})
	return profiles
}

func (s *setup) scriptOf(mac string) string {
	return s.get("GET", "/boot/"+s.path(mac)+"/script?mac="+mac+"&uuid=&platform=pcbios").Body.String()
}

const goldenProfileEnd = `:local
echo LPMOS: failed to boot profile NAME; booting from the local disk
imgfree
iseq ${platform} efi && exit 1 ||
sanboot --no-describe --drive 0x81 || exit 1
`

func TestScriptsOfProfilesAreGolden(t *testing.T) {
	t.Parallel()
	const arm = `iseq ${buildarch} arm64 && echo LPMOS: this profile is for x86-64 only ||
iseq ${buildarch} arm64 && goto local ||
`
	for _, c := range []struct {
		profile Profile
		want    string
	}{
		{Profile{Name: "rescue", Kind: ProfileRescue}, "imgfree\n" + `kernel http://10.77.0.1:80/boot/vmlinuz initrd=initrd0 initrd=initrd1 rdinit=/rescue loglevel=6 console=tty0 console=ttyS0,115200 || goto local
initrd --name initrd0 http://10.77.0.1:80/boot/initrd || goto local
initrd --name initrd1 http://10.77.0.1:80/boot/rescue || goto local
boot || goto local
` + goldenProfileEnd},
		{Profile{Name: "memtest", Kind: ProfileMemtest}, "imgfree\n" + arm + `iseq ${platform} efi && goto uefi ||
kernel http://10.77.0.1:80/boot/memtest.bin console=ttyS0,115200 || goto local
boot || goto local
:uefi
kernel http://10.77.0.1:80/boot/memtest.efi console=ttyS0,115200 || goto local
boot || goto local
` + goldenProfileEnd},
		{Profile{Name: "d-i", Kind: ProfileKernel, Kernel: "http://10.77.0.1:80/boot/file/aa/linux", Initrds: []string{"http://10.77.0.1:80/boot/file/bb/initrd.gz"}, Args: "auto=true url=x"}, `imgfree
kernel http://10.77.0.1:80/boot/file/aa/linux initrd=initrd0 auto=true url=x || goto local
initrd --name initrd0 http://10.77.0.1:80/boot/file/bb/initrd.gz || goto local
boot || goto local
` + goldenProfileEnd},
		{Profile{Name: "tool", Kind: ProfileProgram, UEFI: "http://10.77.0.1:80/boot/file/cc/tool.efi"}, `imgfree
iseq ${platform} efi && goto uefi ||
echo LPMOS: this profile has no boot program for BIOS
goto local
:uefi
chain http://10.77.0.1:80/boot/file/cc/tool.efi || goto local
` + goldenProfileEnd},
		{Profile{Name: "own", Kind: ProfileScript, Script: "#!ipxe\nshell\n"}, "shell\n"},
	} {
		t.Run(c.profile.Name, func(t *testing.T) {
			s := newSetup(t, ModeDHCP)
			s.asks(c.profile)
			want := "#!ipxe\necho LPMOS: booting profile " + c.profile.Name + ", once. web1: profile " + c.profile.Name + ", asked by ann, once\n" + strings.ReplaceAll(c.want, "NAME", c.profile.Name)
			if got := s.scriptOf(macA); got != want {
				t.Errorf("the script is\n%s\nwant\n%s", got, want)
			}
		})
	}
}

func TestAProfileIsServedOnce(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	p := s.asks(Profile{Name: "rescue", Kind: ProfileRescue})
	if got := s.get("HEAD", "/boot/"+s.path(macA)+"/script?mac="+macA); got.Code != 200 || p.taken != 0 {
		t.Fatalf("who only looks takes it: %d, %d times", got.Code, p.taken)
	}
	if got := s.scriptOf(macB); strings.Contains(got, "profile") || p.taken != 0 {
		t.Fatalf("another machine is told\n%s", got)
	}
	if got := s.scriptOf(macA); !strings.Contains(got, "rdinit=/rescue") {
		t.Fatalf("it is told\n%s", got)
	}
	if got := s.scriptOf(macA); !strings.HasPrefix(got, "#!ipxe\necho LPMOS: booting from the local disk. web1: cannot boot profile rescue: wish b1 was taken already\n") {
		t.Errorf("the second time it is told\n%s", got)
	}
	told := ""
	for _, ev := range s.Events().Of(macA) {
		told += ev.Text + "\n"
	}
	if !strings.Contains(told, "is booting a profile, once: profile rescue, asked by ann, once") ||
		!strings.Contains(told, "is booting from the local disk: cannot boot profile rescue: wish b1 was taken already") {
		t.Errorf("its timeline says\n%s", told)
	}
}

// Nodes that cannot agree and a node without profiles leave the machine to its disk.
func TestAProfileThatCannotBeTakenLeavesTheDisk(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(s *setup){
		"no majority": func(s *setup) { s.asks(Profile{}).fail = errors.New("no majority") },
		"no profiles": func(s *setup) { s.asks(Profile{}); s.cfg.Profiles = nil },
		"no wish":     func(s *setup) { s.asks(Profile{}); s.fleet.boots(macA, Decision{Action: pxe.BootProfile}) },
	} {
		s := newSetup(t, ModeDHCP)
		prepare(s)
		if got := s.scriptOf(macA); !strings.Contains(got, "booting from the local disk") || strings.Contains(got, "kernel") {
			t.Errorf("%s: it is told\n%s", name, got)
		}
	}
}

// What GRUB is told is golden up to the search for a disk, which all its scripts end with.
func TestScriptsOfProfilesForGRUB(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		profile Profile
		want    string
	}{
		{Profile{Name: "rescue", Kind: ProfileRescue}, `if linux (tftp,10.77.0.1)/vmlinuz 'rdinit=/rescue' 'loglevel=6' 'console=tty0' 'console=ttyS0,115200'; then
  if initrd (tftp,10.77.0.1)/initrd (tftp,10.77.0.1)/rescue; then
    boot
  fi
fi
`},
		{Profile{Name: "d-i", Kind: ProfileKernel, Kernel: "http://10.77.0.1:80/boot/file/aa/linux", Initrds: []string{"http://10.77.0.1:80/boot/answer/tok/cd.iso"},
			Args: `ds=nocloud;s=http://x/ dyndbg="file a.c +p" $(reboot) it's`}, `if linux (tftp,10.77.0.1)/file/aa/linux 'ds=nocloud;s=http://x/' 'dyndbg=file a.c +p' '$(reboot)' 'it'\''s'; then
  if initrd (tftp,10.77.0.1)/answer/tok/cd.iso; then
    boot
  fi
fi
`},
		{Profile{Name: "kernel", Kind: ProfileKernel, Kernel: "http://10.77.0.1:80/boot/file/aa/linux"}, `if linux (tftp,10.77.0.1)/file/aa/linux; then
  if true; then
    boot
  fi
fi
`},
		{Profile{Name: "tool", Kind: ProfileProgram, UEFI: "http://10.77.0.1:80/boot/file/cc/tool.efi"}, `if chainloader (tftp,10.77.0.1)/file/cc/tool.efi; then
  boot
fi
`},
		{Profile{Name: "bios", Kind: ProfileProgram, BIOS: "http://10.77.0.1:80/boot/file/cc/tool.lkrn"}, ""},
	} {
		name := c.profile.Name
		want := "echo \"LPMOS: booting profile " + name + ", once. web1: asked by ann\"\n" + c.want + "echo \"LPMOS: failed to boot profile " + name + "; booting from the local disk\"\n" + grubLocalBoot
		if got := (grub{}).profile(c.profile, netip.MustParseAddrPort("10.77.0.1:80"), "web1: asked by ann", 0); got != want {
			t.Errorf("the script is\n%s\nwant\n%s", got, want)
		}
	}
}

// The cluster has to agree, and a file may be at another node: GRUB is not answered until
// it is there, and others are served meanwhile.
func TestGRUBIsGivenAProfileOverTFTP(t *testing.T) {
	t.Parallel()
	var profiles *testProfiles
	agree := make(chan struct{})
	r := newTFTPRigWith(t, func(s *setup) {
		profiles = s.asks(Profile{Name: "d-i", Kind: ProfileKernel, Kernel: "http://127.0.0.1:80/boot/file/aa/linux"})
		profiles.agree = func() {
			<-agree
			s.fleet.boots(macA, Decision{Action: pxe.BootLocal}) // request consumed
		}
		profiles.files["aa"] = "a kernel"
	})
	c := r.client("127.0.0.7")
	ask := r.scriptRequest("127.0.0.7")
	r.send(c, ask)
	other := r.client("127.0.0.8")
	r.send(other, rrq(pxe.LoaderUEFIAll, "octet"))
	if got, _ := r.hear(other, testkit.Patience); !bytes.HasPrefix(got, []byte{0, opData, 0, 1}) {
		t.Fatalf("another machine is answered %q", got)
	}
	close(agree)
	if got := r.keepsAsking(c, ask); !bytes.Contains(got, []byte("LPMOS: booting profile d-i")) {
		t.Fatalf("it is answered %q", got)
	}
	if got := r.keepsAsking(r.client("127.0.0.7"), rrq("file/aa/linux", "octet")); string(got[4:]) != "a kernel" {
		t.Errorf("its kernel is %q", got)
	}
	if got := r.keepsAsking(r.client("127.0.0.7"), rrq("file/bb/linux", "octet")); !bytes.HasPrefix(got, []byte{0, opError, 0, 1}) {
		t.Errorf("a file that is none is %q", got)
	}
	profiles.mu.Lock()
	defer profiles.mu.Unlock()
	if profiles.taken != 1 {
		t.Errorf("it was taken %d times", profiles.taken)
	}
}

// keepsAsking sends a request until it is answered, as GRUB does.
func (r *tftpRig) keepsAsking(c *net.UDPConn, ask []byte) (answer []byte) {
	r.t.Helper()
	r.until("it is answered", func() bool {
		r.send(c, ask)
		answer, _ = r.hear(c, 100*time.Millisecond)
		return answer != nil
	})
	return answer
}

func TestAnswersAreForWhoHoldsTheToken(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	p := s.asks(Profile{})
	p.answers["t1/preseed.cfg"] = "d-i x\n"
	got := s.get("GET", "/boot/answer/t1/preseed.cfg")
	if got.Code != 200 || got.Body.String() != "d-i x\n" || got.Header().Get("Cache-Control") != "no-store" || p.asked[0] != "preseed.cfg from 10.77.0.120 at 10.77.0.1:80" {
		t.Errorf("%d %v %q, asked %q", got.Code, got.Header(), got.Body, p.asked)
	}
	p.answers["t1/cd.iso"] = "an initramfs"
	if got := s.get("GET", "/boot/answer/t1/cd.iso"); got.Code != 200 || got.Body.String() != "an initramfs" {
		t.Errorf("an image: %d %q", got.Code, got.Body)
	}
	for _, path := range []string{"t2/cd.iso", "t2/preseed.cfg", "t1/other", "t1/", "t1", "/", "", "t1/../t1/preseed.cfg"} {
		if got := s.get("GET", "/boot/answer/"+path); got.Code != 404 {
			t.Errorf("%s: %d %q", path, got.Code, got.Body)
		}
	}
	if got := s.get("POST", "/boot/answer/t1/preseed.cfg"); got.Code != 405 {
		t.Errorf("POST: %d", got.Code)
	}
	s.cfg.Profiles = nil
	if got := s.get("GET", "/boot/answer/t1/preseed.cfg"); got.Code != 404 {
		t.Errorf("without profiles: %d", got.Code)
	}
	for _, ev := range s.Events().Of(macA) {
		if strings.Contains(ev.Text+ev.File, "t1") {
			t.Errorf("its timeline tells the token: %q", ev.Text)
		}
	}
}

func TestFilesOfProfiles(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	p := s.asks(Profile{})
	p.files["aa"] = strings.Repeat("linux", 100_000)
	if got := s.get("GET", "/boot/file/aa/linux"); got.Code != 200 || got.Body.String() != p.files["aa"] || got.Header().Get("ETag") != `"aa-7a120"` {
		t.Errorf("%d, %d bytes, %v", got.Code, got.Body.Len(), got.Header())
	}
	if got := s.get("GET", "/boot/file/aa/linux", "Range", "bytes=5-9"); got.Code != 206 || got.Body.String() != "linux" {
		t.Errorf("a part: %d %q", got.Code, got.Body)
	}
	if got := s.get("HEAD", "/boot/file/aa/linux"); got.Code != 200 || got.Header().Get("Content-Length") != "500000" {
		t.Errorf("HEAD: %d %v", got.Code, got.Header())
	}
	for path, want := range map[string]int{"bb/linux": 404, "aa": 404, "aa/": 404, "aa/${x}": 404, "late/linux": http.StatusServiceUnavailable} {
		if got := s.get("GET", "/boot/file/"+path); got.Code != want {
			t.Errorf("%s: %d", path, got.Code)
		}
	}
}

// A file in a profile's image is found by its path, whatever it is called there.
func TestFilesInImagesOfProfiles(t *testing.T) {
	s := newSetup(t, ModeDHCP)
	p := s.asks(Profile{})
	p.files["aa"], p.files["aa/.treeinfo"], p.files["aa/Packages/l/libstdc++-14 (1)~rc.rpm"] = "whole", "[tree]", "0123456789"
	if got := s.get("GET", "/boot/tree/aa/.treeinfo"); got.Code != 200 || got.Body.String() != "[tree]" {
		t.Errorf("a hidden file: %d %q", got.Code, got.Body)
	}
	got := s.get("GET", "/boot/tree/aa/Packages/l/libstdc%2B%2B-14%20(1)~rc.rpm", "Range", "bytes=2-4")
	if got.Code != 206 || got.Body.String() != "234" || got.Header().Get("ETag") == s.get("HEAD", "/boot/tree/aa/.treeinfo").Header().Get("ETag") {
		t.Errorf("a part of a package: %d %q %v", got.Code, got.Body, got.Header())
	}
	for path, want := range map[string]int{"aa/none": 404, "aa": 404, "aa/": 404, "": 404, "bb/.treeinfo": 404, "late/.treeinfo": http.StatusServiceUnavailable} {
		if got := s.get("GET", "/boot/tree/"+path); got.Code != want {
			t.Errorf("%q: %d", path, got.Code)
		}
	}
	for _, ev := range s.Events().Of(macA) {
		if strings.Contains(ev.Text, "treeinfo") {
			t.Errorf("its timeline tells of each small file: %q", ev.Text)
		}
	}
}

// FuzzProfilePaths: only existing files are served under the profiles' paths, and nothing panics.
func FuzzProfilePaths(f *testing.F) {
	for _, s := range []string{"answer/t1/preseed.cfg", "answer//", "file/aa/linux", "file/", "answer/t1", "file/aa/../../x", "answer/%00/x", "tree/aa/x", "tree/aa"} {
		f.Add(s)
	}
	s := newSetup(f, ModeDHCP)
	p := s.asks(Profile{})
	p.answers["t1/preseed.cfg"], p.files["aa"] = "d-i x\n", "linux"
	f.Fuzz(func(t *testing.T, name string) {
		h := s.Handler().(*bootHTTP)
		for prefix, serve := range map[string]func(http.ResponseWriter, *http.Request, string){profileAnswers: h.answer, profileFiles: h.profileFile, profileTrees: h.profileTree} {
			rest, ok := strings.CutPrefix(name, prefix)
			if !ok {
				continue
			}
			var got bytes.Buffer
			w := &recorded{header: http.Header{}, body: &got}
			serve(w, (&http.Request{Method: "GET", Header: http.Header{}, RemoteAddr: "10.77.0.120:5"}).WithContext(t.Context()), rest)
			if w.status == 200 && got.String() != "d-i x\n" && got.String() != "linux" {
				t.Errorf("%q gives %q", name, got.String())
			}
		}
	})
}

type recorded struct {
	header http.Header
	status int
	body   *bytes.Buffer
}

func (r *recorded) Header() http.Header { return r.header }

func (r *recorded) WriteHeader(status int) { r.status = status }

func (r *recorded) Write(b []byte) (int, error) {
	if r.status == 0 {
		r.status = 200
	}
	return r.body.Write(b)
}

func TestAProgramGetsItsArguments(t *testing.T) {
	t.Parallel()
	node := netip.MustParseAddrPort("10.77.0.1:80")
	p := Profile{Name: "mt", Kind: ProfileProgram, UEFI: "http://10.77.0.1:80/boot/file/d/mt.efi", Args: "console=ttyS0,115200 a;b"}
	for want, in := range map[string]language{
		"/mt.efi console=ttyS0,115200 a;b || goto local\n": ipxe{},
		"/mt.efi 'console=ttyS0,115200' 'a;b'; then\n":     grub{},
	} {
		if script := in.profile(p, node, "", 0); !strings.Contains(script, want) {
			t.Errorf("%q is not in\n%s", want, script)
		}
	}
}
