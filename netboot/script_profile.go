package netboot

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// A machine may be asked to boot a profile once, in place of the agent or its disk. It
// is given the profile's script only after the fleet has handed the wish over, which it
// does once: who asks again boots the disk.

// Profiles is what netboot needs to know of them. Its methods are safe for concurrent use.
type Profiles interface {
	// Take hands over what d says that m is asked to boot: once in the whole cluster. With
	// an error the machine is not given it. The URLs in it lead to node.
	Take(ctx context.Context, m Machine, d Decision, node netip.AddrPort) (Profile, error)

	// Answer makes an answer file for the machine that took a profile with this token. The
	// error says that there is none.
	Answer(token, name string, node netip.AddrPort, from netip.Addr) (text, mac string, err error)

	// Disc gives an ISO image of the profile as an initramfs that holds it, with the answer
	// files for the machine that took the profile with this token in it.
	Disc(ctx context.Context, token, name string, node netip.AddrPort, from netip.Addr) (io.ReaderAt, int64, error)

	// File gives a file that some profile is made of, or what lies at a path in it if it is
	// an ISO image and path is not empty. ErrNoBootFile says that there is none, any other
	// error that it cannot be had just now.
	File(ctx context.Context, digest, path string) (io.ReaderAt, int64, error)

	// Loaders are what people have brought to start machines with Secure Boot of this
	// processor (GOARCH). It answers from memory.
	Loaders(cpu string) []LoaderFile
}

// BootRequest is the profile that a machine is asked to boot.
type BootRequest struct {
	ID      string
	Profile string // its name
}

// ProfileKind says what a profile is made of.
type ProfileKind string

// The kinds.
const (
	ProfileRescue  ProfileKind = "rescue"
	ProfileMemtest ProfileKind = "memtest"
	ProfileKernel  ProfileKind = "kernel"
	ProfileScript  ProfileKind = "script"
	ProfileProgram ProfileKind = "program"
)

// Profile is one that a machine boots. Everything that goes into a script has passed its
// grammar, which is the fleet's.
type Profile struct {
	Name    string
	Kind    ProfileKind
	Kernel  string   // URLs
	Initrds []string // URLs
	Args    string
	Script  string // of iPXE's, as it is
	Shim    string // URL of one for iPXE to start the kernel through; empty: it needs none
	BIOS    string // URLs of a program
	UEFI    string
}

// Where the files of profiles, and those that are made for one machine, are below
// BootPath.
const (
	profileFiles   = "file/"
	profileTrees   = "tree/"
	profileAnswers = "answer/"
)

// consoles has a kernel of ours speak on the screen and on the first serial line.
const consoles = "console=tty0 console=ttyS0,115200"

// profile is the script that boots one. What cannot be started leaves the machine to its
// disk. arm64 firmware is told apart by iPXE itself: our own files are for x86-64.
func (ipxe) profile(p Profile, node netip.AddrPort, title string, drive int) string {
	var s strings.Builder
	fmt.Fprintf(&s, "#!ipxe\necho LPMOS: booting profile %s, once. %s\n", p.Name, title)
	if p.Kind == ProfileScript {
		s.WriteString(strings.TrimPrefix(p.Script, "#!ipxe\n"))
		return s.String()
	}
	file := func(name string) string { return fmt.Sprintf("http://%s%s%s", node, pxe.BootPath, name) }
	s.WriteString("imgfree\n")
	switch p.Kind {
	case ProfileRescue:
		s.WriteString(notOnARM)
		ipxeKernel(&s, file(pxe.FileKernel), []string{file(pxe.FileInitrd), file(pxe.FileRescue)}, "rdinit=/rescue "+consoles, p.Shim)
	case ProfileMemtest:
		s.WriteString(notOnARM)
		fmt.Fprintf(&s, `iseq ${platform} efi && goto uefi ||
kernel %s console=ttyS0,115200 || goto local
boot || goto local
:uefi
kernel %s console=ttyS0,115200 || goto local
boot || goto local
`, file(pxe.FileMemtestBIOS), file(pxe.FileMemtestUEFI))
	case ProfileKernel:
		ipxeKernel(&s, p.Kernel, p.Initrds, p.Args, p.Shim)
	case ProfileProgram:
		s.WriteString("iseq ${platform} efi && goto uefi ||\n")
		ipxeProgram(&s, p.BIOS, "BIOS")
		s.WriteString(":uefi\n")
		ipxeProgram(&s, p.UEFI, "UEFI")
	}
	fmt.Fprintf(&s, ":local\necho LPMOS: profile %s could not be started; booting the disk\nimgfree\n%s", p.Name, localBoot(drive))
	return s.String()
}

const notOnARM = `iseq ${buildarch} arm64 && echo LPMOS: this profile is for x86-64 only ||
iseq ${buildarch} arm64 && goto local ||
`

func ipxeKernel(s *strings.Builder, kernel string, initrds []string, args, shim string) {
	fmt.Fprintf(s, "kernel %s", kernel)
	for i := range initrds {
		fmt.Fprintf(s, " initrd=initrd%d", i)
	}
	fmt.Fprintf(s, " %s || goto local\n", args)
	for i, url := range initrds {
		fmt.Fprintf(s, "initrd --name initrd%d %s || goto local\n", i, url)
	}
	s.WriteString(ipxeShim(shim) + "boot || goto local\n")
}

// ipxeShim has iPXE start the kernel through a shim that trusts who has signed it. An older iPXE
// does not know the command, and goes on.
func ipxeShim(url string) string {
	if url == "" {
		return ""
	}
	return "shim " + url + " ||\n"
}

func ipxeProgram(s *strings.Builder, url, firmware string) {
	if url == "" {
		fmt.Fprintf(s, "echo LPMOS: this profile has no program for %s\ngoto local\n", firmware)
		return
	}
	fmt.Fprintf(s, "chain %s || goto local\n", url)
}

// takeProfile has the fleet hand a wish over. Without that the machine boots its disk.
func (s *scripts) takeProfile(ctx context.Context, in language, m Machine, d Decision, ask scriptRequest) (script string, _ Decision) {
	var err error
	switch {
	case s.profiles == nil || d.Wish == nil:
		err = errors.New("this node has no profiles")
	case in == language(unified{}): // which is the agent's alone
		err = errors.New("its firmware had been told to load the agent; at its next boot it gets the profile")
	case ask.head: // and does not take it
		return in.local(title(d), d.LocalDrive), d
	default:
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), takeTime)
		defer cancel()
		var p Profile
		if p, err = s.profiles.Take(ctx, m, d, ask.node); err == nil {
			s.stats.add("script.profile")
			p.Shim = s.shim(m, d, ask.node)
			d.Reason = "profile " + p.Name + ", " + d.Reason
			return in.profile(p, ask.node, title(d), d.LocalDrive), d
		}
	}
	name := ""
	if d.Wish != nil {
		name = d.Wish.Profile
	}
	s.stats.add("script.profile.not taken")
	s.log.Warn("cannot boot a machine into the requested profile; it boots its disk", "mac", m.MAC, "profile", name, "reason", err)
	d.Action, d.Reason = pxe.BootLocal, "cannot boot profile "+name+": "+err.Error()
	return in.local(title(d), d.LocalDrive), d
}

// takeTime is how long a machine is kept waiting until the cluster has agreed that it is
// the one.
const takeTime = 8 * time.Second

// answer serves a file that is made for one machine.
func (h *bootHTTP) answer(w http.ResponseWriter, r *http.Request, name string) {
	token, name, _ := strings.Cut(name, "/")
	if h.profiles == nil || name == "" {
		http.NotFound(w, r)
		return
	}
	if strings.HasSuffix(name, ".iso") {
		h.disc(w, r, token, name)
		return
	}
	text, mac, err := h.profiles.Answer(token, name, nodeAddr(r), peer(r))
	if err != nil {
		h.stats.add("http.answer.none")
		h.scripts.warnings.warn(h.log, h.now(), "answer file refused", "file", clip(name), "from", r.RemoteAddr, "reason", err) // never with the token
		http.NotFound(w, r)
		return
	}
	h.stats.add("http.answer")
	if r.Method == http.MethodGet {
		h.events.Add(event.Event{At: h.now(), MAC: mac, Kind: event.KindHTTP, Addr: peer(r), Step: event.StepServed, File: name, Bytes: int64(len(text)), Size: int64(len(text)),
			Text: "fetched its answer file " + name})
	}
	h.text(w, r, text)
}

// disc serves an ISO image that goes into a machine's memory whole.
func (h *bootHTTP) disc(w http.ResponseWriter, r *http.Request, token, name string) {
	content, size, err := h.profiles.Disc(r.Context(), token, name, nodeAddr(r), peer(r))
	if err != nil {
		h.stats.add("http.answer.none")
		h.scripts.warnings.warn(h.log, h.now(), "in-memory ISO image refused", "file", clip(name), "from", r.RemoteAddr, "reason", err) // never with the token
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	h.send(w, r, file{ReaderAt: content, size: size, etag: fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(token+"/"+name)))}, clip(name))
}

// profileFile serves a file of a profile, which may have to come from another node first.
func (h *bootHTTP) profileFile(w http.ResponseWriter, r *http.Request, name string) {
	digest, name, _ := strings.Cut(name, "/")
	if h.profiles == nil || name == "" || consoleText(name) == "" {
		http.NotFound(w, r)
		return
	}
	h.profileContent(w, r, digest, "", name)
}

// minRecordedBytes is how large a file in an image is that a machine's timeline tells of: an
// installer's second stage, and not its packages.
const minRecordedBytes = 128 << 20

// profileTree serves what lies in an ISO image of a profile: installers fetch their second
// stage and thousands of packages from there.
func (h *bootHTTP) profileTree(w http.ResponseWriter, r *http.Request, name string) {
	digest, path, _ := strings.Cut(name, "/")
	if h.profiles == nil || path == "" {
		http.NotFound(w, r)
		return
	}
	h.profileContent(w, r, digest, path, clip(path))
}

func (h *bootHTTP) profileContent(w http.ResponseWriter, r *http.Request, digest, path, name string) {
	content, size, err := h.profiles.File(r.Context(), digest, path)
	switch {
	case errors.Is(err, ErrNoBootFile):
		h.stats.add("http.not found")
		http.NotFound(w, r)
	case err != nil:
		h.stats.add("http.profile file.not yet")
		h.log.Warn("a profile's file cannot be served right now", "file", name, "from", r.RemoteAddr, "reason", err)
		w.Header().Set("Retry-After", "1")
		http.Error(w, "this file is not available yet", http.StatusServiceUnavailable)
	default:
		etag := fmt.Sprintf(`"%s-%x"`, digest, size)
		if path != "" {
			etag = fmt.Sprintf(`"%s-%x-%x"`, digest, size, sha256.Sum256([]byte(path)))
		}
		h.send(w, r, file{ReaderAt: content, size: size, etag: etag, unrecorded: path != "" && size < minRecordedBytes}, name)
	}
}
