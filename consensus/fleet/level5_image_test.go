package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestBootChainsAndKeysAreStoredFromLevel6(t *testing.T) {
	t.Parallel()
	const marker = "only at level 6"
	for _, level := range []int{LevelConsent, LevelPlans} {
		put := imageWithUUIDs()
		img := put.Image
		img.Facts.BootChain = &wire.BootChain{Unchecked: marker}
		img.Facts.PrepareRuns = []wire.PrepareRun{{Script: marker}}
		report := holding("boot-0", wire.Contents{})
		report.Inventory.SecureBootKeys = &wire.SecureBootKeys{DB: wire.KeyList{Keys: []wire.BootKey{{Name: marker}}}}
		r := plannedAt(t, level, put, report)
		if strings.Contains(content(t, r.s), marker) || r.s.LacksFacts(r.s.Image(img.Name)) {
			t.Fatalf("level %d: the state is not that of a released node:\n%s", level, content(t, r.s))
		}
		r.must(RaiseLevel{Level: LevelHosts})
		if !r.s.LacksFacts(r.s.Image(img.Name)) {
			t.Errorf("level %d: the image is not inspected again after the upgrade", level)
		}
		r.must(DescribeImage{Name: img.Name, Digest: img.Digest, Facts: *img.Facts})
		stored := r.s.Image(img.Name)
		if stored.Facts.BootChain == nil || len(stored.Facts.PrepareRuns) != 1 || r.s.LacksFacts(stored) {
			t.Errorf("level %d: got %+v, want all facts", level, stored.Facts)
		}
	}
}
