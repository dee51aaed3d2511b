package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestACertificateHasTheImportedAssetTag(t *testing.T) {
	t.Parallel()
	r := certifying(t, Settings{Erase: wire.EraseClear}, nil)
	r.must(PutMachines{Edits: []MachineEdit{{MachineID: "m1", Labels: map[string]string{"asset-tag": "A-1001"}}}})
	e := r.endWith(r.allVerified(), nil)
	wantSame(t, "asset tag", e.Machine.AssetTag, "A-1001")
	wantSame(t, "firmware asset tag", e.Machine.FirmwareAssetTag, "INV-7")
	wantSame(t, "found by either tag", e.Names("A-1001") && e.Names("INV-7"), true)

	r.s.level = LevelPlans
	wantSame(t, "asset tag at a released level", r.s.certificateOf(r.task("t1"), r.s.Machine("m1")).Machine.AssetTag, "INV-7")
}
