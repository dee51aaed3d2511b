package fleet

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// flood adds records that are not lasting.
func (r *rig) flood(n int) {
	for range n {
		r.s.record(Command{At: r.at}, audit.Record{}, audit.Fact{Kind: "node.joined", Args: audit.Args{"node": "n1"}})
	}
}

func TestLastingRecordsOutliveAFloodAndStayVerifiable(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(debian(), RaiseLevel{LevelRacks}, RaiseLevel{LevelConsent}, user("ann", people.Admin))
	for i := range 3 {
		r.flood(5)
		r.must(user(fmt.Sprint("eve", i), people.Viewer))
	}
	r.flood(5)
	early := r.s.AuditTrail()
	if audit.Verify(slices.Delete(early, 4, 9)) == nil {
		t.Error("records were removed that no node drops so early, and it went unnoticed")
	}
	r.flood(audit.MaxRecords)

	all := r.s.AuditTrail()
	if got := r.s.AuditExtent(); got.Records != audit.MaxRecords+7 || got.Dropped != 20 || got.CompleteSince.IsZero() {
		t.Fatalf("the extent is %+v", got)
	}
	if all[0].Kind != "" || all[6].Sentence() != "ann created user eve2 with role viewer" {
		t.Errorf("it keeps %+v and %+v", all[0], all[6])
	}
	if err := audit.Verify(all); err != nil {
		t.Fatal(err)
	}
	for _, i := range []int{1, 2, 3, 4, 5, 6, 7, 8, len(all) - 2} {
		if audit.VerifyLinks(slices.Delete(slices.Clone(all), i, i+1)) == nil {
			t.Errorf("record %d was removed unnoticed", all[i].Seq)
		}
	}
	forged := *all[5]
	forged.By = "mallory"
	forged.Hash = forged.Sum()
	if audit.VerifyLinks(slices.Replace(slices.Clone(all), 5, 6, &forged)) == nil {
		t.Error("a record between two gaps was written anew unnoticed")
	}
	restored, err := Restore(bytes.NewReader(snapshotOf(t, r.s)))
	if err != nil {
		t.Fatal(err)
	}
	if len(restored.olderAudit) != 7 || restored.Snapshot().Digest() != r.s.Snapshot().Digest() {
		t.Errorf("restored, it has %d older records or another digest", len(restored.olderAudit))
	}
}
