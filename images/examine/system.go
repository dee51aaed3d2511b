// Package examine finds the OS in a disk image and reports which features it can be prepared for. It only reads the
// image, so nodes can use it too, unlike package prepare, which runs the image's programs.
package examine

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
)

type Family int

const (
	Debian Family = iota + 1
	RedHat
	SUSE
)

// Volume is one of the original image.
type Volume struct {
	disk.Partition
	FS    Filesystem
	Files Tree   // nil unless it is ext, xfs, btrfs or FAT
	Mount string // where the system mounts it, if it does

	// Of btrfs: all its files, the subvolume that is mounted there, and the further ones, with parents first.
	Top        Tree
	Subvolume  string
	Subvolumes []Mount
}

// System is what an image holds.
type System struct {
	Table *disk.Table
	Parts []*Volume // in the order in which they lie
	Root  *Volume

	Name     string
	Family   Family
	Codename string // of a Debian release
	Arch     string // GOARCH
	Fstab    string
	Policy   string   // of SELinux; empty if that is off
	Like     []string // its ID, and those of the systems that it is like
	Version  string
}

// Find finds the system of an image, or says why the image cannot be prepared.
func Find(src *io.SectionReader) (*System, error) {
	sys := &System{}
	err := sys.readPartitions(src)
	if err != nil {
		return nil, err
	}
	err = sys.findRoot()
	if err != nil {
		return nil, err
	}
	err = sys.identify()
	if err != nil {
		return nil, err
	}
	err = sys.findMounts()
	if err != nil {
		return nil, err
	}
	return sys, nil
}

func (s *System) readPartitions(src *io.SectionReader) error {
	t, err := disk.ReadTable(src, src.Size(), 0)
	switch {
	case err != nil:
		return err
	case t.Kind == "mbr":
		return refuse("use the distribution's UEFI image",
			"the partition table is MBR, and only GPT images can be prepared")
	case t.Kind != "gpt" || t.NoHead:
		return refuse("if the file is compressed or an archive, extract it, or import it and prepare it by name",
			"the image has no partition table")
	}
	s.Table = t
	slices.SortFunc(t.Partitions, func(a, b disk.Partition) int { return cmp.Compare(a.Start, b.Start) })
	end := int64(0)
	for _, entry := range t.Partitions {
		if entry.Lost() || entry.Start < end || entry.End() > src.Size() {
			return refuse("download the image again",
				"partition %d overlaps another partition or extends beyond the image", entry.Number)
		}
		end = entry.End()
		p := &Volume{Partition: entry}
		r := io.NewSectionReader(src, p.Start, p.Size)
		p.FS, err = ReadFilesystem(r)
		if err == nil && p.FS.Kind == "btrfs" {
			p.Files, p.Top, err = openBtrfs(r)
		} else if err == nil && p.FS.Bytes > 0 {
			p.Files, err = openTree(p.FS.Kind, r)
		}
		if err != nil {
			return fmt.Errorf("cannot read partition %d: %w", p.Number, err)
		}
		s.Parts = append(s.Parts, p)
	}
	return nil
}

func osRelease(t Tree) string {
	return cmp.Or(Text(t, "etc/os-release"), Text(t, "usr/lib/os-release"))
}

func (s *System) findRoot() error {
	for _, p := range s.Parts {
		switch {
		case strings.HasPrefix(p.Type, "Flatcar"):
			return errors.New("the image is Flatcar, which does not support installing packages")
		case p.Label == "META" || p.Label == "STATE":
			return refuse("to mirror Talos, see docs/ignition-and-talos.md",
				"Talos does not support installing packages")
		case p.FS.Mountable() && len(Names(p.Files, "ostree/deploy")) > 0:
			return refuse("Fedora CoreOS supports --mirror without preparation",
				"packages cannot be added to an OSTree image")
		case p.FS.Mountable() && osRelease(p.Files) != "":
			if s.Root != nil {
				return fmt.Errorf("the image contains two operating systems, in partitions %d and %d", s.Root.Number, p.Number)
			}
			s.Root = p
		}
	}
	if s.Root != nil {
		return nil
	}
	const instead = "use an image whose root is a plain ext4 or xfs partition"
	for _, p := range s.Parts {
		switch p.FS.Kind {
		case "ntfs", "bitlocker":
			return errors.New("the OS is Windows, and only Linux can be prepared")
		case "lvm2":
			return refuse(instead, "the root filesystem is on LVM")
		case "luks":
			return refuse(instead, "the root filesystem is encrypted")
		case "zfs":
			return refuse(instead, "the root filesystem is on %s", p.FS.Kind)
		}
	}
	return refuse(instead, "no Linux installation was found in the image")
}

func (s *System) identify() error {
	files := s.Root.Files
	release := osRelease(files)
	s.Name = disk.Clean(cmp.Or(setting(release, "PRETTY_NAME"), "an unknown Linux distribution"))
	like := strings.Fields(setting(release, "ID") + " " + setting(release, "ID_LIKE"))
	switch {
	case (slices.Contains(like, "debian") || slices.Contains(like, "ubuntu")) && s.Has("apt-get"):
		s.Family = Debian
	case (slices.Contains(like, "fedora") || slices.Contains(like, "rhel")) && s.Has("dnf"):
		s.Family = RedHat
	case slices.Contains(like, "suse") && s.Has("zypper"):
		s.Family = SUSE
	default:
		return refuse("apt, dnf or zypper is required",
			"the OS is %s, and only Debian-, Red Hat- and SUSE-based images can be prepared", s.Name)
	}
	s.Like, s.Version = like, setting(release, "VERSION_ID")
	if setting(release, "ID") == "debian" {
		s.Codename = setting(release, "VERSION_CODENAME")
	}

	shell, _ := files.ReadFile("bin/sh", 20)
	s.Arch = elfArch(shell)
	if s.Arch == "" {
		return errors.New("/bin/sh in the image is not an amd64 or arm64 executable")
	}

	selinux := Text(files, "etc/selinux/config")
	policy := setting(selinux, "SELINUXTYPE")
	// Debian's policycoreutils writes the configuration although no policy is installed.
	if setting(selinux, "SELINUX") != "disabled" && HasFile(files, FileContexts(policy)) {
		s.Policy = policy
	}
	if s.Policy != "" && !s.Has("setfiles") {
		return refuse("add policycoreutils to the image",
			"the image uses SELinux but lacks setfiles, which is required to label new files")
	}
	return nil
}

// elfArch reads e_machine from the start of a program.
func elfArch(head []byte) string {
	if len(head) < 20 || string(head[:4]) != "\x7fELF" {
		return ""
	}
	return map[string]string{"\x3e\x00": "amd64", "\xb7\x00": "arm64"}[string(head[18:20])]
}

// Has reports whether the system has a program.
func (s *System) Has(program string) bool {
	return slices.ContainsFunc([]string{"usr/sbin/", "usr/bin/", "sbin/", "bin/"}, func(dir string) bool {
		return HasFile(s.Root.Files, dir+program)
	})
}

// findMounts matches the lines of fstab with the partitions.
func (s *System) findMounts() error {
	s.Root.Mount = "/"
	s.Fstab = Text(s.Root.Files, "etc/fstab")
	for line := range strings.Lines(s.Fstab) {
		m, ok := ParseMount(line)
		if ok && m.Path == "/" {
			s.Root.Subvolume = m.Subvolume()
		}
		if !ok || m.Path == "/" || !m.onDevice() {
			continue
		}
		at := slices.IndexFunc(s.Parts, m.Names)
		if at < 0 && m.Optional() {
			continue
		}
		if at < 0 {
			return fmt.Errorf("/etc/fstab refers to %q, which is not a partition in the image", m.Source)
		}
		p := s.Parts[at]
		if p == s.Root && p.Top != nil && m.Subvolume() != "" {
			m.Path = path.Join("/", m.Path)
			p.Subvolumes = append(p.Subvolumes, m)
			continue
		}
		known := p.ESP() && p.FS.Kind == "vfat" && (m.Path == "/boot/efi" || m.Path == "/efi") ||
			p.FS.Mountable() && (m.Path == "/boot" || CheckMountPoint(m.Path) == nil)
		if !known || p.Mount != "" || s.MountedAt(m.Path) != nil {
			return refuse("use an image without a swap partition, with /usr and /etc on its root, and with ext4 or xfs on the other partitions",
				"/etc/fstab uses partition %d (%s) as %q",
				p.Number, cmp.Or(p.FS.Kind, "empty"), m.Path)
		}
		p.Mount, p.Subvolume = m.Path, m.Subvolume()
	}
	slices.SortFunc(s.Root.Subvolumes, func(a, b Mount) int { return cmp.Compare(a.Path, b.Path) })
	// systemd finds an ESP that fstab leaves out by its partition, which on a mirror is one half.
	at := slices.IndexFunc(s.Parts, func(p *Volume) bool { return p.ESP() && p.FS.Kind == "vfat" })
	if at >= 0 && s.ESP() == nil {
		s.Parts[at].Mount = "/boot/efi"
	}
	return nil
}

func (s *System) MountedAt(path string) *Volume {
	for _, p := range s.Parts {
		if p.Mount == path {
			return p
		}
	}
	return nil
}

func (s *System) ESP() *Volume { return cmp.Or(s.MountedAt("/boot/efi"), s.MountedAt("/efi")) }

// inBoot reports whether /boot has a file.
func (s *System) inBoot(name string) bool {
	boot := s.MountedAt("/boot")
	if boot != nil {
		return HasFile(boot.Files, name)
	}
	for _, m := range s.Root.Subvolumes {
		if m.Path == "/boot" {
			return HasFile(s.Root.Top, m.Subvolume()+"/"+name)
		}
	}
	return HasFile(s.Root.Files, "boot/"+name)
}

func (s *System) HasGRUB() bool {
	return s.inBoot("grub/grub.cfg") || s.inBoot("grub2/grub.cfg") || len(s.MenusOnESP()) > 0
}

// checkKernels refuses a system that could not be made to start from an array.
func (s *System) checkKernels() error {
	hasKernel := false
	for _, release := range Names(s.Root.Files, "lib/modules") {
		if !s.inBoot("vmlinuz-" + release) {
			continue
		}
		dir := "lib/modules/" + release
		if !strings.Contains(Text(s.Root.Files, dir+"/modules.dep")+Text(s.Root.Files, dir+"/modules.builtin"), "/raid1.ko") {
			return fmt.Errorf("kernel %s has no raid1 driver, which --for-metal would add", disk.Clean(release))
		}
		hasKernel = true
	}
	if !hasKernel {
		return errors.New("the image has no kernel in /boot")
	}
	return nil
}

// MenusOnESP returns the whole menus on the ESP, as release 8 has them. Later ones only point to /boot there.
func (s *System) MenusOnESP() (menus []string) {
	esp := s.ESP()
	if s.Family != RedHat || esp == nil {
		return nil
	}
	for _, vendor := range Names(esp.Files, "EFI") {
		name := "EFI/" + vendor + "/grub.cfg"
		if strings.Contains(Text(esp.Files, name), "### BEGIN /etc/grub.d/") {
			menus = append(menus, name)
		}
	}
	return menus
}

// GuestFlavours are those of its kernels that Debian and Ubuntu build for virtual machines. They have to go,
// because GRUB sorts them before the full kernel.
func (s *System) GuestFlavours() (flavours []string) {
	if s.Family != Debian {
		return nil
	}
	releases := Names(s.Root.Files, "lib/modules")
	for _, flavour := range []string{"cloud", "kvm", "aws", "azure", "gcp", "oracle"} {
		if slices.ContainsFunc(releases, func(release string) bool {
			return strings.Contains(release, "-"+flavour) && s.inBoot("vmlinuz-"+release)
		}) {
			flavours = append(flavours, flavour)
		}
	}
	return flavours
}

// FileContexts is the file by which a policy of SELinux labels files.
func FileContexts(policy string) string {
	return "etc/selinux/" + policy + "/contexts/files/file_contexts"
}
