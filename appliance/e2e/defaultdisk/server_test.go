package defaultdisk

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	gb         = 1_000_000_000
	imageBytes = 20 * gb
)

type role string

const (
	blank role = "blank"
	anOS  role = "OS"
	data  role = "data"
)

// disk is a generated disk with the truth about it, which the planner has to work out from its contents.
type disk struct {
	wire.Disk
	kind      string
	role      role
	isMember  bool // of storage that may span disks, which the default has always skipped
	installed bool // by LPMOS
}

func (d disk) fits() bool { return d.SizeBytes > imageBytes && !d.Removable }

type server []disk

func (s server) String() string {
	var list []string
	for _, d := range s {
		list = append(list, fmt.Sprintf("%s: %d GB, %s, removable %t", d.Serial, d.SizeBytes/gb, d.kind, d.Removable))
	}
	return strings.Join(list, "; ")
}

func (s server) where(holds func(disk) bool) (found server) {
	for _, d := range s {
		if holds(d) {
			found = append(found, d)
		}
	}
	return found
}

func (s server) fitting(r role) server {
	return s.where(func(d disk) bool { return d.fits() && d.role == r })
}

func (s server) serials() (list []string) {
	for _, d := range s {
		list = append(list, d.Serial)
	}
	return list
}

func partitioned(table, os string, parts ...wire.Partition) wire.Contents {
	for i := range parts {
		parts[i].Number = i + 1
		parts[i].StartBytes = uint64(i+1) << 30
		parts[i].SizeBytes = cmp.Or(parts[i].SizeBytes, 8<<30)
	}
	return wire.Contents{Table: table, OS: os, Partitions: parts}
}

func holding(filesystem string) wire.Partition { return wire.Partition{Filesystem: filesystem} }

var esp = wire.Partition{Type: "EFI system", Filesystem: "vfat", SizeBytes: 512 << 20}

// kinds are disks as the agent reports them. Those with members come in pairs.
var kinds = []struct {
	name     string
	role     role
	contents wire.Contents
	array    string
	isOpaque bool
}{
	{name: "blank", role: blank},
	{name: "blank", role: blank},
	{name: "installed by LPMOS", role: anOS, contents: partitioned("gpt", "Debian 12", esp, holding("ext4"))},
	{name: "Ubuntu", role: anOS, contents: partitioned("gpt", "Ubuntu 22.04", esp, holding("ext4"))},
	{name: "Windows", role: anOS, contents: partitioned("gpt", "Windows", esp, holding("ntfs"))},
	{name: "XFS root on an MBR", role: anOS, contents: partitioned("mbr", "unknown Linux", wire.Partition{Filesystem: "xfs", SizeBytes: 1 << 30}, holding("xfs"))},
	{name: "LUKS root", role: anOS, contents: partitioned("gpt", "Debian", esp, holding("luks")), isOpaque: true},
	{name: "half of an md root", role: anOS, contents: partitioned("gpt", "Debian 11", esp, holding("md")), array: "md"},
	{name: "half of a ZFS root", role: anOS, contents: partitioned("gpt", "Proxmox VE", esp, holding("zfs")), array: "zfs"},
	{name: "ext4 data", role: data, contents: partitioned("gpt", "unknown Linux", holding("ext4"))},
	{name: "ext4 data", role: data, contents: partitioned("mbr", "unknown Linux", holding("ext4"))},
	{name: "XFS without a table", role: data, contents: wire.Contents{Signatures: []string{"xfs"}, OS: "unknown Linux"}},
	{name: "NTFS data", role: data, contents: partitioned("gpt", "Windows", holding("ntfs"))},
	{name: "raw data", role: data, contents: wire.Contents{Signatures: []string{wire.UnknownData}}},
	{name: "VMFS datastore", role: data, contents: partitioned("gpt", "VMware ESXi", holding("vmfs")), isOpaque: true},
	{name: "half of an md for data", role: data, contents: partitioned("gpt", "unknown Linux", holding("md")), array: "md"},
}

// newServer returns one to six disks, the smallest first.
func newServer(random *rand.Rand) (s server) {
	for range 1 + random.IntN(3) {
		kind := kinds[random.IntN(len(kinds))]
		d := disk{kind: kind.name, role: kind.role, isMember: kind.isOpaque || kind.array != "", installed: kind.name == "installed by LPMOS"}
		d.Disk = wire.Disk{SizeBytes: []uint64{16, 240, 480, 480, 960, 4000}[random.IntN(6)] * gb, LogicalSector: 512, Contents: kind.contents}
		if d.installed && (!d.fits() || slices.ContainsFunc(s, func(other disk) bool { return other.installed })) {
			continue
		}
		d.Removable = kind.array == "" && !d.installed && random.IntN(15) == 0
		array := fmt.Sprint("array", len(s))
		for member := range map[bool]int{false: 1, true: 2}[kind.array != ""] {
			d.Name = fmt.Sprintf("sd%c", 'a'+len(s))
			d.Serial = fmt.Sprintf("DISK%c", 'A'+len(s))
			if kind.array != "" {
				d.Arrays = []wire.ArrayPart{{Kind: kind.array, Array: array, Member: fmt.Sprint(member), Members: 2}}
			}
			s = append(s, d)
		}
	}
	if len(s) == 0 {
		return newServer(random)
	}
	slices.SortStableFunc(s, func(a, b disk) int { return cmp.Compare(a.SizeBytes, b.SizeBytes) })
	return s
}

// wantedDefault is the policy as the manual states it. No disks mean a refusal.
func (s server) wantedDefault() server {
	smallest := s.where(func(d disk) bool { return d.fits() && !d.isMember })
	blanks, withOS := s.fitting(blank), s.fitting(anOS)
	installed := s.where(func(d disk) bool { return d.installed })
	switch {
	case len(installed) > 0:
		return installed
	case len(smallest) == 0:
		return nil
	case smallest[0].role != data || len(s.where(disk.fits)) == 1:
		return smallest[:1]
	case len(blanks) > 0:
		return blanks[:1]
	case len(withOS) == 1 && !s.mayShareVolumes(withOS[0]):
		return withOS
	}
	return nil
}

// mayShareVolumes is true of a LUKS disk beside another, since one volume group may lie inside both.
func (s server) mayShareVolumes(d disk) bool {
	return d.isMember && len(s.where(func(other disk) bool { return other.kind == d.kind })) > 1
}

// runningOS returns the disks of the first OS.
func (s server) runningOS() server {
	withOS := s.where(func(d disk) bool { return d.role == anOS })
	return withOS.where(func(d disk) bool {
		first := withOS[0]
		return d.Serial == first.Serial || (len(d.Arrays) > 0 && len(first.Arrays) > 0 && d.Arrays[0].Array == first.Arrays[0].Array)
	})
}
