package capture

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/images/examine"
)

// storage says which of the source's filesystems go into the image.
type storage struct {
	disk      *device
	onDisk    []*device // its partitions and what is built on them, by name
	table     *disk.Table
	bootCode  []byte          // its first sector
	volumes   []Volume        // the root is last
	copied    []mount         // parents first
	covered   map[string]bool // mount points of everything else
	dataDirs  []string        // those of covered that are on a disk
	leftAlone []string        // partitions and volumes, for the review

	binds map[string]string // the original path of each bind mount
}

const (
	usePlainInstall = "capture an install on a plain GPT disk instead"
	useEncrypt      = "capture an unencrypted install with --encrypt instead"
)

func findStorage(s *Session, m *machine, selection Selection) (*storage, error) {
	st, err := findOSDisk(m)
	if err != nil {
		return nil, err
	}
	head, err := s.output("head -c 1048576 " + quote(st.disk.name))
	if err != nil {
		return nil, err
	}
	script := "blkid -c /dev/null -o export"
	for _, d := range st.onDisk {
		script += " " + quote(d.name)
	}
	tags, err := s.output(script)
	if err != nil {
		return nil, err
	}
	addFilesystems(st.onDisk, tags)
	return st, st.choose(m, head, selection)
}

func findOSDisk(m *machine) (*storage, error) {
	if len(m.mounts) == 0 || m.mounts[0].dir != "/" {
		return nil, errors.New("the root is not a mounted filesystem; " + usePlainInstall)
	}
	if fsType := m.mounts[0].fsType; fsType != "ext4" && fsType != "xfs" {
		return nil, fmt.Errorf("the root filesystem is %.20s; capture an install on ext4 or XFS instead", fsType)
	}
	root := m.deviceOf(m.mounts[0])
	if root == nil || m.mounts[0].subtree != "/" {
		return nil, errors.New("the root is not on a disk of its own, as in a container; " + usePlainInstall)
	}
	if err := checkStack("the root filesystem", root); err != nil {
		return nil, err
	}
	if len(root.disks()) != 1 {
		return nil, errors.New("the root's logical volume spans several disks; move it to one disk with pvmove")
	}
	st := &storage{disk: root.disks()[0], covered: map[string]bool{}}
	for _, d := range m.devices {
		if slices.Contains(d.stack(), st.disk) {
			st.onDisk = append(st.onDisk, d)
		}
	}
	slices.SortFunc(st.onDisk, func(a, b *device) int { return cmp.Compare(a.name, b.name) })
	return st, nil
}

// checkStack accepts only partitions and LVM between a filesystem and its disk.
func checkStack(what string, top *device) error {
	for _, d := range top.stack() {
		switch {
		case d.kind == "crypt":
			return fmt.Errorf("%s is encrypted, and every node would store it in plain text; %s", what, useEncrypt)
		case strings.HasPrefix(d.kind, "raid"):
			return fmt.Errorf("%s is on a RAID array; capture an install on a single disk with --mirror instead", what)
		case !slices.Contains([]string{"disk", "loop", "part", "lvm"}, d.kind):
			return fmt.Errorf("%s is on a device of type %.20q; %s", what, d.kind, usePlainInstall)
		}
	}
	return nil
}

// choose decides about every partition and mount. head is the start of the OS disk.
func (st *storage) choose(m *machine, head string, selection Selection) (err error) {
	st.table, err = disk.ReadTable(strings.NewReader(head), st.disk.bytes, st.disk.sector)
	switch {
	case err != nil:
		return fmt.Errorf("cannot read the partition table of %s: %w; repair it with gdisk", st.disk.name, err)
	case st.table.Kind == "mbr":
		return fmt.Errorf("%s has an MBR partition table; reinstall the machine in UEFI mode, which uses GPT", st.disk.name)
	case st.table.Kind != "gpt":
		return fmt.Errorf("%s has no partition table; %s", st.disk.name, usePlainInstall)
	}
	st.bootCode = []byte(head[:st.table.Sector])
	if err := st.checkNotEncrypted(); err != nil {
		return err
	}
	mountedAt := map[*device]string{}
	for _, mounted := range m.mounts {
		if err := st.chooseMount(mounted, m.deviceOf(mounted), mountedAt, selection); err != nil {
			return err
		}
	}
	st.binds = map[string]string{}
	for _, mounted := range m.mounts {
		if original := mountedAt[m.deviceOf(mounted)]; mounted.isBind && original != "" {
			st.binds[mounted.dir] = path.Join(original, mounted.subtree)
		}
	}
	return st.chooseVolumes(m, mountedAt)
}

func (st *storage) checkNotEncrypted() error {
	for _, d := range st.onDisk {
		holdsSwap := func(above *device) bool { return above.fsType == "swap" && slices.Contains(above.parents, d) }
		isEncrypted := d.fsType == "crypto_LUKS" || d.kind == "crypt"
		if isEncrypted && d.fsType != "swap" && !slices.ContainsFunc(st.onDisk, holdsSwap) {
			return fmt.Errorf("%s on the OS disk is encrypted; remove that volume, or %s", d.name, useEncrypt)
		}
	}
	return nil
}

// osDirs are what a clone cannot boot without.
var osDirs = []string{"/boot", "/boot/efi", "/efi", "/etc", "/usr", "/var", "/var/lib"}

// chooseMount copies a filesystem on the OS disk, and leaves out any other. d may be nil.
func (st *storage) chooseMount(m mount, d *device, mountedAt map[*device]string, selection Selection) error {
	first, isRepeat := mountedAt[d]
	isOnDisk := slices.Contains(st.onDisk, d)
	isEssential := slices.Contains(osDirs, m.dir)
	isForeign := slices.Contains([]string{"vfat", "exfat", "ntfs", "ntfs3", "fuseblk"}, m.fsType)
	switch {
	case isRepeat && path.Join(first, m.subtree) == m.dir: // a directory that is mounted on itself
	case m.fsType == "ecryptfs":
		return fmt.Errorf("%s is encrypted with eCryptfs; unmount it and --exclude its encrypted files, or %s", m.dir, useEncrypt)
	case isEssential && !isOnDisk && m.fsType != "autofs":
		return fmt.Errorf("%s is not on the OS disk %s; move it there", m.dir, st.disk.name)
	case m.dir == "/boot" && isForeign:
		return errors.New("/boot is a FAT filesystem; capture an install with GRUB and the EFI system partition at /boot/efi instead")
	case d == nil && m.fsType != "zfs", m.isBind:
		st.covered[m.dir] = true
	case !isOnDisk, isForeign, isCovered(st.covered, m.dir), selection.excludes(m.dir):
		st.covered[m.dir] = true
		if m.fsType != "squashfs" { // snaps are mounted from files, which are copied
			st.dataDirs = append(st.dataDirs, m.dir)
			mountedAt[d] = m.dir
		}
	case !slices.Contains([]string{"ext2", "ext3", "ext4", "xfs"}, m.fsType):
		return fmt.Errorf("%s is %.20s; move its files to ext4 or XFS, or leave it out with --exclude", m.dir, m.fsType)
	default:
		st.copied = append(st.copied, m)
		mountedAt[d] = m.dir
		return checkStack(m.dir, d)
	}
	delete(mountedAt, nil)
	return nil
}

var filesystemUUID = lazyregexp.New(`^[0-9A-Fa-f-]{9,36}$`)

// chooseVolumes lists the image's partitions. They keep their numbers and UUIDs, by which the bootloader finds them.
func (st *storage) chooseVolumes(m *machine, mountedAt map[*device]string) error {
	root := m.deviceOf(m.mounts[0])
	var bios, esp, boot *device
	for _, d := range st.onDisk {
		dir := mountedAt[d]
		p := st.partitionOf(d)
		switch {
		case dir == "/boot":
			boot = d
		case p.Kind == disk.TypeBIOSBoot && bios == nil:
			bios = d
		case p.ESP() && d.fsType == "vfat" && (esp == nil || slices.Contains(osDirs, dir)):
			esp = d
		}
	}
	if cmp.Or(boot, root).kind != "part" {
		return errors.New("/boot is inside LVM, where the bootloader would not find it on a clone; " +
			"move /boot to a partition of its own and reinstall GRUB")
	}
	if bios == nil && esp == nil {
		return fmt.Errorf("%s has neither an EFI system partition nor a BIOS boot partition; install the bootloader on that disk", st.disk.name)
	}
	chosen := []*device{bios, esp, boot, root}
	for i, dir := range []string{"", cmp.Or(mountedAt[esp], "/boot/efi"), "/boot", "/"} {
		d := chosen[i]
		if d == nil {
			continue
		}
		v := Volume{Partition: st.partitionOf(d), Mount: dir, Type: d.fsType, UUID: d.uuid, FSLabel: d.label, device: d.name}
		if d.kind == "lvm" {
			v.Kind = disk.TypeLinux
			v.Label = "root"
		}
		if v.Number == 0 || v.Lost() || (d != bios && !filesystemUUID.MatchString(d.uuid)) {
			return fmt.Errorf("%s does not match the partition table of %s; reboot the machine, or %s", d.name, st.disk.name, usePlainInstall)
		}
		v.oldStart = v.Start
		st.volumes = append(st.volumes, v)
	}
	st.listLeftAlone(m, mountedAt, chosen)
	return nil
}

// partitionOf returns the partition that is the device, or holds it. Its number is 0 if there is none.
func (st *storage) partitionOf(top *device) disk.Partition {
	for _, d := range top.stack() {
		for _, p := range st.table.Partitions {
			if p.Number == d.partitionNumber() {
				return p
			}
		}
	}
	return disk.Partition{}
}

func (st *storage) listLeftAlone(m *machine, mountedAt map[*device]string, chosen []*device) {
	for _, d := range st.onDisk {
		isBelowAnother := slices.ContainsFunc(st.onDisk, func(above *device) bool { return slices.Contains(above.parents, d) })
		if mountedAt[d] == "" && !isBelowAnother && !slices.Contains(chosen, d) {
			content := cmp.Or(d.fsType, st.partitionOf(d).Label, "no filesystem")
			st.leftAlone = append(st.leftAlone, fmt.Sprintf("%s (%s, %s)", d.name, content, size(d.bytes)))
		}
	}
	for _, mounted := range m.mounts {
		isRemote := strings.Contains(mounted.source, ":/") || strings.HasPrefix(mounted.source, "//")
		isESP := slices.ContainsFunc(st.volumes, func(v Volume) bool { return v.Mount == mounted.dir })
		if isRemote || (slices.Contains(st.dataDirs, mounted.dir) && !isESP) {
			st.leftAlone = append(st.leftAlone, fmt.Sprintf("%s (%s on %s)", mounted.dir, mounted.fsType, mounted.source))
		}
	}
}

// mountOf returns the copied filesystem that holds a file.
func (st *storage) mountOf(name string) string {
	for _, m := range slices.Backward(st.copied) {
		if examine.Within(name, m.dir) {
			return m.dir
		}
	}
	return "/"
}

// originalOf returns the path under which a file in a bind mount is copied.
func (st *storage) originalOf(name string) string {
	for dir := name; len(dir) > 1; dir = path.Dir(dir) {
		if original, isBind := st.binds[dir]; isBind {
			return path.Join(original, strings.TrimPrefix(name, dir))
		}
	}
	return name
}

// isMounted reports whether the volume gets a new filesystem that is filled from the stream of files.
func (v Volume) isMounted() bool { return v.Mount == "/" || v.Mount == "/boot" }
