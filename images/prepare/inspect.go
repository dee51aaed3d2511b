package prepare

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

type family int

const (
	debian family = iota + 1
	redHat
	suse
)

// partition is one of the original image.
type partition struct {
	disk.Partition
	fs    filesystem
	files tree   // nil unless it is ext, xfs, btrfs or FAT
	mount string // where the system mounts it, if it does

	// Of btrfs: all its files, the subvolume that is mounted there, and the further ones, with parents first.
	top        tree
	subvolume  string
	subvolumes []mount
}

// system is what an image holds.
type system struct {
	table *disk.Table
	parts []*partition // in the order in which they lie
	root  *partition

	name     string
	family   family
	codename string // of a Debian release
	arch     string // GOARCH
	fstab    string
	policy   string   // of SELinux; empty if that is off
	like     []string // its ID, and those of the systems that it is like
	version  string
}

// inspect finds the system of an image, or says why the image cannot be prepared.
func inspect(src *Disk, o Options) (*system, error) {
	sys := &system{}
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
	return sys, sys.check(o)
}

// check refuses the options that this system cannot have.
func (s *system) check(o Options) error {
	onBtrfs := slices.IndexFunc(s.parts, func(p *partition) bool { return p.mount != "" && p.fs.kind == "btrfs" })
	switch {
	case (o.Mirror || o.Var) && onBtrfs >= 0:
		return fmt.Errorf("its %s is on btrfs; --mirror and --var need ext4 or xfs", cmp.Or(strings.TrimSuffix(s.parts[onBtrfs].mount, "/"), "root"))
	case o.Mirror && s.family == suse:
		return fmt.Errorf("it is %s, and only the Debian and the Red Hat family can be set up for a mirror", s.name)
	case (o.Mirror || o.ForMetal) && !s.hasGRUB():
		return errors.New("it does not start with GRUB, the only loader that can be set up for a mirror or another kernel")
	case o.ForMetal && len(s.guestFlavours()) > 0 && !s.has("grub-mkconfig"):
		return errors.New("it lacks grub-mkconfig, which would put another kernel into its menu")
	case o.Mirror && !o.ForMetal:
		return s.checkKernels()
	}
	return nil
}

func (s *system) readPartitions(src *Disk) error {
	t, err := disk.ReadTable(src, src.Size, 0)
	switch {
	case err != nil:
		return err
	case t.Kind == "mbr":
		return errors.New("it has an MBR, and only images with a GPT can be prepared; use the publisher's image for UEFI")
	case t.Kind != "gpt" || t.NoHead:
		return errors.New("it has no partition table; if it is compressed or an archive, unpack it, or import it and prepare it by name")
	}
	s.table = t
	slices.SortFunc(t.Partitions, func(a, b disk.Partition) int { return cmp.Compare(a.Start, b.Start) })
	end := int64(0)
	for _, entry := range t.Partitions {
		if entry.Lost() || entry.Start < end || entry.End() > src.Size {
			return fmt.Errorf("its partition %d overlaps another or lies outside the image; download the image again", entry.Number)
		}
		end = entry.End()
		p := &partition{Partition: entry}
		r := io.NewSectionReader(src, p.Start, p.Size)
		p.fs, err = readFilesystem(r)
		if err == nil && p.fs.kind == "btrfs" {
			p.files, p.top, err = openBtrfs(r)
		} else if err == nil && p.fs.bytes > 0 {
			p.files, err = openTree(p.fs.kind, r)
		}
		if err != nil {
			return fmt.Errorf("cannot read its partition %d: %w", p.Number, err)
		}
		s.parts = append(s.parts, p)
	}
	return nil
}

func osRelease(t tree) string {
	return cmp.Or(text(t, "etc/os-release"), text(t, "usr/lib/os-release"))
}

func (s *system) findRoot() error {
	for _, p := range s.parts {
		switch {
		case strings.HasPrefix(p.Type, "Flatcar"):
			return errors.New("it is Flatcar, which takes no packages")
		case p.Label == "META" || p.Label == "STATE":
			return errors.New("it is Talos, which takes no packages; docs/ignition-and-talos.md says how it gets a mirror")
		case p.fs.mountable() && len(names(p.files, "ostree/deploy")) > 0:
			return errors.New("it is an OSTree system, which takes no packages; Fedora CoreOS needs no preparing for --mirror")
		case p.fs.mountable() && osRelease(p.files) != "":
			if s.root != nil {
				return fmt.Errorf("it holds two systems, in partitions %d and %d", s.root.Number, p.Number)
			}
			s.root = p
		}
	}
	if s.root != nil {
		return nil
	}
	const instead = "; use an image whose root is a plain ext4 or xfs partition"
	for _, p := range s.parts {
		switch p.fs.kind {
		case "ntfs", "bitlocker":
			return errors.New("it is Windows, and only Linux can be prepared")
		case "lvm2":
			return errors.New("its root is on LVM" + instead)
		case "luks":
			return errors.New("its root is encrypted" + instead)
		case "zfs":
			return errors.New("its root is on " + p.fs.kind + instead)
		}
	}
	return errors.New("no Linux system was found in it" + instead)
}

func (s *system) identify() error {
	files := s.root.files
	release := osRelease(files)
	s.name = disk.Clean(cmp.Or(setting(release, "PRETTY_NAME"), "an unnamed Linux"))
	like := strings.Fields(setting(release, "ID") + " " + setting(release, "ID_LIKE"))
	switch {
	case (slices.Contains(like, "debian") || slices.Contains(like, "ubuntu")) && s.has("apt-get"):
		s.family = debian
	case (slices.Contains(like, "fedora") || slices.Contains(like, "rhel")) && s.has("dnf"):
		s.family = redHat
	case slices.Contains(like, "suse") && s.has("zypper"):
		s.family = suse
	default:
		return fmt.Errorf("it is %s, and only the families of Debian, Red Hat and SUSE can be prepared; they need apt, dnf or zypper", s.name)
	}
	s.like, s.version = like, setting(release, "VERSION_ID")
	if setting(release, "ID") == "debian" {
		s.codename = setting(release, "VERSION_CODENAME")
	}

	shell, _ := files.ReadFile("bin/sh", 20)
	s.arch = elfArch(shell)
	if s.arch == "" {
		return errors.New("its /bin/sh is a program for neither amd64 nor arm64")
	}

	selinux := text(files, "etc/selinux/config")
	policy := setting(selinux, "SELINUXTYPE")
	// Debian's policycoreutils writes the configuration although no policy is installed.
	if setting(selinux, "SELINUX") != "disabled" && hasFile(files, fileContexts(policy)) {
		s.policy = policy
	}
	if s.policy != "" && !s.has("setfiles") {
		return errors.New("it uses SELinux but lacks setfiles, which labels new files; add policycoreutils to it")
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

// has reports whether the system has a program.
func (s *system) has(program string) bool {
	return slices.ContainsFunc([]string{"usr/sbin/", "usr/bin/", "sbin/", "bin/"}, func(dir string) bool {
		return hasFile(s.root.files, dir+program)
	})
}

// findMounts matches the lines of fstab with the partitions.
func (s *system) findMounts() error {
	s.root.mount = "/"
	s.fstab = text(s.root.files, "etc/fstab")
	for line := range strings.Lines(s.fstab) {
		m, ok := parseMount(line)
		if ok && m.path == "/" {
			s.root.subvolume = m.subvolume()
		}
		if !ok || m.path == "/" || !m.onDevice() {
			continue
		}
		at := slices.IndexFunc(s.parts, m.names)
		if at < 0 && m.optional() {
			continue
		}
		if at < 0 {
			return fmt.Errorf("its fstab names %q, which is none of its partitions", m.source)
		}
		p := s.parts[at]
		if p == s.root && p.top != nil && m.subvolume() != "" {
			m.path = path.Join("/", m.path)
			p.subvolumes = append(p.subvolumes, m)
			continue
		}
		known := p.ESP() && p.fs.kind == "vfat" && (m.path == "/boot/efi" || m.path == "/efi") ||
			p.fs.mountable() && (m.path == "/boot" || m.path == "/var")
		if !known || p.mount != "" || s.mountedAt(m.path) != nil {
			return fmt.Errorf("its fstab uses partition %d (%s) as %q; only an EFI system partition, and /, /boot and /var on ext4 or xfs, can be prepared",
				p.Number, cmp.Or(p.fs.kind, "empty"), m.path)
		}
		p.mount, p.subvolume = m.path, m.subvolume()
	}
	slices.SortFunc(s.root.subvolumes, func(a, b mount) int { return cmp.Compare(a.path, b.path) })
	// systemd finds an ESP that fstab leaves out by its partition, which on a mirror is one half.
	at := slices.IndexFunc(s.parts, func(p *partition) bool { return p.ESP() && p.fs.kind == "vfat" })
	if at >= 0 && s.esp() == nil {
		s.parts[at].mount = "/boot/efi"
	}
	return nil
}

func (s *system) mountedAt(path string) *partition {
	for _, p := range s.parts {
		if p.mount == path {
			return p
		}
	}
	return nil
}

func (s *system) esp() *partition { return cmp.Or(s.mountedAt("/boot/efi"), s.mountedAt("/efi")) }

// inBoot reports whether /boot has a file.
func (s *system) inBoot(name string) bool {
	boot := s.mountedAt("/boot")
	if boot != nil {
		return hasFile(boot.files, name)
	}
	for _, m := range s.root.subvolumes {
		if m.path == "/boot" {
			return hasFile(s.root.top, m.subvolume()+"/"+name)
		}
	}
	return hasFile(s.root.files, "boot/"+name)
}

func (s *system) hasGRUB() bool {
	return s.inBoot("grub/grub.cfg") || s.inBoot("grub2/grub.cfg") || len(s.menusOnESP()) > 0
}

// checkKernels refuses a system that could not be made to start from an array.
func (s *system) checkKernels() error {
	hasKernel := false
	for _, release := range names(s.root.files, "lib/modules") {
		if !s.inBoot("vmlinuz-" + release) {
			continue
		}
		dir := "lib/modules/" + release
		if !strings.Contains(text(s.root.files, dir+"/modules.dep")+text(s.root.files, dir+"/modules.builtin"), "/raid1.ko") {
			return fmt.Errorf("its kernel %s has no raid1 driver, which --for-metal would add", disk.Clean(release))
		}
		hasKernel = true
	}
	if !hasKernel {
		return errors.New("it has no kernel in /boot")
	}
	return nil
}
