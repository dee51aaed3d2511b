package planning

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// PlanDisk is a disk as a plan names it.
func PlanDisk(d wire.Disk) wire.PlanDisk {
	return wire.PlanDisk{DiskID: d.ID(), Name: d.Name, Model: d.Model, Transport: d.Transport,
		LogicalSector: d.LogicalSector, Contents: d.Contents}
}

// HasDisk reports whether one of the disks has the id.
func HasDisk(disks []wire.Disk, id wire.DiskID) bool {
	return slices.ContainsFunc(disks, func(d wire.Disk) bool { return d.ID() == id })
}

// Removable reports whether the disk can be pulled out like a stick.
func Removable(d wire.Disk) bool { return d.Removable || d.Transport == "usb" }

// Networked reports whether the disk is on a storage network, where one that looks blank may belong
// to another machine.
func Networked(d wire.Disk) bool { return d.Transport == "fc" || d.Transport == "iscsi" }

// Remote reports whether the disk is outside the machine, where others may use it.
func Remote(d wire.Disk) bool { return Networked(d) || OfferOf(d).Remote }

// OfferOf is what the disk has said about erasing itself. It may be empty.
func OfferOf(d wire.Disk) wire.EraseOffer {
	if d.Erasing == nil {
		return wire.EraseOffer{}
	}
	return *d.Erasing
}

// AllBlank reports whether no fixed disk holds anything.
func AllBlank(disks []wire.Disk) bool {
	for _, d := range disks {
		if !d.Removable && !d.Contents.Blank() {
			return false
		}
	}
	return true
}

// SpanningKinds lists the kinds of storage on the disk that may reach other disks.
func SpanningKinds(d wire.Disk) (found []string) {
	kinds := slices.Clone(d.Contents.Signatures)
	for _, p := range d.Contents.Partitions {
		kinds = append(kinds, p.Filesystem)
	}
	for _, k := range kinds {
		if (slices.Contains(spanning, k) || strings.HasSuffix(k, "-raid")) && !slices.Contains(d.Contents.Local, k) {
			found = append(found, k)
		}
	}
	return found
}

// IsEncrypted reports whether a disk holds an install that LPMOS has encrypted.
func IsEncrypted(c wire.Contents) bool { return slices.Contains(c.Local, "luks") }

// ShareArray reports whether two disks are members of one array, volume group or pool.
func ShareArray(a, b wire.Disk) bool {
	return slices.ContainsFunc(a.Arrays, func(part wire.ArrayPart) bool {
		same := func(other wire.ArrayPart) bool { return other.Kind == part.Kind && other.Array == part.Array }
		return part.Array != "" && slices.ContainsFunc(b.Arrays, same)
	})
}

// MayShareStorage is ShareArray, but also holds if the agent cannot tell, as with firmware RAID or LUKS.
func MayShareStorage(a, b wire.Disk) bool {
	if ShareArray(a, b) {
		return true
	}
	return slices.ContainsFunc(SpanningKinds(a), func(kind string) bool {
		areBothKnown := ShareOf(a, kind).Array != "" && ShareOf(b, kind).Array != ""
		return slices.Contains(SpanningKinds(b), kind) && !areBothKnown
	})
}

// ShareOf returns the disk's share in an array of the kind. It is empty if that is not known.
func ShareOf(d wire.Disk, kind string) wire.ArrayPart {
	for _, part := range d.Arrays {
		if part.Kind == kind {
			return part
		}
	}
	return wire.ArrayPart{}
}

// SignatureOf is what the agent finds in the set's partitions once it is made.
func SignatureOf(set wire.DataSet) string {
	switch {
	case set.RAID != "":
		return "md"
	case set.UsesLVM():
		return "lvm2"
	}
	return set.Volumes[0].Filesystem
}

// PlannedMirror returns the plan's mirror, or nil.
func PlannedMirror(p *wire.Plan) *wire.Mirror {
	if p.Storage == nil {
		return nil
	}
	return p.Storage.Mirror
}

// SystemDisksOf returns the disks that the system has to start from.
func SystemDisksOf(p *wire.Plan) []wire.PlanDisk {
	if PlannedMirror(p) == nil {
		return []wire.PlanDisk{p.Erase}
	}
	return p.Disks()[:2]
}

// SeedsOf returns the numbers of the partitions that are seeds. Agents before version 2 report only labels.
func SeedsOf(d wire.Disk) []int {
	numbers := slices.Clone(d.Seeds)
	for _, p := range d.Contents.Partitions {
		if IsSeedFilesystem(p.Filesystem) && strings.EqualFold(p.FSLabel, "cidata") {
			numbers = append(numbers, p.Number)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// IsSeedFilesystem reports whether cloud-init reads first-boot data from such a file system.
func IsSeedFilesystem(kind string) bool { return kind == "vfat" || kind == "iso9660" }

// DiskPath is the name under which udev knows the disk whatever the kernel calls it,
// as its rules make it (60-persistent-storage.rules).
func DiskPath(d *wire.PlanDisk) (string, error) {
	kind, id, _ := strings.Cut(strings.ToLower(d.WWN), ".")
	path := ""
	switch {
	case d.Transport == "nvme" && (kind == "eui" || kind == "uuid" || kind == "naa"):
		path = "nvme-" + strings.ToLower(d.WWN)
	case kind == "naa" && d.Transport != "nvme":
		path = "wwn-0x" + id
	case strings.HasPrefix(d.WWN, "0x"):
		path = "wwn-" + strings.ToLower(d.WWN)
	case d.Transport == "virtio" && d.Serial != "":
		path = "virtio-" + d.Serial
	}
	if plain.IsWord(path) && !strings.ContainsAny(path, "/:") {
		return "/dev/disk/by-id/" + path, nil
	}
	if d.Path != "" {
		return "/dev/disk/by-path/" + d.Path, nil
	}
	return "", fmt.Errorf("disk %s has no name that stays the same whatever starts on the machine: udev makes one of a WWN, or of a virtio disk's serial", d)
}
