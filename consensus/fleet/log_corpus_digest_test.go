package fleet

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// releasedDigest is Snapshot.Digest as the releases had it. Their corpora hold it for every entry.
func releasedDigest(sn *Snapshot) string {
	h := sha256.New()
	enc := json.NewEncoder(h)
	add := func(values ...any) { _ = enc.Encode(values) } // Write encodes the same values
	add(recordsOf[Cluster](sn), recordsOf[Leader](sn), listed[Token](sn), listed[Image](sn), listed[Profile](sn), listed[Pool](sn), listed[UsedClaim](sn),
		recordsOf[people.KeptUser](sn), recordsOf[people.KeptSession](sn), recordsOf[people.KeptAPIToken](sn), recordsOf[people.KeptCode](sn))
	for _, p := range recordsOf[policyRecord](sn) {
		add(p.Policy, p.Level, len(p.Approvals))
	}
	for _, n := range recordsOf[Node](sn) {
		add(n.ID, n.Name, n.RegionID, n.StandsBy)
	}
	for _, m := range recordsOf[Machine](sn) {
		c := *m
		c.Inventory, c.NextBoot, c.LastBoot, c.NotBooted, c.Held = nil, nil, nil, nil, nil
		c.Power.Logs = nil
		add(c, m.NextBoot != nil, m.Held != nil)
	}
	for _, t := range recordsOf[Task](sn) {
		add(t.ID, t.Generation, t.MachineID, t.Spec, t.Status, t.PlanHash, t.Approval, t.InstallBootID)
	}
	for _, n := range recordsOf[BMCNetwork](sn) {
		add(n)
	}
	for _, e := range recordsOf[Expectation](sn) {
		add(e)
	}
	for _, p := range recordsOf[Preset](sn) {
		add(p)
	}
	for _, b := range recordsOf[Batch](sn) {
		add(b.ID, b.Steps, b.FinishedAt)
	}
	for _, w := range recordsOf[Webhook](sn) {
		add(w, len(recordsOf[Change](sn)))
	}
	for _, p := range recordsOf[pack](sn) {
		add(p.MachineID, p.Tasks)
	}
	for _, e := range recordsOf[EraseCertificate](sn) {
		add(e.Number, e.AuditHash)
	}
	for _, r := range recordsOf[audit.Record](sn) {
		add(r.Hash)
	}
	for _, r := range recordsOf[doneRecord](sn) {
		for _, d := range r.Commands {
			add(d.ID, d.Index, d.Error != nil)
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}

// listed is recordsOf for the collections that were encoded as [] when empty, and not as null.
func listed[T any](sn *Snapshot) []*T { return append([]*T{}, recordsOf[T](sn)...) }
