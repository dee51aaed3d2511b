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

	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// A machine can boot a profile once, instead of the agent or its disk. The fleet hands out each boot
// request only once; a machine that asks again boots its disk, unless it is set to boot a profile every time.

// Profiles gives access to boot profiles. Its methods are safe for concurrent use.
type Profiles interface {
	// Take consumes the boot request in d, once in the cluster. The profile's URLs point to node.
	Take(ctx context.Context, m Machine, d Decision, node netip.AddrPort) (Profile, error)

	// Answer renders an answer file for the machine that took a profile with this token.
	Answer(token, name string, node netip.AddrPort, from netip.Addr) (text, mac string, err error)

	// Disc returns the profile's ISO image wrapped in an initramfs, with that machine's answer files.
	Disc(ctx context.Context, token, name string, node netip.AddrPort, from netip.Addr) (io.ReaderAt, int64, error)

	// File opens a profile's file or, with a path, a file inside its ISO image. ErrNoBootFile means that
	// it does not exist; other errors are temporary.
	File(ctx context.Context, digest, path string) (io.ReaderAt, int64, error)

	// Loaders returns the operator's signed loaders for a CPU (GOARCH), from memory.
	Loaders(cpu string) []LoaderFile
}

// BootRequest is the profile that a machine is asked to boot.
type BootRequest struct {
	ID      string
	Profile string // its name
	// EveryTime says that it is the machine's standing profile, which has no ID and is not consumed.
	EveryTime bool
}

// howOften completes "booting profile X, …".
func howOften(everyTime bool) string {
	if everyTime {
		return "on every boot"
	}
	return "once"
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

// Profile is a profile ready to boot. The fleet has validated every value that goes into a script.
type Profile struct {
	Name    string
	Kind    ProfileKind
	Kernel  string   // URLs
	Initrds []string // URLs
	Args    string
	Script  string // an iPXE script, used as is
	Shim    string // URL of a shim to start the kernel through, if needed
	BIOS    string // URLs of a program
	UEFI    string

	EveryTime bool
	cpu       string // of the machine
}

// URL prefixes below BootPath.
const (
	profileFiles   = "file/"
	profileTrees   = "tree/"
	profileAnswers = "answer/"
)

// rescue returns what starts the rescue system. file makes a loader's address of a name.
func (p Profile) rescue(file func(name string) string) (kernel string, initrds []string, args string) {
	files, _ := bootfile.AgentFor(p.cpu)
	return file(files.Kernel), []string{file(files.Initrd), file(files.Rescue)}, strings.TrimSpace("rdinit=/rescue " + bootfile.LogLevel + files.Consoles + " " + p.Args)
}

// profile falls back to the disk. The memory test is for x86-64 only, which iPXE itself checks.
func (ipxe) profile(p Profile, node netip.AddrPort, title string, drives ...int) string {
	var s strings.Builder
	fmt.Fprintf(&s, "#!ipxe\necho LPMOS: booting profile %s, %s. %s\n", p.Name, howOften(p.EveryTime), title)
	if p.Kind == ProfileScript {
		s.WriteString(strings.TrimPrefix(p.Script, "#!ipxe\n"))
		return s.String()
	}
	file := func(name string) string { return fmt.Sprintf("http://%s%s%s", node, pxe.BootPath, name) }
	s.WriteString("imgfree\n")
	switch p.Kind {
	case ProfileRescue:
		kernel, initrds, args := p.rescue(file)
		ipxeKernel(&s, kernel, initrds, args, p.Shim)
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
		ipxeProgram(&s, p.BIOS, p.Args, "BIOS")
		s.WriteString(":uefi\n")
		ipxeProgram(&s, p.UEFI, p.Args, "UEFI")
	}
	fmt.Fprintf(&s, ":local\necho LPMOS: failed to boot profile %s; booting from the local disk\nimgfree\n%s", p.Name, localBoot(drives))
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

// ipxeShim starts the kernel through a shim. Older iPXE lacks the command and carries on.
func ipxeShim(url string) string {
	if url == "" {
		return ""
	}
	return "shim " + url + " ||\n"
}

func ipxeProgram(s *strings.Builder, url, args, firmware string) {
	if url == "" {
		fmt.Fprintf(s, "echo LPMOS: this profile has no boot program for %s\ngoto local\n", firmware)
		return
	}
	fmt.Fprintf(s, "chain %s || goto local\n", strings.TrimSpace(url+" "+args))
}

// takeProfile consumes the boot request. If that fails, the machine boots its disk.
func (s *scripts) takeProfile(ctx context.Context, in language, m Machine, d Decision, ask scriptRequest) (script string, _ Decision) {
	var err error
	switch {
	case s.profiles == nil || d.BootRequest == nil:
		err = errors.New("this node has no boot profiles")
	case in == language(unified{}): // can only start the agent
		err = errors.New("the firmware is already loading the agent; the profile applies at the next boot")
	case ask.head: // must not consume the request
		return in.local(title(d), d.drives()...), d
	default:
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), takeTime)
		defer cancel()
		var p Profile
		if p, err = s.profiles.Take(ctx, m, d, ask.node); err == nil {
			s.stats.add("script.profile")
			p.Shim, p.EveryTime = s.shim(m, d, ask.node), d.BootRequest.EveryTime
			p.Args = withSerialConsole(p.Args, s.kernelArgs)
			p.cpu = bootfile.CPUOf(ask.built)
			d.Reason = "profile " + p.Name + ", " + d.Reason
			return in.profile(p, ask.node, title(d), d.drives()...), d
		}
	}
	name := ""
	if d.BootRequest != nil {
		name = d.BootRequest.Profile
	}
	s.stats.add("script.profile.not taken")
	s.log.Warn("cannot boot the requested profile; the machine will boot from its local disk", "mac", m.MAC, "profile", name, "reason", err)
	d.Action, d.Reason = pxe.BootLocal, "cannot boot profile "+name+": "+err.Error()
	return in.local(title(d), d.drives()...), d
}

// takeTime is how long a machine waits for the cluster to commit that.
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
		h.scripts.warnings.Warn(h.log, h.now(), "rejected an answer file request", "file", clip(name), "from", r.RemoteAddr, "reason", err) // never log the token
		http.NotFound(w, r)
		return
	}
	h.stats.add("http.answer")
	if r.Method == http.MethodGet {
		h.events.Add(event.Event{At: h.now(), MAC: mac, Kind: event.KindHTTP, Addr: peer(r), Step: event.StepServed, File: name, Bytes: int64(len(text)), Size: int64(len(text)),
			Text: "downloaded its answer file " + name})
	}
	h.text(w, r, text)
}

// disc serves an ISO image that the machine loads into memory.
func (h *bootHTTP) disc(w http.ResponseWriter, r *http.Request, token, name string) {
	content, size, err := h.profiles.Disc(r.Context(), token, name, nodeAddr(r), peer(r))
	if err != nil {
		h.stats.add("http.answer.none")
		h.scripts.warnings.Warn(h.log, h.now(), "rejected a request for an in-memory ISO image", "file", clip(name), "from", r.RemoteAddr, "reason", err) // never log the token
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	h.send(w, r, bootfile.File{ReaderAt: content, Size: size, ETag: fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(token+"/"+name)))}, clip(name))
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

// minRecordedBytes keeps an installer's packages off the timeline, but not its second stage.
const minRecordedBytes = 128 << 20

// profileTree serves the files inside a profile's ISO image: an installer's second stage and packages.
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
	case errors.Is(err, bootfile.ErrNoBootFile):
		h.stats.add("http.not found")
		http.NotFound(w, r)
	case err != nil:
		h.stats.add("http.profile file.not yet")
		h.log.Warn("a boot profile file is temporarily unavailable", "file", name, "from", r.RemoteAddr, "reason", err)
		w.Header().Set("Retry-After", "1")
		http.Error(w, "this file is not available yet", http.StatusServiceUnavailable)
	default:
		etag := fmt.Sprintf(`"%s-%x"`, digest, size)
		if path != "" {
			etag = fmt.Sprintf(`"%s-%x-%x"`, digest, size, sha256.Sum256([]byte(path)))
		}
		h.send(w, r, bootfile.File{ReaderAt: content, Size: size, ETag: etag, Unrecorded: path != "" && size < minRecordedBytes}, name)
	}
}
