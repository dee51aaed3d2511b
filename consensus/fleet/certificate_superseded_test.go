package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestSupersededCertificatesAreDroppedFirst(t *testing.T) {
	t.Parallel()
	purged := func(number uint64, machine string, serials ...string) *EraseCertificate {
		e := &EraseCertificate{Number: number, Result: ResultSanitized, Machine: CertifiedMachine{ID: machine}}
		for _, serial := range serials {
			e.Erased = append(e.Erased, CertifiedDisk{DiskID: wire.DiskID{Serial: serial}, Achieved: wire.ErasePurge})
		}
		return e
	}
	weaker, partial := purged(3, "pooled", "A", "B"), purged(3, "pooled", "A", "B")
	weaker.Erased[1].Achieved = wire.EraseClear
	partial.Result = ResultPartial
	for name, c := range map[string]struct {
		newer       *EraseCertificate
		level, want int
	}{
		"the same disks":  {purged(3, "pooled", "A", "B"), Level, 1},
		"as released":     {purged(3, "pooled", "A", "B"), LevelVerified, 0},
		"a replaced disk": {purged(3, "pooled", "A", "C"), Level, 0},
		"a clone":         {purged(3, "clone", "A", "B"), Level, 0},
		"a weaker method": {weaker, Level, 0},
		"a partial erase": {partial, Level, 0},
	} {
		s := NewState()
		s.level = c.level
		for _, e := range []*EraseCertificate{purged(1, "retired", "R"), purged(2, "pooled", "A", "B"), c.newer} {
			if err := s.restoreCertificate(e); err != nil {
				t.Fatal(err)
			}
		}
		wantSame(t, name, s.certificateToDrop(), c.want)
	}
}
