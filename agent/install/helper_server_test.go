package install

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// Examine fills in what the inventory finds on a disk.
var Examine func(io.ReaderAt, wire.Disk) wire.Disk

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The partitions of a readyImage. The first is for a BIOS.
const (
	espAt, espBytes   = 4 * mib, 4 * mib
	rootAt, rootBytes = 8 * mib, 8 * mib
)

// readyImage makes an image whose ESP and root leave room bytes free. Its chunk 3 is zeros.
func readyImage(t testing.TB, name string, sector, room int) []byte {
	t.Helper()
	const size = 17 * mib
	path, tree := sparse(t, size), t.TempDir()
	must(t, os.Mkdir(filepath.Join(tree, "etc"), 0o700))
	must(t, os.WriteFile(filepath.Join(tree, "etc/os-release"), []byte("PRETTY_NAME="+name+"\n"), 0o600))
	sh(t, tool(t, "mke2fs"), "-qF", "-text4", "-b4096", "-O^has_journal", "-d", tree,
		fmt.Sprint("-Eoffset=", rootAt), path, fmt.Sprint((rootBytes-room)/4096))
	esp, err := disk.MakeFAT(espBytes-room, sector, 0, "ESP", 1, nil)
	must(t, err)
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	defer func() { _ = f.Close() }()
	must(t, disk.WriteGPT(f, size, int64(sector), disk.MakeGUID("image"), []byte("boot code"), []disk.Partition{
		{Kind: disk.TypeBIOSBoot, Unique: disk.MakeGUID("bios"), Start: mib, Size: mib},
		{Kind: disk.TypeESP, Unique: disk.MakeGUID("esp"), Start: espAt, Size: espBytes},
		{Kind: disk.TypeLinux, Unique: disk.MakeGUID("root"), Start: rootAt, Size: rootBytes},
	}))
	image, err := os.ReadFile(path)
	must(t, err)
	noise(image[mib:2*mib], 1)
	copy(image[espAt:], esp)
	return image
}

// server is a machine with several disks on one power supply.
type server struct {
	t       testing.TB
	disks   []*cachedDisk
	tasks   int
	efiVars string

	mu     sync.Mutex
	writes int
	off    bool
	// cut says whether the power fails during a write.
	cut func(d *cachedDisk, off int64, p []byte) bool
}

// cachedDisk is a file that stands in for a disk with a volatile cache.
type cachedDisk struct {
	wire.Disk
	server   *server
	file     *os.File
	unsynced []cachedWrite
	// spoil may change what a write puts on the disk.
	spoil func(off int64, p []byte) []byte
}

type cachedWrite struct {
	off           int64
	before, after []byte
}

func newServer(t testing.TB, sector int, sizes ...int64) *server {
	t.Helper()
	s := &server{t: t}
	for i, size := range sizes {
		f, err := os.OpenFile(sparse(t, size), os.O_RDWR, 0)
		must(t, err)
		t.Cleanup(func() { _ = f.Close() })
		s.disks = append(s.disks, &cachedDisk{server: s, file: f, Disk: wire.Disk{
			Name: fmt.Sprintf("sd%c", 'a'+i), Serial: fmt.Sprint("SN", i), SizeBytes: uint64(size), LogicalSector: sector,
		}})
	}
	return s
}

// plain approves the image for the first disk, as that is now.
func (s *server) plain(src *memSource) wire.Grant {
	s.tasks++
	g := grantFor(src.man, s.disks[0].Size(), wire.Contents{})
	g.TaskID, g.Issued = fmt.Sprint("task-", s.tasks), 1_700_000_000+int64(s.tasks)
	g.Plan.Erase = s.disks[0].planned()
	return g
}

// mirror approves a readyImage for the first two disks.
func (s *server) mirror(src *memSource) wire.Grant {
	g := s.plain(src)
	root := wire.SeedStart(min(s.disks[0].SizeBytes, s.disks[1].SizeBytes), "gpt", 0) - rootAt
	g.Plan.Layout.Grow = &wire.Growth{Partition: 3, FromBytes: rootBytes, ToBytes: root}
	g.Plan.AlsoErase = []wire.PlanDisk{s.disks[1].planned()}
	g.Plan.Storage = &wire.Storage{Mirror: &wire.Mirror{Second: s.disks[1].ID(), Arrays: []wire.SystemArray{
		{Name: "esp", Partition: 2, SizeBytes: espBytes}, {Name: "root", Partition: 3, SizeBytes: root},
	}}}
	return g
}

// withData adds a data set on these disks.
func withData(g wire.Grant, set wire.DataSet, disks ...*cachedDisk) wire.Grant {
	for _, d := range disks {
		set.Parts = append(set.Parts, wire.DataPart{Disk: d.ID(), SizeBytes: wire.DataRoom(d.SizeBytes)})
		if set.Kept {
			g.Plan.Untouched = append(g.Plan.Untouched, d.planned())
		} else {
			g.Plan.AlsoErase = append(g.Plan.AlsoErase, d.planned())
		}
	}
	if g.Plan.Storage == nil {
		g.Plan.Storage = &wire.Storage{}
	}
	g.Plan.Storage.Data = append(g.Plan.Storage.Data, set)
	return g
}

func (s *server) options(g wire.Grant, src Source) Options {
	g.PlanHash = g.Plan.Hash()
	return Options{
		Grant: g, Source: src, Allowed: good, After: atOnce, EFIVars: s.efiVars,
		Disks: func() (list []Candidate, err error) {
			for _, d := range s.disks {
				list = append(list, Candidate{Disk: d.Disk, Path: d.Name})
			}
			return list, nil
		},
		Open:    func(c Candidate) (Device, error) { return s.named(c.Name), nil },
		Inspect: func(c Candidate) (wire.Contents, error) { return s.named(c.Name).found().Contents, nil },
	}
}

// direct has the install open the files as it opens disks, without the simulated cache.
func (s *server) direct(g wire.Grant, src Source) Options {
	opt := s.options(g, src)
	opt.Open = func(c Candidate) (Device, error) { return OpenDevice(s.named(c.Name).file.Name(), c.LogicalSector) }
	return opt
}

func (s *server) install(g wire.Grant, src Source) error {
	return Run(s.t.Context(), s.options(g, src))
}

// refuses expects an error with this code that mentions something, and no write.
func (s *server) refuses(g wire.Grant, src Source, code, mention string) {
	s.t.Helper()
	before := s.writes
	err := s.install(g, src)
	if codeIn(err) != code || !strings.Contains(err.Error(), mention) || s.writes != before {
		s.t.Errorf("after %d writes: %v; want none, and %s about %s", s.writes-before, err, code, mention)
	}
}

func (s *server) named(name string) *cachedDisk {
	return s.disks[slices.IndexFunc(s.disks, func(d *cachedDisk) bool { return d.Name == name })]
}

// restart brings the power back. Of the writes that were not synced, any sectors have arrived, in any order.
func (s *server) restart(r *rand.Rand) {
	for _, d := range s.disks {
		for _, w := range slices.Backward(d.unsynced) {
			d.plant(w.off, w.before)
		}
		for _, i := range r.Perm(len(d.unsynced)) {
			w, arrived := d.unsynced[i], r.IntN(3) // nothing, a part, or all
			if arrived == 0 {
				continue
			}
			mixed := d.bytes(w.off, int64(len(w.after)))
			for at := 0; at < len(mixed); at += d.Sector() {
				if arrived == 2 || r.IntN(2) == 0 {
					copy(mixed[at:], w.after[at:at+d.Sector()])
				}
			}
			d.plant(w.off, mixed)
		}
		d.unsynced = nil
	}
	s.off, s.cut = false, nil
}

func (d *cachedDisk) found() wire.Disk { return Examine(d.file, d.Disk) }

func (d *cachedDisk) planned() wire.PlanDisk {
	return wire.PlanDisk{DiskID: d.ID(), Name: d.Name, LogicalSector: d.LogicalSector, Contents: d.found().Contents}
}

func (d *cachedDisk) table() *disk.Table {
	t, err := disk.ReadTable(d.file, d.Size(), d.Sector())
	must(d.server.t, err)
	return t
}

func (d *cachedDisk) partition(number int) disk.Partition {
	p, ok := numbered(d.table().Partitions, number)
	if !ok {
		d.server.t.Fatalf("%s has no partition %d", d.Name, number)
	}
	return p
}

func (d *cachedDisk) boots() bool { return hasMBR(d.bytes(0, 512)) }

func (d *cachedDisk) bytes(off, n int64) []byte {
	b := make([]byte, n)
	_, err := d.file.ReadAt(b, off)
	must(d.server.t, err)
	return b
}

// plant changes the disk behind the install's back.
func (d *cachedDisk) plant(off int64, p []byte) {
	_, err := d.file.WriteAt(p, off)
	must(d.server.t, err)
}

// soil fills the disk with old data.
func (d *cachedDisk) soil(fill byte) { d.plant(0, bytes.Repeat([]byte{fill}, int(d.Size()))) }

func (d *cachedDisk) ReadAt(p []byte, off int64) (int, error) { return d.file.ReadAt(p, off) }

func (d *cachedDisk) WriteAt(p []byte, off int64) (int, error) {
	s := d.server
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.off:
		return 0, errPower
	case int(off)%d.Sector() != 0 || len(p)%d.Sector() != 0 || off+int64(len(p)) > d.Size():
		return 0, fmt.Errorf("write of %d at %d", len(p), off)
	case d.spoil != nil:
		p = d.spoil(off, bytes.Clone(p))
	}
	s.writes++
	if s.cut != nil {
		w := cachedWrite{off: off, before: make([]byte, len(p)), after: bytes.Clone(p)}
		if _, err := d.file.ReadAt(w.before, off); err != nil {
			return 0, err
		}
		d.unsynced, s.off = append(d.unsynced, w), s.cut(d, off, p)
	}
	return d.file.WriteAt(p, off)
}

func (d *cachedDisk) Zero(off, n int64) error {
	_, err := d.WriteAt(make([]byte, n), off)
	return err
}

func (d *cachedDisk) Sync() error {
	d.server.mu.Lock()
	defer d.server.mu.Unlock()
	if d.server.off {
		return errPower
	}
	d.unsynced = nil
	return nil
}

func (d *cachedDisk) DropCache()    {}
func (d *cachedDisk) Reread() error { return nil }
func (d *cachedDisk) Size() int64   { return int64(d.SizeBytes) }
func (d *cachedDisk) Sector() int   { return d.LogicalSector }
func (d *cachedDisk) Close() error  { return nil }
