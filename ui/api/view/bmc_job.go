package view

import (
	"path"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
)

// BMCJob returns nil if the machine has never had one.
func BMCJob(m *fleet.Machine) *types.BMCJob {
	j := m.BMCJob
	if j == nil {
		return nil
	}
	v := &types.BMCJob{ID: j.ID, Kind: "bios", Stage: j.Stage, Open: j.IsOpen(), Subject: jobSubject(j), Text: jobText(m),
		By: j.By, CreatedAt: j.At, NeedsAttention: jobProblem(m) != "", WaitsForBoot: waitsForBoot(j)}
	if j.RAID != nil {
		v.Kind, v.RAID, v.Applied = "raid", &j.RAID.Change, j.RAID.Applied
		return v
	}
	v.Changes, v.BootWarning = BIOSChanges(j.BIOS), PendingBIOSText(m)
	return v
}

// PendingBIOSText names the BIOS values that LPMOS has staged, and that the machine's next boot applies. It is "" if
// there are none.
func PendingBIOSText(m *fleet.Machine) string {
	j := m.BMCJob
	if j == nil || j.BIOS == nil || (!j.IsOpen() && !j.HasFailed()) {
		return ""
	}
	var values []string
	for _, item := range j.BIOS.Items {
		if item.State == types.BIOSPending || (j.IsOpen() && item.State == types.BIOSPlanned) {
			values = append(values, item.Name+"="+item.New)
		}
	}
	if len(values) == 0 {
		return ""
	}
	verb := "applies"
	if j.HasFailed() { // the BMC is no longer asked
		verb = "may apply"
	}
	return "the next boot " + verb + " pending BIOS changes: " + plain.Cut(strings.Join(values, ", "))
}

// BIOSChanges returns a copy of a job's settings.
func BIOSChanges(j *fleet.BIOSJob) (changes []types.BIOSChange) {
	for _, item := range j.Items {
		changes = append(changes, types.BIOSChange{Name: item.Name, Old: item.Old, New: item.New, State: item.State, OneTime: item.OneTime})
	}
	return changes
}

func jobSubject(j *fleet.BMCJob) string { return audit.CurrentWording.OfPhrase(j.Subject()) }

func waitsForBoot(j *fleet.BMCJob) bool {
	return j.BIOS != nil && j.Stage == fleet.JobStaged && j.Power == nil
}

func jobText(m *fleet.Machine) string {
	j := m.BMCJob
	why := audit.CurrentWording.OfPhrase(audit.Phrase{Kind: j.Interruption})
	switch {
	case j.Stage == fleet.JobDone && j.RAID != nil && why != "":
		return "done, but the machine was not rebooted for a new inventory, because " + why
	case j.Stage == fleet.JobDone:
		return "done"
	case !j.IsOpen() && j.Problem != "":
		return string(j.Stage) + ": " + j.Problem
	case !j.IsOpen():
		return string(j.Stage) + ": " + why
	case j.MayBeStaged() && j.RAID.Unidentified != "":
		return "the BMC did not confirm the request, and has queued job " + path.Base(j.RAID.Unidentified) + ", which may be another admin's; " +
			"the machine must not boot until that job is deleted on the BMC, or an admin accepts it with cancel-job --force"
	case j.MayBeStaged() && why != "":
		return "no longer approved, because " + why + "; the machine must not boot until the BMC confirms that it holds no such job"
	case waitsForBoot(j) && why != "":
		return "pending until the next boot; the reboot was called off, because " + why
	case waitsForBoot(j):
		return "pending until the next boot"
	case j.Stage == fleet.JobApproving:
		return "approved by " + plain.Who(j.By) + "; a second approver is required"
	case m.Power.Request.Switches():
		return m.Power.Request.Doing()
	case j.Stage == fleet.JobApproved && m.RunsAgent():
		return "checking the drives"
	case j.Stage == fleet.JobApproved:
		return "waiting for the agent"
	case j.Stage == fleet.JobStaged && j.Problem != "":
		return "looking for the result, because " + j.Problem
	case j.Stage == fleet.JobStaged:
		return "waiting for the BMC"
	case j.RAID != nil && j.RAID.Applied:
		return "rebooting for a new inventory"
	}
	return "waiting for the POST to apply it"
}

// jobProblem is "" unless the machine's BMC job needs attention.
func jobProblem(m *fleet.Machine) string {
	j := m.BMCJob
	if j.HasFailed() || (j.MayBeStaged() && j.Interruption != "") {
		return jobSubject(j) + ": " + jobText(m)
	}
	return ""
}

// jobReviewText is "" unless the machine's BMC job waits for a second approver. That is no failure.
func jobReviewText(m *fleet.Machine) string {
	j := m.BMCJob
	if !j.IsOpen() || j.Stage != fleet.JobApproving {
		return ""
	}
	return jobSubject(j) + ": " + jobText(m)
}

// BMCJobNotices names an open job, because the next boot carries it out or ends it. planHash is that of
// the review, which may be the job's own.
func BMCJobNotices(m *fleet.Machine, planHash string) []types.Notice {
	if m == nil {
		return nil
	}
	if pending := PendingBIOSText(m); pending != "" {
		return Warnings("BIOS changes are pending", pending+"; that may use up the network boot override")
	}
	j := m.BMCJob
	if !j.IsOpen() || j.RAID == nil || j.PlanHash == planHash {
		return nil
	}
	return Warnings("RAID change is not finished", jobSubject(j)+": "+jobText(m))
}
