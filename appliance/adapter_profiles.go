package appliance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/iso9660"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/bootfile"
)

// profileAdapter gives netboot the profiles that machines boot. Rules and templates come from the
// fleet, files from the image store.
type profileAdapter struct {
	cluster *consensus.Node
	files   profileFiles
	now     func() time.Time
	ipv4URL func(own string) string // see liveNetworks.ipv4URL; only needed for a boot over IPv6
}

// profileFiles are the files of profiles, here or at another node.
type profileFiles interface {
	OpenFile(ctx context.Context, digest string) (io.ReaderAt, error)

	// Whole reports from memory whether all of a file is here.
	Whole(digest string) bool

	// Available reports whether this node, or one that answers now, has all of a file.
	Available(ctx context.Context, digest string) bool
}

// Take expands the profile's templates and checks its files before it consumes the boot request, so
// that a failure leaves the request in place.
func (s profileAdapter) Take(ctx context.Context, m netboot.Machine, d netboot.Decision, node netip.AddrPort) (netboot.Profile, error) {
	var out netboot.Profile
	var files []fleet.ProfileFile
	var erasing []fleet.Content
	var err error
	s.cluster.View(func(st *fleet.State) {
		if out, err = profileFor(st, m, d, node); err == nil {
			files = st.Profile(out.Name).AllFiles()
			out.Args = s.reachableArgs(out.Args, st.Profile(out.Name), node)
		}
		if err == nil && !d.BootRequest.EveryTime {
			erasing = st.ErasingFiles(pendingBoot(st, m.MAC))
		}
	})
	if err != nil {
		return netboot.Profile{}, err
	}
	for _, f := range files {
		if _, err := s.files.OpenFile(ctx, f.Digest); err != nil {
			return netboot.Profile{}, fmt.Errorf("profile file %s is not available on this node: %w", f.Name, err)
		}
	}
	if d.BootRequest.EveryTime { // there is nothing to consume
		return out, nil
	}
	// An installer erases the disk long before it has read all of its files.
	for _, f := range erasing {
		if !s.files.Available(ctx, f.Digest) {
			return netboot.Profile{}, fmt.Errorf("no reachable node has a complete copy of %s; start the offline nodes (see lpmos node list), or %s", f.Title, f.Upload)
		}
	}
	if _, err := s.cluster.Propose(ctx, fleet.TakeBoot{MAC: m.MAC, ID: d.BootRequest.ID, UUIDs: m.UUIDs()}); err != nil {
		return netboot.Profile{}, err
	}
	return out, nil
}

// reachableArgs gives a profile that configures only IPv4 the node's IPv4 address, after a boot over IPv6 on a
// dual-stack network. Its answer files then have that address too, because they name the one that was asked.
func (s profileAdapter) reachableArgs(args string, p *fleet.Profile, node netip.AddrPort) string {
	if !node.Addr().Is6() || !p.NeedsIPv4() {
		return args
	}
	url := s.ipv4URL("https://" + node.String())
	if url == "" {
		return args
	}
	return strings.ReplaceAll(args, "http://"+node.String(), wire.PlainURL(url))
}

// profileFor is the profile that a machine is asked to boot, as netboot boots it.
func profileFor(st *fleet.State, m netboot.Machine, d netboot.Decision, node netip.AddrPort) (netboot.Profile, error) {
	machine := st.MachineByMAC(m.MAC)
	if d.BootRequest.EveryTime {
		p, token, err := st.EveryBootFor(m.MAC, m.UUIDs())
		if err != nil {
			return netboot.Profile{}, err
		}
		return fillIn(st, p, machine, m, node, &fleet.NextBoot{Token: token})
	}
	boot := pendingBoot(st, m.MAC)
	if boot == nil || boot.ID != d.BootRequest.ID {
		return netboot.Profile{}, errors.New("the boot request is no longer active")
	}
	p := st.Profile(boot.Profile)
	if p == nil {
		return netboot.Profile{}, fmt.Errorf("boot profile %s not found", boot.Profile)
	}
	return fillIn(st, p, machine, m, node, boot)
}

func pendingBoot(st *fleet.State, mac string) *fleet.NextBoot {
	m := st.MachineByMAC(mac)
	if m == nil {
		return nil
	}
	return m.PendingBoot(st.Task(m.TaskID))
}

// fillIn makes the profile's URLs and expands its templates for one boot.
func fillIn(st *fleet.State, p *fleet.Profile, machine *fleet.Machine, m netboot.Machine, node netip.AddrPort, boot *fleet.NextBoot) (netboot.Profile, error) {
	token, disks := boot.Token, st.WithPaths(machine, boot.Disks())
	if m.GRUB && p.Kind == fleet.ProfileScript {
		return netboot.Profile{}, fmt.Errorf("boot profile %s is an iPXE script, but the machine boots with GRUB", p.Name)
	}
	base := "http://" + node.String()
	values := fleet.Values{Node: base, MAC: m.MAC, Addr: m.Addr.String(), Token: token}
	if t := st.TaskByPhoneToken(token); t != nil {
		values = values.WithPlan(t.Plan)
	}
	url := func(f *fleet.ProfileFile) string {
		if f == nil {
			return ""
		}
		return base + fleet.FilePath + f.Digest + "/" + f.Name
	}
	out := netboot.Profile{Name: p.Name, Kind: netboot.ProfileKind(p.Kind), Kernel: url(p.Kernel), BIOS: url(p.BIOS), UEFI: url(p.UEFI)}
	if p.Kind == fleet.ProfileRescue {
		out.Args = "lpmos.keys=" + base + fleet.AnswerPath + token + "/" + fleet.RescueKeysFile + " lpmos.up=" + base + "/up/" + token
		if m.Addr.Is6() {
			out.Args += " lpmos.mac=" + m.MAC + " lpmos.address6=" + m.Addr.String() + "/64"
		}
		return out, nil
	}
	for _, f := range p.Initrds {
		at := url(&f)
		if strings.HasSuffix(f.Name, isoSuffix) {
			at = base + fleet.AnswerPath + token + "/" + f.Name
		}
		out.Initrds = append(out.Initrds, at)
	}
	args, err := st.ExpandArgs(p, machine, values, disks)
	if err == nil {
		out.Args, err = fleet.KernelLine(args)
	}
	if err != nil {
		return out, err
	}
	out.Script, err = p.Expand(p.Script, machine, values, disks)
	return out, err
}

// Answer makes an answer file.
func (s profileAdapter) Answer(token, name string, node netip.AddrPort, from netip.Addr) (text, mac string, err error) {
	s.cluster.View(func(st *fleet.State) {
		text, _, err = st.AnswerFor(token, name, "http://"+node.String(), from.String(), s.now())
		if err == nil {
			_, boot := st.BootByToken(token)
			mac = boot.MAC
		}
	})
	return text, mac, err
}

// isoSuffix marks an ISO image among a profile's initrds. Installers that look for their disc in
// memory, such as that of Proxmox VE, expect it there under its file name.
const isoSuffix = ".iso"

// Disc wraps an ISO image in an initramfs, with the answer files added to its root folder.
func (s profileAdapter) Disc(ctx context.Context, token, name string, node netip.AddrPort, from netip.Addr) (io.ReaderAt, int64, error) {
	var disc fleet.ProfileFile
	var files []iso9660.Added
	err := error(bootfile.ErrNoBootFile)
	s.cluster.View(func(st *fleet.State) {
		_, boot := st.BootByToken(token)
		if boot == nil || st.Profile(boot.Profile) == nil {
			return
		}
		p := st.Profile(boot.Profile)
		for _, f := range p.Initrds {
			if f.Name == name {
				disc, err = f, nil
			}
		}
		for _, a := range p.Answers {
			text, _, err2 := st.AnswerFor(token, a.Name, "http://"+node.String(), from.String(), s.now())
			err = errors.Join(err, err2)
			files = append(files, iso9660.Added{Name: a.Name, Text: text})
		}
	})
	if err != nil {
		return nil, 0, err
	}
	r, err := s.files.OpenFile(ctx, disc.Digest)
	if err != nil {
		return nil, 0, err
	}
	image, err := iso9660.Open(r, int64(disc.SizeBytes))
	if err != nil {
		return nil, 0, fmt.Errorf("file %s: %w", name, err)
	}
	whole, size, err := image.With(files)
	if err != nil {
		return nil, 0, fmt.Errorf("file %s: %w", name, err)
	}
	return inInitramfs(name, iso9660.Piece{ReaderAt: whole, Size: size})
}

// inInitramfs is an archive with one file (Documentation/driver-api/early-userspace/buffer-format.rst).
func inInitramfs(name string, file iso9660.Piece) (io.ReaderAt, int64, error) {
	if file.Size > math.MaxUint32 {
		return nil, 0, fmt.Errorf("file %s is %d bytes, but files in an initramfs must be smaller than 4 GiB", name, file.Size)
	}
	header := func(name string, mode, links int, size int64) iso9660.Piece {
		text := fmt.Sprintf("070701%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%s\x00", 0, mode, 0, 0, links, 0, size, 0, 0, 0, 0, len(name)+1, 0, name)
		return iso9660.Text(text + strings.Repeat("\x00", -len(text)&3))
	}
	return iso9660.Join(header(name, 0o100444, 1, file.Size), file, iso9660.Text(strings.Repeat("\x00", int(-file.Size&3))), header("TRAILER!!!", 0, 1, 0))
}

// Loaders returns the Secure Boot loaders that users have uploaded. If one is missing, as after a
// restore, it returns none, and Debian's shim and GRUB are used.
func (s profileAdapter) Loaders(cpu string) (out []netboot.LoaderFile) {
	s.cluster.View(func(st *fleet.State) {
		if p := st.Loader(cpu); p != nil {
			for _, f := range p.Files {
				out = append(out, netboot.LoaderFile{Name: f.Name, Digest: f.Digest})
			}
		}
	})
	if slices.ContainsFunc(out, func(f netboot.LoaderFile) bool { return !s.files.Whole(f.Digest) }) {
		return nil
	}
	return out
}

// File opens a file of a profile, or a path inside it if it is an ISO image. It exposes nothing else
// in the image store.
func (s profileAdapter) File(ctx context.Context, digest, path string) (io.ReaderAt, int64, error) {
	size := int64(0)
	s.cluster.View(func(st *fleet.State) {
		for _, p := range st.MadeProfiles() {
			for _, f := range p.AllFiles() {
				if f.Digest == digest {
					size = int64(f.SizeBytes)
				}
			}
		}
	})
	if size == 0 {
		return nil, 0, bootfile.ErrNoBootFile
	}
	f, err := s.files.OpenFile(ctx, digest)
	if err != nil || path == "" {
		return f, size, err
	}
	image, err := iso9660.Open(f, size)
	if errors.Is(err, iso9660.ErrNotISO) || errors.Is(err, iso9660.ErrUDF) {
		return nil, 0, bootfile.ErrNoBootFile
	}
	if err != nil {
		return nil, 0, err
	}
	within, err := image.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, bootfile.ErrNoBootFile
	}
	if err != nil {
		return nil, 0, err
	}
	return within, within.Size(), nil
}
