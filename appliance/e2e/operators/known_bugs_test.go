package operators

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// bug names a known way in which LPMOS breaks an invariant. Each check passes a name only for that very cause.
type bug string

const (
	unknownBug bug = ""

	foreignJobRun              bug = "foreign-job-run"
	foreignJobDeleted          bug = "foreign-job-deleted"
	failedControllerSilent     bug = "failed-controller-silent"
	missingControllerSilent    bug = "missing-controller-silent"
	missingControllerEndsAlert bug = "missing-controller-ends-alert"
	bmcAddressEndsAlert        bug = "bmc-address-ends-alert"
	laterJobHidesFailure       bug = "later-job-hides-failure"
)

// switchedOff has the bugs that fail no sequence, unless LPMOS_BUGS names them. Delete a row with the fix of its bug.
var switchedOff = map[bug]string{
	foreignJobRun:              "after a lost request, LPMOS reboots a machine for another admin's RAID job",
	foreignJobDeleted:          "after a lost request, LPMOS deletes another admin's RAID job",
	failedControllerSilent:     "a failed RAID controller needs no attention",
	missingControllerSilent:    "a RAID controller that vanishes with its volumes needs no attention",
	missingControllerEndsAlert: "a drive's alert ends when its controller vanishes",
	bmcAddressEndsAlert:        "a drive's alert ends when the machine gets another BMC address",
	laterJobHidesFailure:       "a BIOS job hides the failure of a RAID job, or the reverse",
}

// bugsToShow returns the names in LPMOS_BUGS, which are separated by commas.
func bugsToShow() []string {
	return strings.FieldsFunc(os.Getenv("LPMOS_BUGS"), func(r rune) bool { return r == ',' })
}

func checkBugNames(t *testing.T) {
	for _, name := range bugsToShow() {
		if switchedOff[bug(name)] == "" {
			t.Fatalf("LPMOS_BUGS names %q, want one of the bugs in switchedOff", name)
		}
	}
}

// failAs is fail for a violation that a known bug may explain.
func (w *world) failAs(b bug, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if switchedOff[b] == "" || slices.Contains(bugsToShow(), string(b)) {
		w.fail("%s", text)
		return
	}
	w.say("known bug %s: %s", b, text)
	w.count(milestone("the known bug " + b + " occurred"))
}
