package powercmd

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAValueCountsAsIgnoredOnlyAWhileAfterThePOST(t *testing.T) {
	j := biosJob{BIOSResult: types.BIOSResult{Changes: []types.BIOSChange{{Name: "Pxe", Old: "Off", New: "On", State: types.BIOSPending}}}}
	start := time.Now()
	for i, step := range []struct{ inPOST, fails bool }{{inPOST: true}, {inPOST: true}, {}, {fails: true}} {
		b := types.BIOS{InPOST: step.inPOST, Settings: []types.BIOSSetting{{Name: "Pxe", Value: "Off"}}}
		err := j.observe(b, start.Add(time.Duration(i)*ignoredGrace), start.Add(time.Hour))
		if (err != nil) != step.fails {
			t.Fatalf("reading %d: got %v, want failure: %t", i, err, step.fails)
		}
	}
}

func TestARunningBIOSJobIsNotRebooted(t *testing.T) {
	j := biosJob{BIOSResult: types.BIOSResult{Power: "on", Changes: []types.BIOSChange{{Old: "On", New: "On", State: types.BIOSPending}}}}
	if got := j.powerAction(); got != "" {
		t.Errorf("got the power action %q, want none", got)
	}
	j.Changes[0].Old = "Off"
	for inPOST, want := range map[bool]string{true: "", false: "cycle"} {
		j.InPOST = inPOST
		if got := j.powerAction(); got != want {
			t.Errorf("in POST %t: got the power action %q, want %q", inPOST, got, want)
		}
	}
}

func TestBIOSJobStateDecidesTheReboot(t *testing.T) {
	for job, want := range map[string]string{types.BIOSJobRunning: "", types.BIOSJobScheduled: "cycle"} {
		for _, old := range []string{"Off", "On"} {
			j := biosJob{BIOSResult: types.BIOSResult{Power: "on", Job: job, Changes: []types.BIOSChange{{Old: old, New: "On", State: types.BIOSPending}}}}
			if got := j.powerAction(); got != want {
				t.Errorf("job %s, current value %s: got the power action %q, want %q", job, old, got, want)
			}
		}
	}
}

func TestSlowPOSTIsWaitedForAlthoughTheBMCDoesNotReportIt(t *testing.T) {
	j := biosJob{BIOSResult: types.BIOSResult{Changes: []types.BIOSChange{{Name: "Pxe", Old: "Off", New: "On", State: types.BIOSPending}}}}
	start := time.Now()
	for i, value := range []string{"Off", "Off", "On"} {
		b := types.BIOS{Settings: []types.BIOSSetting{{Name: "Pxe", Value: value}}}
		if err := j.observe(b, start.Add(time.Duration(i)*7*time.Minute), start.Add(time.Hour)); err != nil || j.has(types.BIOSIgnored) {
			t.Fatalf("reading %d: got %+v (%v), want nothing ignored", i, j.Changes, err)
		}
	}
	if !j.has(types.BIOSApplied) {
		t.Errorf("got %+v, want the value applied", j.Changes)
	}
}
