package prepare

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/examine"
)

const (
	// room is what a partition gets behind its file system. It is more than wire.MirrorRoom so that
	// partitions stay aligned with the chunks of the store.
	room = 4 * mib
	// minVar keeps mkfs from choosing the small journal and groups of a small file system.
	minVar = 4 * gib
)

// placed is a partition of the prepared image.
type placed struct {
	examine.Volume
	old     disk.Partition  // where it was; empty for a new one
	fsBytes int64           // what its file system is to have
	options []string        // to add to its line in fstab
	header  *disk.Partition // the placeholder before a partition to encrypt
}

func (p *placed) isNew() bool { return p.old.Size == 0 }

func (p *placed) grows() bool { return !p.isNew() && p.fsBytes > p.FS.Bytes }

// layout is the disk of the prepared image.
type layout struct {
	table   *disk.Table // the original's
	size    int64
	parts   []*placed // in the order in which they lie
	root    *placed
	newBoot *placed // a /boot that this run splits off
}

func (l *layout) usesNumber(number int) bool {
	return slices.ContainsFunc(l.parts, func(p *placed) bool {
		return p.Number == number || (p.header != nil && p.header.Number == number)
	})
}

func (l *layout) last() *placed { return l.parts[len(l.parts)-1] }

// inChroot reports whether the partition is mounted while the image is prepared. The chroot has its own /tmp.
func (p *placed) inChroot() bool {
	return p.Mount != "" && p.FS.Mountable() && !examine.Within(p.Mount, "/tmp")
}

// belowRoot returns the partitions that the chroot mounts below its root, parents first.
func (l *layout) belowRoot() []*placed {
	below := slices.DeleteFunc(slices.Clone(l.parts), func(p *placed) bool { return p == l.root || !p.inChroot() })
	slices.SortFunc(below, func(a, b *placed) int { return cmp.Compare(a.Mount, b.Mount) })
	return below
}

// arrange enlarges the partitions that need it, and moves those behind them.
func arrange(sys *examine.System, o Options) (*layout, error) {
	lay := &layout{table: sys.Table}
	var header *disk.Partition
	for _, old := range sys.Parts {
		if old.Label == wire.HeaderLabel {
			header = new(old.Partition)
			continue
		}
		p := &placed{Volume: *old, old: old.Partition, fsBytes: old.BytesWithRoom(o.mayChangeKernel()), header: header}
		header = nil
		if old == sys.Root {
			lay.root = p
		}
		lay.parts = append(lay.parts, p)
	}
	if o.Encrypt {
		err := lay.addBoot(sys)
		if err != nil {
			return nil, err
		}
	}
	err := lay.addSplits(sys, o)
	if err != nil {
		return nil, err
	}
	if o.Encrypt {
		lay.addHeaders()
	}
	end := sys.Parts[0].Start
	for _, p := range lay.parts {
		if p.Mount != "" && p.Size < p.fsBytes+wire.MirrorRoom {
			p.Size = roundUp(p.fsBytes, mib) + room
		}
		if p.header != nil {
			p.header.Start = max(p.Start-p.header.Size, roundUp(end, mib))
			p.Start = p.header.End()
		}
		if p.Start < end {
			p.Start = roundUp(end, mib)
		}
		end = p.End()
		if err := sys.CheckGrowth(&p.Volume); p.grows() && err != nil {
			return nil, err
		}
	}
	lay.size = roundUp(end+mib, wire.ChunkBytes) // the last MiB is for the backup GPT
	if lay.size > images.DefaultMaxBytes {
		return nil, fmt.Errorf("the result would be %s, which exceeds the image size limit of %s; use a smaller image, or reduce --root-size or --split",
			size(lay.size), size(images.DefaultMaxBytes))
	}
	return lay, nil
}

// write copies the image into an empty file, in this layout.
func (l *layout) write(ctx context.Context, f *os.File, src *Disk) error {
	err := errors.Join(f.Truncate(l.size), src.copyTo(ctx, f, 0, 0, l.table.Partitions[0].Start))
	if err != nil {
		return err
	}
	first, err := examine.ReadAt(src, 0, l.table.Sector)
	if err != nil {
		return err
	}
	var entries []disk.Partition
	for _, p := range l.parts {
		entry := p.Partition
		entry.Number = l.entryNumber(p)
		entries = append(entries, entry)
		if p.header != nil {
			entries = append(entries, *p.header)
		}
		n := p.old.Size
		if p.Mount != "" {
			n = p.FS.Bytes // what lies behind it could look like an array's superblock
		}
		err = src.copyTo(ctx, f, p.Start, p.old.Start, n)
		if err == nil && p.Kind == disk.TypeBIOSBoot {
			err = FollowGRUB(f, first, p.old, p.Start)
		}
		if err != nil {
			return err
		}
	}
	err = l.table.Rearrange(f, first, l.size, entries)
	if err != nil || l.newBoot == nil {
		return err
	}
	return l.swapEntries(f, l.root.Number, l.newBoot.Number)
}

// FollowGRUB corrects the sector numbers by which GRUB for BIOS finds itself in a partition that has
// moved. The boot code has that of the core's first sector, and that sector ends with a list of the
// others, which runs backwards (GRUB 2.06, include/grub/i386/pc/boot.h and diskboot.S).
func FollowGRUB(f *os.File, bootCode []byte, old disk.Partition, start int64) error {
	const sector, coreAt, listAt, entry = 512, 0x5c, 0x1f4, 12
	le := binary.LittleEndian
	core, shift := le.Uint64(bootCode[coreAt:]), uint64((start-old.Start)/sector)
	if core < uint64(old.Start/sector) || core >= uint64(old.End()/sector) {
		return nil // GRUB is not installed there
	}
	core += shift
	le.PutUint64(bootCode[coreAt:], core)
	head, err := examine.ReadAt(f, int64(core)*sector, sector)
	if err != nil {
		return err
	}
	for at := listAt; at >= 0 && le.Uint16(head[at+8:]) != 0; at -= entry {
		le.PutUint64(head[at:], le.Uint64(head[at:])+shift)
	}
	_, err = f.WriteAt(head, int64(core)*sector)
	return err
}
