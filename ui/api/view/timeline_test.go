package view

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestEachMilestoneHasTheDurationOfTheStepThatItNames(t *testing.T) {
	t.Parallel()
	steps := []struct {
		milestone    string
		atMS, wantMS int64
	}{
		{"asks", 0, 0}, {"agent", 3000, 3000}, {"approved", 60_000, 57_000}, {"erasing", 60_100, 900},
		{"downloading", 61_000, 8300}, {"installing", 69_300, 500}, {"configuring", 69_800, 200},
		{"written", 70_000, 0}, {"up", 74_000, 4000},
		// A reboot does not end the step that it interrupted.
		{"downloading", 80_000, 0}, {"asks", 900_000, 0},
	}
	var moments []types.Moment
	for _, step := range steps {
		moments = append(moments, types.Moment{Milestone: step.milestone, At: time.UnixMilli(step.atMS)})
	}
	measure(moments)
	for i, step := range steps {
		got := moments[i]
		wantSlowest := step.wantMS == 8300
		if got.DurationMS != step.wantMS || got.Slowest != wantSlowest {
			t.Errorf("%s: got %d ms and slowest %t, want %d ms and %t", step.milestone, got.DurationMS, got.Slowest, step.wantMS, wantSlowest)
		}
	}
}
