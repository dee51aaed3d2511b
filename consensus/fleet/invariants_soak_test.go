//go:build soak

package fleet

import (
	"flag"
	"strconv"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestManySequencesKeepTheInvariants(t *testing.T) {
	checks := flag.Lookup("rapid.checks").Value
	before := checks.String()
	t.Cleanup(func() { _ = checks.Set(before) })
	// With fewer than usual, some tests never reach the step that they are about.
	if err := checks.Set(strconv.Itoa(max(sequences, testkit.Scaled(t, 300)))); err != nil {
		t.Fatal(err)
	}
	t.Run("approvals", TestNothingErasesAMachineThatWasNotApproved)
	t.Run("batches", TestABatchApprovesOnlyWhatWasReviewedAndAllowed)
	t.Run("kept data", TestNoSequenceOfInstallsErasesDataThatIsToBeKept)
	t.Run("commands", TestNoSequenceOfCommandsBreaksAnInvariant)
	t.Run("lists", TestAListEndsAsItWasPlanned)
	t.Run("clones", TestACloneGoesItsOwnWay)
}
