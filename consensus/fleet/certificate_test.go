package fleet

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// certifying has machine m1 with two disks, in the middle of task t1 with the settings.
func certifying(t *testing.T, set Settings, change func(*wire.Inventory)) *rig {
	t.Helper()
	second := wire.Disk{Name: "sdb", Serial: "DISK-B", Vendor: "Spinny", Model: "S2", Firmware: "FW2", SizeBytes: 200 * gb, LogicalSector: 512, Transport: "sas", Rotational: true}
	seen := report("boot-1", sda(), second)
	seen.AgentVersion, seen.Inventory.Version, seen.Inventory.System.AssetTag = "1.2.3", wire.InventoryVersion, "INV-7"
	if change != nil {
		change(&seen.Inventory)
	}
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, debian(), seen, CreateTask{ID: "t1", RegionID: "dc1", TargetMAC: mac1, PhoneToken: "token", Spec: Spec{Settings: set}})
	approve := r.approve("t1")
	approve.Disks = len(r.task("t1").Plan.Disks())
	r.must(approve)
	r.must(r.start("t1"))
	return r
}

// allVerified is what the agent says of t1's disks when all has gone well.
func (r *rig) allVerified() []wire.DiskErasure {
	disks := slices.Clone(r.task("t1").DiskErasures())
	for i := range disks {
		disks[i].State, disks[i].Markers, disks[i].Status = wire.EraseDone, 100, "good"
	}
	return disks
}

func (r *rig) endWith(disks []wire.DiskErasure, failure *wire.TaskError) *EraseCertificate {
	r.t.Helper()
	finish := r.finish("t1", failure)
	finish.Disks = disks
	r.must(finish, finish) // the agent may repeat it
	return r.onlyCertificate()
}

func (r *rig) onlyCertificate() *EraseCertificate {
	r.t.Helper()
	all := r.s.Certificates()
	if len(all) != 1 {
		r.t.Fatalf("there are %d certificates", len(all))
	}
	return all[0]
}

// verdicts gives the result, and what became of each disk.
func verdicts(e *EraseCertificate) string {
	words := []string{string(e.Result)}
	for _, d := range slices.Concat(e.Erased, e.NotErased) {
		words = append(words, d.Serial+"="+string(d.Achieved)+string(d.Why))
	}
	return strings.Join(words, " ")
}

func TestACertificateOutlivesItsTaskAndMachine(t *testing.T) {
	r := certifying(t, Settings{Erase: wire.EraseClear}, nil)
	if len(r.s.Certificates()) > 0 {
		t.Fatal("there is a certificate before the end")
	}
	e := r.endWith(r.allVerified(), nil)
	want := CertifiedDisk{DiskID: wire.DiskID{Serial: "DISK-B", SizeBytes: 200 * gb}, Vendor: "Spinny", Model: "S2", Firmware: "FW2", Transport: "sas", Media: MediaMagnetic,
		Achieved: wire.EraseClear, Command: wire.CommandOverwrite, Markers: 100, Status: "good"}
	if e.Result != ResultSanitized || e.Erased[1] != want || e.AgentVersion != "1.2.3" || !slices.Equal(e.ApprovedBy, []string{"ann"}) {
		t.Errorf("%+v", e)
	}
	record := r.s.AuditTrail()[e.AuditSeq-1]
	changed := *e
	changed.Result = ResultPartial
	if !e.RecordedIn(record) || changed.RecordedIn(record) {
		t.Errorf("it is not tied to %+v", record)
	}
	r.must(DeleteTask{TaskID: "t1"}, DeleteMachine{MachineID: "m1"})
	restored, err := Restore(bytes.NewReader(snapshotOf(t, r.s)))
	if err != nil {
		t.Fatal(err)
	}
	if got := restored.Certificate(1); !reflect.DeepEqual(got, e) || restored.Snapshot().Digest() != r.s.Snapshot().Digest() {
		t.Errorf("after a restore: %+v", got)
	}
	for word, want := range map[string]bool{"m1": true, "ser1": true, "INV-7": true, "disk-b": true, e.Machine.Name: true, "DISK": false, "": false} {
		if e.Names(word) != want {
			t.Errorf("found by %q: %v", word, !want)
		}
	}
}

func TestOnlyAVerifiedDiskIsCertified(t *testing.T) {
	for want, spoil := range map[string]func(*wire.DiskErasure){
		"kept_data":   func(d *wire.DiskErasure) { d.State = wire.EraseKeptData },
		"kept_data ":  func(d *wire.DiskErasure) { d.MarkersLeft = 1 },
		"failed":      func(d *wire.DiskErasure) { d.State = wire.EraseFailed },
		"unfinished":  func(d *wire.DiskErasure) { d.State = wire.EraseVerifying },
		"unverified":  func(d *wire.DiskErasure) { d.Markers = 0 },
		"unverified ": func(d *wire.DiskErasure) { d.Command = wire.CommandSignatures },
	} {
		r := certifying(t, Settings{Erase: wire.EraseClear}, nil)
		disks := r.allVerified()
		spoil(&disks[1])
		if got := verdicts(r.endWith(disks, diskBroke)); got != "partial DISK-A=clear DISK-B="+strings.TrimSpace(want) {
			t.Errorf("%s: %s", want, got)
		}
	}
}

func TestOnlyAWholeEraseSaysThatTheMachineIsEmpty(t *testing.T) {
	all := Settings{Erase: wire.EraseClear}
	for want, c := range map[string]struct {
		set    Settings
		change func(*wire.Inventory)
	}{
		"quick DISK-A=quick DISK-B=quick":         {set: Settings{Erase: wire.EraseQuick}},
		"partial DISK-B=clear DISK-A=not_in_plan": {set: Settings{Erase: wire.EraseClear, EraseDisks: []string{"DISK-B"}}},
		"partial DISK-A=clear DISK-B=clear": {all, func(inv *wire.Inventory) {
			inv.PCI = []wire.PCIDevice{{Address: "0000:01:00.0", Class: "010400"}} // without a driver
		}},
		"sanitized DISK-A=clear DISK-B=not_in_plan": {all, func(inv *wire.Inventory) { inv.Disks[1].Erasing = &wire.EraseOffer{Remote: true} }},
	} {
		r := certifying(t, c.set, c.change)
		if got := verdicts(r.endWith(r.allVerified(), nil)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}

	r := certifying(t, Settings{Image: "debian-12", EraseOthers: wire.EraseClear}, nil)
	r.must(r.advance("t1", wire.StageConfiguring, 95))
	r.endWith(r.allVerified(), nil)
	r.must(ReportUp{PhoneToken: "token"})
	if got := verdicts(r.onlyCertificate()); got != "partial DISK-B=clear DISK-A=installed" {
		t.Errorf("an install: %s", got)
	}
}

func TestAnEraseThatIsStoppedIsRecorded(t *testing.T) {
	for name, stop := range map[string]Body{"cancelled": CancelTask{TaskID: "t1", By: "ann"}, "a disk is pulled": report("boot-2", sda())} {
		r := certifying(t, Settings{Erase: wire.EraseClear}, nil)
		r.must(stop)
		if got := verdicts(r.onlyCertificate()); got != "none DISK-A=unfinished DISK-B=unfinished" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestNoCertificateIsDroppedSilently(t *testing.T) {
	for _, c := range []struct{ quick, dropped uint64 }{{0, 1}, {7, 7}} {
		r := certifying(t, Settings{Erase: wire.EraseClear}, nil)
		for n := range uint64(MaxCertificates) {
			r.s.certificates = append(r.s.certificates, &EraseCertificate{Number: n + 1, Result: ResultSanitized, Machine: CertifiedMachine{ID: "m0", Name: "old"}})
		}
		if c.quick > 0 {
			r.s.Certificate(c.quick).Result = ResultQuick
		}
		r.must(CancelTask{TaskID: "t1", By: "ann"})
		if len(r.s.certificates) != MaxCertificates || r.s.Certificate(c.dropped) != nil || r.s.Certificate(MaxCertificates+1) == nil {
			t.Errorf("%d are kept, and number %d: %v", len(r.s.certificates), c.dropped, r.s.Certificate(c.dropped))
		}
		if last := r.s.Audit(1)[0].What; !strings.Contains(last, "was deleted because the cluster retains at most 20000 (machine old)") {
			t.Errorf("the audit says: %s", last)
		}
	}
}
