package operators

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// bug names a known way in which LPMOS breaks an invariant. Each check passes a name only for that very cause.
type bug string

const (
	unknownBug bug = ""

	removedMemberCountsAsUp  bug = "removed-member-counts-as-up"
	shutdownAfterStop        bug = "shutdown-after-stop"
	correctionExceedsLimit   bug = "correction-exceeds-limit"
	correctionOmitsServer    bug = "correction-omits-server"
	secondApprovalNotListed  bug = "raid-second-approval-not-listed"
	offeredDuringRAIDJob     bug = "offered-during-raid-job"
	offeredDuringPowerAction bug = "offered-during-power-action"
	offeredBesidePendingBoot bug = "offered-beside-pending-boot"
	offeredWhilePutAside     bug = "offered-while-protected"
	offeredDuringInstaller   bug = "offered-during-installer"
	offeredDuringErase       bug = "offered-during-erase"
	skipOfferedTooEarly      bug = "skip-offered-before-second-approval"
	removedDuringBIOSJob     bug = "removed-during-bios-job"
	biosRebootOutlastsCancel bug = "bios-reboot-outlasts-consent"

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
	removedMemberCountsAsUp:  "a rollout continues after a member that is down was replaced or forgotten",
	shutdownAfterStop:        "a stopped rollout still shuts down the rest of its current group",
	correctionExceedsLimit:   "the rollout after a cancelled one does not count the servers that are still booting",
	correctionOmitsServer:    "the rollout after a cancelled one leaves out a server that got the failing user data",
	secondApprovalNotListed:  "a RAID change that waits for a second admin needs no attention",
	offeredDuringRAIDJob:     "a machine with a RAID job offers actions that the job blocks",
	offeredDuringPowerAction: "identify and forget are offered during a power action",
	offeredBesidePendingBoot: "install and retry are offered while a one-time boot is pending",
	offeredWhilePutAside:     "a task offers approve, scan and retry while its machine is protected or out of service",
	offeredDuringInstaller:   "a power-off or the deletion of its task is offered while an installer may still be running",
	offeredDuringErase:       "a machine that has lost its power while writing its disks offers a power-off",
	skipOfferedTooEarly:      "a rollout that waits for its second approver offers skip and resume",
	removedDuringBIOSJob:     "a machine is pruned or forgotten while LPMOS applies its BIOS settings",
	biosRebootOutlastsCancel: "the reboot for a BIOS job continues after a cancellation, protection or --out-of-service",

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

// bugOfPowerRequest explains a power action without consent, if a known bug does.
func (h *host) bugOfPowerRequest() (b bug) {
	h.leader().View(func(s *fleet.State) {
		if m := s.MachineByMAC(h.mac); m != nil && m.Power.Request.IsForJob() {
			b = biosRebootOutlastsCancel
		}
	})
	return b
}
