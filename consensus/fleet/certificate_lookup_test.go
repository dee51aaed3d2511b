package fleet

import (
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestACertificateFindsItsMachineUnderANewID(t *testing.T) {
	t.Parallel()
	const uuid = "01020304-0506-0708-090a-0b0c0d0e0f10"
	s, macs := NewState(), []string{mac1}
	e := &EraseCertificate{Machine: CertifiedMachine{ID: "old", UUID: uuid, Serial: "S", MAC: mac1}}
	for name, test := range map[string]struct {
		machine Machine
		want    bool
	}{
		"same ID":           {Machine{ID: "old"}, true},
		"same MAC":          {Machine{IDs: IDs{MACs: macs}}, true},
		"same UUID":         {Machine{IDs: IDs{UUID: uuid}}, true},
		"same serial":       {Machine{IDs: IDs{Serial: "S"}}, true},
		"byte-swapped UUID": {Machine{IDs: IDs{UUID: swapUUID(uuid), MACs: macs}}, true},
		"other UUID":        {Machine{IDs: IDs{UUID: uuid2, MACs: macs}}, false},
		"other serial":      {Machine{IDs: IDs{Serial: "T", MACs: macs}}, false},
		"shared serial":     {Machine{IDs: IDs{Serial: "S"}, Shared: []string{"serial"}}, false},
		"nothing in common": {Machine{}, false},
	} {
		wantSame(t, name, s.IsCertificateOf(e, &test.machine), test.want)
	}
	s.machines["old"] = &Machine{ID: "old"}
	wantSame(t, "its machine still exists", s.IsCertificateOf(e, &Machine{IDs: IDs{MACs: macs}}), false)
}

func TestACertifiedDiskIsRecognisedBehindAnotherController(t *testing.T) {
	t.Parallel()
	disks := []CertifiedDisk{{DiskID: wire.DiskID{WWN: "w", Serial: "A"}}, {DiskID: wire.DiskID{Serial: "B"}}}
	for id, want := range map[wire.DiskID]bool{
		{WWN: "w"}: true, {Serial: "A"}: true, {Serial: "B", WWN: "x"}: true, {Serial: "A", WWN: "x"}: false, {}: false,
	} {
		wantSame(t, fmt.Sprintf("%#v elsewhere", id), findCertified(disks, id, false) != nil, want)
		wantSame(t, fmt.Sprintf("%#v in its machine", id), findCertified(disks, id, true), nil)
	}
}

func TestCertificatesAreIndexedUntilTheyAreDropped(t *testing.T) {
	t.Parallel()
	r := clearedAt(t, Level)
	e := *r.s.Certificate(1)
	wantSame(t, "found by another spelling of the WWN", e.Names("naa.5000000000000001"), true)
	wantError(t, r.s.restoreCertificate(&e), "twice")
	wantError(t, r.s.restoreCaveat(&Caveat{Kind: "odd"}), "unknown caveat kind")
	e.AuditHash = "other"
	for _, record := range r.s.audit {
		wantSame(t, "recorded under another hash", e.RecordedIn(record), false)
	}
	r.must(currentReport("boot-2", sda(), disk("B", 480)))
	r.eraseWith("t2", Settings{Erase: wire.EraseClear})
	r.s.dropCertificate(Command{})
	wantSame(t, "remaining", r.s.certificatesNear(&Machine{ID: "m1"}), []*EraseCertificate{r.s.Certificate(2)})
	r.s.dropCertificate(Command{})
	wantSame(t, "index entries", len(r.s.byCertified), 0)
}
