package view

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/filter"
)

func TestShortfallsAcceptedInAReleaseStayAccepted(t *testing.T) {
	t.Parallel()
	expects, err := filter.ParseExpectation("nvme=2 health=good")
	if err != nil {
		t.Fatal(err)
	}
	released := []string{"nvme=2, but it has none", "health=good, but its health is unknown"}
	m := &fleet.Machine{Accepted: &fleet.Acceptance{Unmet: released}}
	unmet := expects.Unmet(filter.Machine{Health: "unknown"})
	if !ShortfallsAccepted(m, unmet) || !slices.Equal(filter.StoredUnmet(unmet), released) {
		t.Errorf("%q does not match the stored %q", unmet, released)
	}
	if ShortfallsAccepted(m, expects.Unmet(filter.Machine{Health: "bad"})) {
		t.Error("a different shortfall counts as accepted")
	}
}

func TestAStoredHoldIsRewordedOnlyInTheView(t *testing.T) {
	t.Parallel()
	const released = "told 5 times to start the agent, which never reported; it waits until somebody releases it"
	held := &fleet.Held{Reason: released}
	if shown := displayHeld(held); shown.Reason == released || held.Reason != released {
		t.Errorf("shown as %q, stored as %q", shown.Reason, held.Reason)
	}
}
