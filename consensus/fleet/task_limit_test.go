package fleet

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestOpenTasksHaveLimits(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 2)
	large := create("t1")
	large.Spec.UserData = strings.Repeat("x", 64_000)
	r.must(large, CancelTask{TaskID: "t1"}, RetryTask{TaskID: "t1"}, r.reviewed("b", 1))
	restored, err := Restore(bytes.NewReader(snapshotOf(t, r.s)))
	if want := (taskLoad{2, 64_000}); err != nil || r.s.load != want || restored.load != want {
		t.Fatalf("the load is %v, or differs after a restore (%v)", r.s.load, err)
	}
	for n, want := range map[int]string{798: "[] <nil>", 799: "is 64 MB] <nil>", 1000: "is 64 MB; install fewer", maxOpenTasks: "is 20000; cancel"} {
		if got := fmt.Sprint(r.s.CheckRoom(n, large.Spec)); !strings.Contains(got, want) {
			t.Errorf("%d more: %s", n, got)
		}
	}
	r.must(DeleteTask{TaskID: "t1"}, CancelTask{TaskID: "b-0"})
	if r.s.load != (taskLoad{}) {
		t.Errorf("without open tasks the load is %v", r.s.load)
	}
	r.s.load.tasks = maxOpenTasks
	for _, b := range []Body{create("t2"), RetryTask{TaskID: "b-0"}, r.reviewed("c", 2)} {
		r.refused(Conflict, b)
	}
	r.s.level = LevelFirst
	r.must(create("t2"))
}
