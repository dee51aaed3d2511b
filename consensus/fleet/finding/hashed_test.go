package finding

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestHashedSentencesStayAsReleased(t *testing.T) {
	t.Parallel()
	const released = "10b5931c47340fa9"
	if got := fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, Hashed))); got != released {
		t.Errorf("the checksum is %s, want %s: a kind may be added, but rewording one cancels approvals", got, released)
	}
}

func TestDisplayTextDoesNotChangeThePlanHash(t *testing.T) {
	t.Parallel()
	f := *New("unusable_not_reached", "disk", "A")
	f.Severity = wire.SeverityNotReached
	p := &wire.Plan{Findings: []wire.Finding{f}, Erasure: &wire.Erasure{NotReached: []string{Hashed.Text(f)}}}
	approved := p.Hash()
	if got := DisplayPlan(p).Erasure.NotReached[0]; got != Text(f) || got == Hashed.Text(f) {
		t.Errorf("the review shows %q, want %q", got, Text(f))
	}
	if p.Hash() != approved || WordedPlan(p).Hash() != approved {
		t.Error("the plan that agents receive has a different hash")
	}
	p.Findings = nil
	if got := DisplayPlan(p).Erasure.NotReached; len(got) != 1 {
		t.Errorf("a plan without findings shows %q, want its stored sentence", got)
	}
}
