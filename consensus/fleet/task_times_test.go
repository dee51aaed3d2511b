package fleet

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestTheTimeOfAnInstallIsDividedWithoutARest(t *testing.T) {
	t.Parallel()
	const s = time.Second
	// after applies each command that long after the one before it.
	after := func(r *rig, wait time.Duration, b Body) {
		r.at = r.at.Add(wait - s) // the rig adds a second
		r.must(b)
	}
	powerOn := func(r *rig, wait time.Duration) { after(r, wait, r.powerStep(PowerStart)) }
	netboot := func(r *rig, wait time.Duration) { after(r, wait, ServeBoot{MAC: mac1}) }
	reports := func(r *rig, wait time.Duration) { after(r, wait, report("boot-2")) }

	for name, tc := range map[string]struct {
		waitsInAgent bool
		start        func(r *rig)
		want         map[TimePart]time.Duration
	}{
		"in the agent": {true, func(*rig) {}, map[TimePart]time.Duration{TimeAgent: 2 * s}},
		"by its BMC, with a second netboot": {false, func(r *rig) {
			powerOn(r, 20*s)
			powerOn(r, 5*s) // a new leader repeats the step
			netboot(r, 115*s)
			netboot(r, 7*s)
			reports(r, 9*s)
		}, map[TimePart]time.Duration{TimePower: 20 * s, TimeFirmware: 120 * s, TimeAgent: 18 * s}},
		"by hand": {false, func(r *rig) {
			netboot(r, 300*s)
			reports(r, 9*s)
		}, map[TimePart]time.Duration{TimeOther: 300 * s, TimeAgent: 11 * s}},
		"without a netboot on record": {false, func(r *rig) {
			powerOn(r, 20*s)
			reports(r, 130*s)
		}, map[TimePart]time.Duration{TimePower: 20 * s, TimeOther: 130 * s, TimeAgent: 2 * s}},
		"after an attempt that was given up": {false, func(r *rig) {
			powerOn(r, 20*s)
			netboot(r, 120*s)
			r.must(CancelTask{TaskID: "t1"}, RetryTask{TaskID: "t1", PhoneToken: "token", Restart: true})
			r.must(r.approve("t1"))
			netboot(r, 40*s)
			reports(r, 9*s)
		}, map[TimePart]time.Duration{TimeOther: 40 * s, TimeAgent: 11 * s}},
	} {
		t.Run(name, func(t *testing.T) {
			r := switched(t)
			if !tc.waitsInAgent {
				r.must(LeaveAgent{SessionHash: "s-boot-1"})
			}
			b := CreateBatch{ID: "b", Settings: Settings{Image: "debian-12"}, Restart: true, Confirm: 1}
			p := BatchPlan{MachineID: "m1", TaskID: "t1", PhoneToken: "token"}
			draft, _, err := r.s.Draft(b, p, r.at)
			if err != nil {
				t.Fatal(err)
			}
			p.PlanHash = draft.PlanHash
			b.Plans = []BatchPlan{p}
			r.must(b)
			tc.start(r)
			after(r, 2*s, r.start("t1"))
			after(r, 10*s, r.advance("t1", wire.StageConfiguring, 95))
			if got := r.s.Task("t1").TimeSpent(); got != nil {
				t.Errorf("a running install has the times %v", got)
			}
			after(r, 4*s, r.finish("t1", nil))
			check := func(part TimePart, took time.Duration) {
				t.Helper()
				tc.want[part], tc.want[TimeTotal] = took, r.at.Sub(r.s.Task("t1").Approval.At)
				if diff := cmp.Diff(tc.want, r.s.CompletedTasks(r.s.Batch("b")).Tasks()[0].TimeSpent()); diff != "" {
					t.Error(diff)
				}
			}
			check(TimeWrite, 14*s)
			after(r, 150*s, ReportUp{PhoneToken: "token"})
			check(TimeFirstBoot, 150*s)
			if left := r.machine("m1").StartTimes; left != nil {
				t.Errorf("the machine still has %+v", left)
			}
		})
	}
}
