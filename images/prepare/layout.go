package prepare

import (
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
	old     disk.Partition // where it was; empty for a new one
	fsBytes int64          // what its file system is to have
}

func (p *placed) grows() bool { return p.old.Size > 0 && p.fsBytes > p.FS.Bytes }

// layout is the disk of the prepared image.
type layout struct {
	table  *disk.Table // the original's
	size   int64
	parts  []*placed // in the order in which they lie
	root   *placed
	newVar *placed // nil unless /var is to be split off
}

// arrange enlarges the partitions that need it, and moves those behind them.
func arrange(sys *examine.System, o Options) (*layout, error) {
	lay := &layout{table: sys.Table}
	for _, old := range sys.Parts {
		p := &placed{Volume: *old, old: old.Partition, fsBytes: old.BytesWithRoom(o.mayChangeKernel())}
		if old == sys.Root {
			lay.root = p
		}
		lay.parts = append(lay.parts, p)
	}
	if o.Var {
		err := lay.addVar(sys, o.RootBytes)
		if err != nil {
			return nil, err
		}
	}
	end := int64(0)
	for _, p := range lay.parts {
		if p.Mount != "" && p.Size < p.fsBytes+wire.MirrorRoom {
			p.Size = roundUp(p.fsBytes, mib) + room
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
		return nil, fmt.Errorf("it would have %s, but an image can be at most %s; start from a smaller one, or choose a smaller --root-size",
			size(lay.size), size(images.DefaultMaxBytes))
	}
	return lay, nil
}

// addVar gives the root its final size, and plans a last partition for /var unless there is one.
func (l *layout) addVar(sys *examine.System, rootBytes int64) error {
	root, existing := l.root, sys.MountedAt("/var")
	least := max(root.Size, root.fsBytes+wire.MirrorRoom)
	if rootBytes != 0 && roundUp(rootBytes, mib) < least {
		return fmt.Errorf("its root cannot shrink; give a --root-size of at least %dMiB", roundUp(least, mib)/mib)
	}
	if rootBytes == 0 && existing == nil {
		rootBytes = DefaultRootBytes
	}
	if rootBytes > least {
		root.Size = roundUp(rootBytes, mib)
		root.fsBytes = max(root.fsBytes, root.Size-room)
	}
	if existing != nil {
		if existing != sys.Parts[len(sys.Parts)-1] {
			return fmt.Errorf("its /var is already partition %d, which cannot grow because it is not the last", existing.Number)
		}
		return nil
	}
	if !sys.Has("mkfs." + root.FS.Kind) {
		return fmt.Errorf("it lacks the program mkfs.%s, which makes the file system for /var", root.FS.Kind)
	}
	v := &placed{fsBytes: max(minVar, roundUp(root.FS.Bytes-root.FS.Free, gib)+gib)}
	v.Number = 1
	for slices.ContainsFunc(l.parts, func(p *placed) bool { return p.Number == v.Number }) {
		v.Number++
	}
	v.Kind, v.Label, v.Unique = disk.TypeLinux, "var", disk.MakeGUID("partition of /var beside "+root.FS.UUID)
	v.Mount, v.FS = "/var", examine.Filesystem{Kind: root.FS.Kind, UUID: disk.MakeGUID("/var beside " + root.FS.UUID).String()}
	l.parts, l.newVar = append(l.parts, v), v
	return nil
}

// write copies the image into an empty file, in this layout.
func (l *layout) write(ctx context.Context, f *os.File, src *Disk) error {
	err := errors.Join(f.Truncate(l.size), src.copyTo(ctx, f, 0, 0, l.parts[0].Start))
	if err != nil {
		return err
	}
	first, err := examine.ReadAt(src, 0, l.table.Sector)
	if err != nil {
		return err
	}
	var entries []disk.Partition
	for _, p := range l.parts {
		entries = append(entries, p.Partition)
		n := p.old.Size
		if p.Mount != "" {
			n = p.FS.Bytes // what lies behind it could look like an array's superblock
		}
		err = src.copyTo(ctx, f, p.Start, p.old.Start, n)
		if err == nil && p.Kind == disk.TypeBIOSBoot {
			err = followGRUB(f, first, p)
		}
		if err != nil {
			return err
		}
	}
	return l.table.Rearrange(f, first, l.size, entries)
}

// followGRUB corrects the sector numbers by which GRUB for BIOS finds itself in a partition that has
// moved. The boot code has that of the core's first sector, and that sector ends with a list of the
// others, which runs backwards (GRUB 2.06, include/grub/i386/pc/boot.h and diskboot.S).
func followGRUB(f *os.File, bootCode []byte, p *placed) error {
	const sector, coreAt, listAt, entry = 512, 0x5c, 0x1f4, 12
	le := binary.LittleEndian
	core, shift := le.Uint64(bootCode[coreAt:]), uint64(p.Start-p.old.Start)/sector
	if core < uint64(p.old.Start/sector) || core >= uint64(p.old.End()/sector) {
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
