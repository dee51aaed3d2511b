package install

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// countedDevice decrements a count of open devices when it is closed.
type countedDevice struct {
	Device
	open *int
}

func (d countedDevice) Close() error {
	*d.open--
	return d.Device.Close()
}

// inventoriesFor runs an install, and returns how often it has listed the disks. No disk may stay open.
func (s *server) inventoriesFor(g wire.Grant, src Source) (inventories int, err error) {
	s.t.Helper()
	plain := s.options(g, src)
	opt := plain
	opt.Disks = func() ([]Candidate, error) {
		inventories++
		return plain.Disks()
	}
	open := 0
	opt.Open = func(c Candidate) (Device, error) {
		dev, err := plain.Open(c)
		open++
		return countedDevice{dev, &open}, err
	}
	err = Run(s.t.Context(), opt)
	if open != 0 {
		s.t.Errorf("%d disks are still open, want none", open)
	}
	return inventories, err
}

func TestManyDisksTakeAsManyInventoriesAsOne(t *testing.T) {
	t.Parallel()
	src := newSource(t, readyImage(t, "One", 512, wire.MirrorRoom), 512)
	s := newServer(t, 512, append([]int64{26 * mib, 26 * mib}, slices.Repeat([]int64{12 * mib}, 24)...)...)
	data := s.disks[2:]
	takes := func(name string, g wire.Grant, want int) {
		t.Helper()
		if got, err := s.inventoriesFor(g, src); got != want || err != nil {
			t.Errorf("%s: got %d inventories (%v), want %d", name, got, err, want)
		}
	}
	takes("one disk", s.plain(src), 2)
	set := wire.DataSet{Name: "vg", Volumes: []wire.DataVolume{{Name: "a"}}}
	takes("a mirror and 24 new data disks", withData(s.mirror(src), set, data...), 2)
	set.Kept = true
	takes("a mirror and 24 kept data disks", withData(s.mirror(src), set, data...), 2)

	for _, count := range []int{1, 24} {
		g := s.plain(src)
		for _, d := range data[:count] {
			g.Plan.Relabel = append(g.Plan.Relabel, wire.SeedDisk{PlanDisk: d.planned()})
		}
		g.PlanHash = g.Plan.Hash()
		takes("disks to relabel", g, 6)
	}

	g := withData(s.mirror(src), set, data...)
	s.disks = s.disks[:20]
	if _, err := s.inventoriesFor(g, src); err == nil {
		t.Error("got no error, want a refusal because kept disks are missing")
	}
}
