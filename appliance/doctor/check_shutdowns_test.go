package doctor

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/shared"
)

func TestConfirmingShutdownsIsRecommendedWithoutAWarning(t *testing.T) {
	t.Parallel()
	for policy, recommended := range map[string]bool{shared.ConfirmInteractive: true, shared.ConfirmAlways: false, "": false} {
		h := &Host{node: &running{runs: true, confirmShutdowns: policy}}
		r := Examine(t.Context(), []Check{{ID: "shutdowns", Look: h.shutdowns}}, nil)
		if r.Verdict != OK || r.Exit() != 0 {
			t.Errorf("with %q the verdict is %s", policy, r.Verdict)
		}
		reason := r.Checks[0].Reason
		if strings.Contains(reason, "lpmos policy set --confirm-shutdowns always") != recommended {
			t.Errorf("with %q it says: %s", policy, reason)
		}
	}
}
