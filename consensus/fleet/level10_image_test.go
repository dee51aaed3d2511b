package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestAnImagesNetworkIsStoredFromLevel11(t *testing.T) {
	t.Parallel()
	put := imageWithUUIDs()
	img := put.Image
	img.Facts.Network = &wire.ImageNetwork{Backend: wire.BackendIfupdown}
	r := plannedAt(t, LevelDefaults, put, holding("boot-0", wire.Contents{}))
	if stored := r.s.Image(img.Name); stored.Facts.Network != nil || r.s.LacksFacts(stored) {
		t.Fatalf("the state is not that of a released node: %+v", stored.Facts)
	}
	r.must(RaiseLevel{Level: LevelHistory})
	if !r.s.LacksFacts(r.s.Image(img.Name)) {
		t.Error("the image is not inspected again after the upgrade")
	}
	r.must(DescribeImage{Name: img.Name, Digest: img.Digest, Facts: *img.Facts})
	if stored := r.s.Image(img.Name); stored.Facts.Network == nil || r.s.LacksFacts(stored) {
		t.Errorf("got %+v, want all facts", stored.Facts)
	}
}

func TestOmittingServedValuesWaitsForLevel11(t *testing.T) {
	t.Parallel()
	form := &NetworkForm{Static: true, NoMTU: true, NoRoutes: true}
	if known := networkAtLevel(form, LevelDefaults); known.NoMTU || known.NoRoutes {
		t.Errorf("level 10 stores %+v", known)
	}
}
