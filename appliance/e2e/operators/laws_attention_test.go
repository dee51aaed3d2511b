package operators

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Invariants 27 and 30.

const (
	waitListed       milestone = "something that waited for a person was listed"
	raidAwaitsSecond milestone = "a RAID change waited for a second admin"
	driveAlertRaised milestone = "a failed drive needed attention"
	driveAlertEnded  milestone = "a repair ended the alert for a drive"
	failedJobListed  milestone = "a failed BMC job needed attention"
)

const secondRAIDApproval = "the second approval of a RAID change"

// waitOf says what a machine waits for that only a person can give, or returns "".
func waitOf(s *fleet.State, m *fleet.Machine) string {
	task := s.OpenTask(m)
	job := m.BMCJob
	switch {
	case task != nil && task.Undecided():
		return "the approval of task " + task.ID
	case m.NextBoot != nil && !m.NextBoot.WantsBoot():
		return "the second approval of a boot"
	case m.IDConflict != "":
		return "the answer to an ID conflict"
	case m.Held != nil:
		return "the release of its hold"
	case job.MayBeStaged() && job.Interruption != "":
		return "a look at the BMC's job queue"
	case job.IsOpen() && job.Stage == fleet.JobApproving:
		return secondRAIDApproval
	}
	return ""
}

// judgeWaiting takes from the fleet's state what waits, and from the API what is listed.
func (m *mix) judgeWaiting() {
	type wait struct {
		host *host
		what string
	}
	var waits []wait
	var stopped []string
	m.leader().View(func(s *fleet.State) {
		for _, machine := range s.Machines() {
			if what := waitOf(s, machine); what != "" {
				waits = append(waits, wait{m.hostWith(machine.IDs.MACs[0]), what})
			}
		}
		for _, b := range s.Rolls() {
			if b.Roll.Paused && !b.Roll.Cancelled {
				stopped = append(stopped, b.ID)
			}
		}
	})
	for _, id := range stopped {
		m.judgeStopListed(id)
	}
	if len(waits) == 0 {
		return
	}
	listed := m.needingAPerson()
	for _, w := range waits {
		if w.what == secondRAIDApproval {
			m.count(raidAwaitsSecond)
		}
		if listed[w.host] {
			m.count(waitListed)
		} else {
			m.fail("invariant 27: %s waits for %s, but does not need attention", w.host.name, w.what)
		}
	}
}

func (m *mix) judgeStopListed(batchID string) {
	var stats types.Stats
	m.read(anna, "GET /stats", nil, &stats)
	for _, group := range stats.Problems {
		if slices.ContainsFunc(group.Examples, func(e types.ProblemExample) bool { return e.BatchID == batchID }) {
			return
		}
	}
	m.fail("invariant 27: rollout %s waits to be resumed, but is not among the problems %+v", batchID, stats.Problems)
}

// storageHealth is the true condition of a controller and its drives, and what LPMOS has listed about them.
type storageHealth struct {
	drives      []bmcsim.Drive // by bay
	controller  bmcsim.ControllerState
	wasAccepted bool // an admin has accepted some hardware fault of the machine

	alert     *driveAlert // nil unless one was listed at the last look
	failedJob *failedJob  // nil unless a failure has been listed, and nobody has dealt with it
}

type driveAlert struct {
	machineID string
	serials   []string // of the bad drives that it named
}

type failedJob struct {
	machineID string
	types.BMCJob
}

func (s *storageHealth) badDrives() (serials []string) {
	for _, d := range s.drives {
		if d.Failed || d.Failing {
			serials = append(serials, d.Serial)
		}
	}
	return serials
}

// problemText is "" unless the machine has a problem of that kind.
func problemText(v types.Machine, kind types.ProblemKind) string {
	for _, p := range v.Problems {
		if p.Kind == kind {
			return p.Text
		}
	}
	return ""
}

// judgeAlert checks that the alert for a drive lasts as long as its fault.
func (r *redfishBMC) judgeAlert(v types.Machine) {
	h := r.h
	text := problemText(v, types.ProblemBad)
	named := slices.DeleteFunc(r.badDrives(), func(serial string) bool { return !strings.Contains(text, serial) })
	if len(named) > 0 {
		h.count(driveAlertRaised)
		r.alert = &driveAlert{machineID: v.ID, serials: named}
		return
	}
	alert := r.alert
	if alert == nil || text != "" {
		return
	}
	r.alert = nil
	isStillBad := func(serial string) bool { return slices.Contains(r.badDrives(), serial) }
	switch {
	case alert.machineID != v.ID || v.OutOfService != "":
	case slices.ContainsFunc(alert.serials, isStillBad):
		h.fail("invariant 30: the alert for the drives %v of %s has ended, but they are still bad", alert.serials, h.name)
	default:
		h.count(driveAlertEnded)
	}
}

// judgeReading is called when LPMOS has just read the drives. hadVolumes says that its last reading had any.
func (r *redfishBMC) judgeReading(hadVolumes bool) {
	h := r.h
	v := h.record()
	if r.wasAccepted || v.OutOfService != "" || problemText(v, types.ProblemBad) != "" {
		return
	}
	const unlisted = "invariant 30: %s of %s, but its problems after a reading are %v"
	switch {
	case r.controller == bmcsim.ControllerMissing:
		if hadVolumes {
			h.fail(unlisted, "the volumes have vanished with the controller", h.name, v.Problems)
		}
	case len(r.badDrives()) > 0:
		h.fail(unlisted, "there is a bad drive in a bay", h.name, v.Problems)
	case r.controller == bmcsim.ControllerFailed:
		h.fail(unlisted, "the BMC reports the failure of the controller", h.name, v.Problems)
	}
}

// judgeFailedJob checks that a job's failure stays listed until it is dismissed, or the change is repeated.
func (r *redfishBMC) judgeFailedJob(v types.Machine) {
	h := r.h
	job := v.BMCJob
	isListed := problemText(v, types.ProblemBMCJob) != ""
	if job != nil && job.Stage == fleet.JobFailed && isListed {
		h.count(failedJobListed)
		r.failedJob = &failedJob{v.ID, *job}
		return
	}
	failed := r.failedJob
	if failed == nil || isListed {
		return
	}
	r.failedJob = nil
	const hidden = "invariant 30: the failure of %s on %s is no longer listed, but nobody has dealt with it"
	switch {
	case failed.machineID != v.ID:
	case job == nil || job.ID == failed.ID || job.Kind != failed.Kind:
		h.fail(hidden, failed.Subject, h.name)
	}
}
