package doctor

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestBMCs(t *testing.T) {
	t.Parallel()
	machines := []types.Machine{{Power: types.Power{Driver: "button"}}, {Power: types.Power{Driver: "button"}}, {Power: types.Power{Driver: "ipmi"}},
		{Name: "web-3", Power: types.Power{Driver: "bmc", Problem: "no answer"}}}
	for n, want := range map[int]Finding{2: skip("no BMCs"), 3: ok("1 of 3"), 4: warn("", "1 of 2 machines; web-3: no answer")} {
		if got := judgeBMCs(machines[:n]); got.Verdict != want.Verdict || !strings.Contains(got.Reason, want.Reason) {
			t.Errorf("the first %d machines: got %+v, want %+v", n, got, want)
		}
	}
}
