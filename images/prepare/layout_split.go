package prepare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/images/examine"
)

// minXFS is the smallest file system that mkfs.xfs makes.
const minXFS = 300 * mib

// addSplits sizes the root, and plans a partition for each split.
func (l *layout) addSplits(sys *examine.System, o Options) error {
	least := l.root.leastSize()
	if o.RootBytes != 0 && roundUp(o.RootBytes, mib) < least {
		return fmt.Errorf("the root partition cannot shrink; specify a --root-size of at least %dMiB", roundUp(least, mib)/mib)
	}
	l.root.enlarge(o.RootBytes)
	for _, s := range o.splits() {
		var err error
		at := slices.IndexFunc(l.parts, func(p *placed) bool { return p.Mount == s.Path })
		if at >= 0 {
			err = l.changePartition(l.parts[at], s, o)
		} else {
			err = l.addPartition(sys, s, o)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *placed) leastSize() int64 { return max(p.Size, p.fsBytes+wire.MirrorRoom) }

// enlarge gives the partition this size, unless it is larger already.
func (p *placed) enlarge(bytes int64) {
	if bytes > p.leastSize() {
		p.Size = roundUp(bytes, mib)
		p.fsBytes = max(p.fsBytes, p.Size-room)
	}
}

// changePartition applies a split to a partition that the image already has.
func (l *layout) changePartition(p *placed, s Split, o Options) error {
	if s.Path == "/var" && o.Var && p != l.last() {
		return fmt.Errorf("/var is already partition %d, which cannot grow because it is not the last partition", p.Number)
	}
	if s.Bytes != 0 && roundUp(s.Bytes, mib) < p.FS.Bytes {
		return fmt.Errorf("%s is already partition %d, which cannot shrink; specify a --split size of at least %dMiB",
			s.Path, p.Number, roundUp(p.Size, mib)/mib)
	}
	p.enlarge(s.Bytes)
	p.options = s.Options
	return nil
}

func (l *layout) addPartition(sys *examine.System, s Split, o Options) error {
	err := l.checkNewPartition(sys, s)
	if err != nil {
		return err
	}
	root := l.root.FS
	p := l.newPartition(s.Path)
	p.options = s.Options
	p.enlarge(cmp.Or(s.Bytes, max(minVar, roundUp(root.Bytes-root.Free, gib)+gib)+room))

	// Only the last partition grows at the install, so that place stays with /var or the root.
	at := len(l.parts)
	switch {
	case s.Path == "/var":
		p.Label = "var"
		p.options = append(slices.Clone(s.Options), "x-systemd.growfs")
		l.root.enlarge(cmp.Or(o.RootBytes, DefaultRootBytes))
	case l.last() == l.root, l.last().Mount == "/var":
		at--
		p.Start = l.last().Start
	}
	l.parts = slices.Insert(l.parts, at, p)
	return nil
}

// newPartition returns a partition with the first free number, but without a place or a size.
func (l *layout) newPartition(mount string) *placed {
	root := l.root.FS
	p := &placed{}
	p.Number = 1
	for l.usesNumber(p.Number) {
		p.Number++
	}
	p.Kind = disk.TypeLinux
	p.Unique = disk.MakeGUID("partition of " + mount + " beside " + root.UUID)
	p.Mount = mount
	p.FS = examine.Filesystem{Kind: root.Kind, UUID: disk.MakeGUID(mount + " beside " + root.UUID).String()}
	return p
}

func (l *layout) checkNewPartition(sys *examine.System, s Split) error {
	kind := l.root.FS.Kind
	if !sys.Has("mkfs." + kind) {
		return fmt.Errorf("the image lacks mkfs.%s, which is required to create the filesystem for %s", kind, s.Path)
	}
	if kind == "xfs" && s.Bytes != 0 && s.Bytes < minXFS+room {
		return fmt.Errorf("%s will use xfs like the root partition; specify a --split size of at least %dMiB", s.Path, (minXFS+room)/mib)
	}
	if s.Path == "/var" {
		return nil
	}
	for line := range strings.Lines(sys.Fstab) {
		m, ok := examine.ParseMount(line)
		if ok && m.Path == s.Path {
			return fmt.Errorf("the image's fstab already mounts %q at %s; remove that line first, or omit this --split",
				m.Source, s.Path)
		}
	}
	for _, p := range l.belowRoot() {
		if settings.StorageName(p.Mount) == settings.StorageName(s.Path) {
			return fmt.Errorf("%s and %s would get the same array name on a mirror; choose another path", p.Mount, s.Path)
		}
	}
	return nil
}
