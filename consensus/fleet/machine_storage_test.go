package fleet

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

func mirrorImage() PutImage {
	put := imageWithFacts()
	put.Image.Name = "mirrored"
	f := put.Image.Facts
	f.Version, f.MirrorReady, f.Tools = wire.FactsVersion, true, []wire.Tool{wire.ToolMdadm, wire.ToolExt4}
	f.Config = wire.ConfigCloudInit
	f.Mounts = []wire.ImageMount{{Partition: 1, Path: "/boot/efi"}, {Partition: 2, Path: "/"}}
	return put
}

func disksBySerial(serials string) (disks []wire.Disk) {
	for _, serial := range strings.Fields(serials) {
		disks = append(disks, wire.Disk{Name: "sd" + serial, Serial: serial, WWN: "naa.5000" + serial, SizeBytes: 100 * gb, LogicalSector: 512, Transport: "sata"})
	}
	return disks
}

func mirrorTask(id string) CreateTask {
	task := create(id)
	task.Spec = SpecOf(Settings{Image: "mirrored", Mirror: true, Disk: "A,B", Data: []DataDisks{{Disks: "C,D", RAID: wire.RAID1, Mount: "/srv"}}})
	return task
}

// withMirror has machine m1 installed on the disks A and B, with C and D as a mirror at /srv.
func withMirror(t testing.TB) *rig {
	t.Helper()
	r := newRig(t)
	r.must(RaiseLevel{Level}, mirrorImage(), currentReport("boot-1", disksBySerial("A B C D")...), mirrorTask("t1"))
	r.must(r.approveErase("t1"))
	r.must(r.start("t1"), r.advance("t1", wire.StageConfiguring, 95), r.finish("t1", nil))
	return r
}

// arrayOf reads members by slot: "A" is in sync, "A+" rebuilding, "A!" faulty, "A?" without a slot, "-" is not
// there, and "_" has no serial.
func arrayOf(name, members string) wire.ArrayReport {
	a := wire.ArrayReport{Name: name, Level: wire.RAID1, Running: true}
	for slot, word := range strings.Fields(members) {
		a.Disks++
		m := wire.MemberReport{Slot: slot, State: wire.MemberInSync, Serial: strings.Trim(word, "+!?_"), SizeBytes: 100 * gb}
		switch word[len(word)-1] {
		case '-':
			continue
		case '+':
			m.State = wire.MemberRebuilding
		case '!':
			m.Slot, m.State = -1, wire.MemberFaulty
		case '?':
			m.Slot, m.State = -1, wire.MemberSpare
		}
		a.Members = append(a.Members, m)
	}
	return a
}

// systemSays is a report with these members in both arrays of the system.
func systemSays(members string, more ...wire.ArrayReport) NoteStorage {
	return NoteStorage{Key: StorageKey("token-t1"), Report: wire.StorageReport{
		Arrays: append([]wire.ArrayReport{arrayOf("root", members), arrayOf("esp", members), arrayOf("srv", "C D")}, more...),
		Mounts: []wire.MountReport{{Path: "/", Array: "root"}, {Path: "/boot/efi", Array: "esp"}, {Path: "/srv", Array: "srv"}}}}
}

// withoutSrv is a report of a system that has neither the array srv nor its mount.
func withoutSrv() NoteStorage {
	b := systemSays("A B")
	b.Report.Arrays, b.Report.Mounts = b.Report.Arrays[:2], b.Report.Mounts[:2]
	return b
}

func (r *rig) storage() *Storage { return r.machine("m1").Storage() }

func (r *rig) lostDisks() string {
	var names []string
	for _, d := range r.storage().Lost() {
		names = append(names, fmt.Sprint(d.Disk.Serial, d.Arrays))
	}
	return strings.Join(names, " ")
}

func (r *rig) storageRecords() (sentences []string) {
	for _, a := range r.s.AuditTrail() {
		if strings.HasPrefix(a.Kind, "machine.disk_") || strings.HasPrefix(a.Kind, "machine.storage_") {
			sentences = append(sentences, a.Sentence())
		}
	}
	return sentences
}

func TestTheLostDiskIsNamed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ reports, lost string }{
		"the second":                              {"A B, A -", "B[esp root]"},
		"the first, in the very first report":     {"- B", "A[esp root]"},
		"a faulty member has no slot":             {"A B, A! B", "A[esp root]"},
		"the system knows no serials":             {"_ _, _ -", "B[esp root]"},
		"the system spells them its own way":      {"XA XB, XA XB, XA! XB", "A[esp root]"},
		"and the first report is degraded":        {"XA -", "B[esp root]"},
		"and a disk is back":                      {"XA XB, - XB, XA+ XB, - XB", "A[esp root]"},
		"the slots are not in the planned order":  {"B -", "A[esp root]"},
		"a replacement is lost in turn":           {"A B, - B, N+ B, N B, - B", "N[esp root]"},
		"one that came between two reports":       {"A B, N B, - B", "N[esp root]"},
		"one for a disk that was never reported":  {"- B, N B, - B", "N[esp root]"},
		"one without a serial":                    {"_ _, - _, _+ _, - _", "[esp root]"},
		"a rebuild has lost nothing":              {"A B, - B, N+ B", ""},
		"nor has a disk that waits for its slot":  {"A B?", ""},
		"the owner has shrunk the arrays":         {"A B, A -, A", ""},
		"the owner has grown them, and loses one": {"A B, A B N, A B -", "N[esp root]"},
	} {
		t.Run(name, func(t *testing.T) {
			r := withMirror(t)
			for members := range strings.SplitSeq(c.reports, ",") {
				r.must(systemSays(members))
			}
			if got := r.lostDisks(); got != c.lost {
				t.Errorf("lost: %q, want %q", got, c.lost)
			}
		})
	}
}

func TestADiskIsKnownByItsWWNInAnotherSpelling(t *testing.T) {
	t.Parallel()
	r, b := withMirror(t), systemSays("XB -")
	b.Report.Arrays[0].Members[0].WWN, b.Report.Arrays[1].Members[0].WWN = "0x5000b", "0x5000b"
	r.must(b)
	if got := r.lostDisks(); got != "A[esp root]" {
		t.Errorf("lost: %q", got)
	}
}

func TestOneLossIsOneRecord(t *testing.T) {
	t.Parallel()
	r := withMirror(t)
	rootOnly := systemSays("A B")
	rootOnly.Report.Arrays[0] = arrayOf("root", "A! B")
	r.must(systemSays("A B+"), systemSays("A B"), rootOnly, systemSays("A! B"), systemSays("- B"), systemSays("N+ B"))
	if st := r.storage(); st.Whole() || st.Degraded() {
		t.Errorf("during the rebuild: %s", plain.JSON(st))
	}
	r.must(systemSays("N B"), systemSays("N S+")) // a spare has stepped in
	want := []string{
		"machine ser1 lost disk A from root",
		"disk N joined the RAID arrays on machine ser1",
		"storage on machine ser1 is healthy again",
		"machine ser1 lost disk B from esp, root",
		"disk S joined the RAID arrays on machine ser1",
	}
	if got := r.storageRecords(); !slices.Equal(got, want) {
		t.Errorf("the audit says %q", got)
	}
}

func TestFaultsOfStorage(t *testing.T) {
	t.Parallel()
	inactive := wire.ArrayReport{Name: "srv", Members: arrayOf("srv", "D?").Members}
	for name, c := range map[string]struct {
		change       func(*wire.StorageReport)
		faults, lost string
	}{
		"root on one half": {func(r *wire.StorageReport) { r.Mounts[0].Array = "" }, "/ is not on array root, so it is not mirrored", ""},
		"not mounted":      {func(r *wire.StorageReport) { r.Mounts = r.Mounts[:2] }, "/srv on disks C and D is not mounted", ""},
		"absent":           {func(r *wire.StorageReport) { *r = withoutSrv().Report }, "array srv on disks C and D is missing", ""},
		"inactive":         {func(r *wire.StorageReport) { r.Arrays[2] = inactive }, "array srv has stopped", "C[srv]"},
		"failed": {func(r *wire.StorageReport) { r.Failed = []wire.DataFailure{{Name: "srv", Reason: "it is not blank"}} },
			"data set srv on disks C and D failed: it is not blank", ""},
		"a stale twin":                   {func(r *wire.StorageReport) { r.Arrays = slices.Insert(r.Arrays, 0, inactive) }, "", ""},
		"what an older system has left":  {func(r *wire.StorageReport) { r.Arrays = append(r.Arrays, wire.ArrayReport{Name: "old", Disks: 2}) }, "", ""},
		"the owner's, with a slot empty": {func(r *wire.StorageReport) { r.Arrays = append(r.Arrays, arrayOf("own", "E -")) }, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			r, b := withMirror(t), systemSays("A B")
			c.change(&b.Report)
			r.must(b)
			if faults := strings.Join(r.storage().Faults, "; "); faults != c.faults || r.lostDisks() != c.lost {
				t.Errorf("faults %q, lost %q", faults, r.lostDisks())
			}
		})
	}
}

func TestWhatTheOwnerRemovesStopsAlarming(t *testing.T) {
	t.Parallel()
	r := withMirror(t)
	r.must(systemSays("A B", arrayOf("own", "E F")), systemSays("A B", arrayOf("own", "E -")))
	if got := r.lostDisks(); got != "F[own]" {
		t.Errorf("lost: %q", got)
	}
	r.refused(Conflict, AcceptStorage{MachineID: "m1"})
	r.must(withoutSrv())
	r.refused(Precondition, AcceptStorage{MachineID: "m1", Faults: []string{"another"}})
	r.must(AcceptStorage{MachineID: "m1", Faults: r.storage().Faults}, withoutSrv())
	if st := r.storage(); !st.Whole() || !st.TroubleSince.IsZero() {
		t.Errorf("after the acceptance: %s", plain.JSON(st))
	}
	r.must(systemSays("A B"), withoutSrv())
	if !r.storage().Degraded() {
		t.Error("a fault that has come back is still accepted")
	}
}

func TestAFlappingSystemEndsUpDegradedAndSilent(t *testing.T) {
	t.Parallel()
	r := withMirror(t)
	for range 100 {
		_, _ = r.do(systemSays("A -")) // most are refused
		_, _ = r.do(systemSays("A B"))
	}
	if records := len(r.storageRecords()); records > storageBurst+1 || r.lostDisks() == "" {
		t.Errorf("%d records, and lost %q", records, r.lostDisks())
	}
	r.refused(Conflict, systemSays("A B"))
	r.at = r.at.Add(storagePause)
	r.must(systemSays("A B"), systemSays("- B"))
	if got := r.lostDisks(); got != "A[esp root]" {
		t.Errorf("lost: %q", got)
	}
}

func TestTheKeyLastsAsLongAsTheSystem(t *testing.T) {
	t.Parallel()
	r := withMirror(t)
	r.must(systemSays("A B"), ReportUp{PhoneToken: "token-t1"}, DeleteTask{TaskID: "t1"})
	snapshot := snapshotOf(t, r.s)
	if strings.Contains(string(snapshot), "token-t1") {
		t.Error("the state still holds the token")
	}
	r.s = mustRestore(t, snapshot)
	r.must(systemSays("A -"))

	for name, end := range map[string]func(*rig){
		"forgotten": func(r *rig) { r.must(DeleteMachine{MachineID: "m1"}) },
		"reinstalled": func(r *rig) {
			r.must(currentReport("boot-2", disksBySerial("A B C D")...), mirrorTask("t2"))
			r.must(r.approveErase("t2"), systemSays("A B"))
			r.must(r.start("t2"))
			r.refused(NotFound, systemSays("A -"))
			r.must(r.advance("t2", wire.StageConfiguring, 95), r.finish("t2", nil))
		},
		"erased": func(r *rig) {
			r.must(currentReport("boot-2", disksBySerial("A B C D")...), createErase("e1"))
			r.must(r.approveErase("e1"))
			r.must(r.start("e1"))
			r.must(r.reportDisks("e1", r.disksIn("e1", slices.Repeat([]wire.EraseState{wire.EraseDone}, 4)...)))
			r.must(r.finishErase("e1"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := withMirror(t)
			end(r)
			r.refused(NotFound, systemSays("A -"))
		})
	}
}

func TestAMirrorIsBootedFromEitherDrive(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		disks, members string
		want           []int
	}{
		{"A B", "A B", []int{0, 1}},
		{"A B", "A! B", []int{1, 0}},
		{"A B", "N+ B", []int{1, 0}},
		{"A B C D", "- B", []int{0, 1}}, // B may be drive 0 by now, and C drive 1
		{"C A D B", "A B", []int{1, 3, 2}},
		{"B C D", "- B", []int{0, 1}},
		{"C B N", "N B", []int{2, 1}},
	} {
		r := withMirror(t)
		r.must(systemSays(c.members), currentReport("boot-2", disksBySerial(c.disks)...))
		if c.disks == "C B N" { // the first report is taken for the planned disk, until the agent knows better
			r.must(systemSays(c.members))
		}
		d := r.s.Boot(mac1)
		if got := append([]int{d.LocalDrive}, d.OtherDrives...); !slices.Equal(got, c.want) {
			t.Errorf("disks %s with members %s: drives %v, want %v", c.disks, c.members, got, c.want)
		}
	}
}

// anyStorageBody is anyBody for what installed systems report.
func anyStorageBody(t *rapid.T, r *rig, machine string) Body {
	b := systemSays(rapid.SampledFrom([]string{"A B", "A -", "A! B", "N+ B", "_ _", "B A", ""}).Draw(t, "members"))
	m := r.s.Machine(machine)
	if m == nil || m.Storage() == nil {
		return b
	}
	if rapid.Bool().Draw(t, "accept") {
		return AcceptStorage{MachineID: machine, Faults: m.Storage().Faults}
	}
	b.Key = m.StorageKey
	return b
}

func storageInLog(r *rig, do func(Body)) {
	reported := rackReport(79, sda())
	reported.Inventory.Version, reported.Inventory.Disks = wire.InventoryVersion, disksBySerial("A B C D")
	task := mirrorTask("t79")
	task.TargetMAC, task.PhoneToken = reported.MAC, "token-t1"
	do(mirrorImage())
	do(reported)
	do(task)
	do(r.approveErase("t79"))
	do(r.start("t79"))
	do(r.advance("t79", wire.StageConfiguring, 95))
	do(r.finish("t79", nil))
	for _, members := range []string{"XA B", "XA! B", "N+ B", "N B"} {
		do(systemSays(members, arrayOf("own", "E -")))
	}
	do(withoutSrv())
	m := r.s.MachineByStorageKey(withoutSrv().Key)
	do(AcceptStorage{MachineID: m.ID, Faults: m.Storage().Faults})
}
