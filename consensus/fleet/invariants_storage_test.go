package fleet

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
)

func anyStorage(t *rapid.T) Settings {
	data := oneOf(t, "data", nil, srvMirror, []DataDisks{{Mount: "/disk{n}"}}, []DataDisks{{Count: 1, Mount: "/a"}, {RAID: "5", Volumes: []DataVolume{{Mount: "/srv"}}}})
	return Settings{Image: "debian-12", Mirror: rapid.Bool().Draw(t, "mirror"), Data: data, Disk: oneOf(t, "disk", "", "", "largest", "B"),
		OldData: oneOf(t, "old data", "", KeepData, EraseData), EraseOthers: oneOf(t, "others", "", "", wire.EraseQuick)}
}

// Installs and reinstalls follow each other, are cut, and meet replaced disks.
func TestNoSequenceOfInstallsErasesDataThatIsToBeKept(t *testing.T) {
	t.Parallel()
	kept := 0
	rapid.Check(t, func(rt *rapid.T) {
		r := newRig(t)
		disks := append(fourDisks(), disk("E", 4000, spinning), disk("F", 100))
		r.must(RaiseLevel{Level: Level}, readyImage())
		for n := range 4 {
			id := fmt.Sprint("t", n)
			disks = changedDisks(disks, oneOf(rt, "replaced", "", "", "A", "C", "CD"), swapped)
			r.must(currentReport("boot-"+id, disks...))
			set := anyStorage(rt)
			if r.machine("m1").Installed != nil && rapid.Bool().Draw(rt, "reinstall") {
				spec, _ := r.s.SpecFor(CreateBatch{Reinstall: true}, r.machine("m1"))
				set = spec.Settings
			}
			r.must(createWith(id, set))
			task := r.task(id)
			if task.Plan == nil {
				r.must(CancelTask{TaskID: id})
				continue
			}
			checkStoragePlan(rt, task.Plan, set)
			if task.Plan.Storage != nil && slices.ContainsFunc(task.Plan.Storage.Data, func(set wire.DataSet) bool { return set.Kept }) {
				kept++
			}
			r.must(r.approveErase(id))
			r.must(r.start(id))
			if rapid.IntRange(0, 3).Draw(rt, "cut") == 0 {
				disks = changedDisks(disks, oneOf(rt, "wiped", task.Plan.DiskNames()...), wiped)
				continue
			}
			end := r.finish(id, nil)
			end.Disks = r.disksIn(id, wire.EraseDone)
			for _, d := range end.Disks {
				disks = changedDisks(disks, d.Disk.Serial, wiped)
			}
			r.must(r.advance(id, wire.StageConfiguring, 95), end)
			disks = asInstalled(task, disks)
		}
	})
	if kept == 0 {
		t.Error("no plan has kept anything")
	}
}
