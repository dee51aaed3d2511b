package fleet

import (
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// Activity is something that a machine is doing, or a condition that it is in, which may block an action.
// activity_table.go says which. If several do, a refusal names the first.
type Activity int

// The activities.
const (
	ActivityIDConflict Activity = iota
	ActivityProtected
	ActivityOutOfService
	ActivityPool
	ActivityWaitingTask  // an open task without a valid approval
	ActivityApprovedTask // which has yet to start
	ActivityWriting      // an image
	ActivityErasing
	ActivityInstaller           // that of an open task
	ActivityUnreportedInstaller // one that may still be running, with or without a task
	ActivityErasingBoot         // an approved one-time boot that a release before LevelHistory has left
	ActivityBootRequest
	ActivityRescan // a one-time boot of the agent
	ActivityEveryBoot
	ActivityBIOSJob
	ActivityRAIDApproval // a RAID change that waits for a second approver
	ActivityRAIDJob
	ActivityStagedRAIDJob // one that the BMC may hold, and would run at any boot
	ActivityFailedJob     // a BIOS or RAID job whose failure nobody has dismissed
	ActivityPowerAction
	ActivityCheck
	ActivityBMCAccount
	ActivityHeld
	ActivityRelayedInstall // an unfinished one, whose agent only its relay can reach
	ActivityRollout        // an unfinished one that counts on the machine

	activityCount
)

// Activities are those of one machine at one moment.
type Activities struct {
	machine *Machine
	task    *Task
	rollout string
	at      time.Time
	current uint64 // a bit for each Activity
}

// Activities returns what the machine is doing.
func (s *State) Activities(m *Machine, at time.Time) Activities {
	return ActivitiesOf(m, s.tasks[m.TaskID], s.RolloutCountingOn(m), at)
}

// ActivitiesOf is State.Activities for a caller outside the state. t is the machine's latest task or nil, and rollout
// is the result of State.RolloutCountingOn. With the zero time, nothing has expired.
func ActivitiesOf(m *Machine, t *Task, rollout string, at time.Time) Activities {
	a := Activities{machine: m, task: t, rollout: rollout, at: at}
	add := func(activity Activity, isCurrent bool) {
		if isCurrent {
			a.current |= 1 << activity
		}
	}
	add(ActivityIDConflict, m.IDConflict != "")
	add(ActivityProtected, m.Protected)
	add(ActivityOutOfService, m.OutOfService != "")
	add(ActivityPool, m.Membership != nil)
	if t != nil && t.Open() {
		add(activityOfTask(t, at), true)
	}
	add(ActivityUnreportedInstaller, m.installing(at))
	if m.NextBoot != nil {
		add(activityOfBoot(m, at), true)
	}
	add(ActivityEveryBoot, m.EveryBoot != nil)
	if m.BMCJob.IsOpen() {
		add(activityOfJob(m.BMCJob), true)
	}
	add(ActivityFailedJob, m.BMCJob.HasFailed())
	add(ActivityPowerAction, m.Power.Request.isSwitching())
	add(ActivityCheck, m.CheckAsked != nil)
	add(ActivityBMCAccount, m.BMCAccount.IsOpen())
	add(ActivityHeld, m.Held != nil)
	if t != nil && m.RelayTicket() != nil {
		add(ActivityRelayedInstall, m.Unfinished && m.CameByRelay())
	}
	add(ActivityRollout, rollout != "")
	return a
}

func activityOfTask(t *Task, at time.Time) Activity {
	if t.Status == wire.StatusInstalling {
		switch t.Spec.Kind() {
		case settings.KindImage:
			return ActivityWriting
		case settings.KindErase:
			return ActivityErasing
		case settings.KindInstaller:
			return ActivityInstaller
		}
	}
	if t.Status == wire.StatusApproved && t.Approval != nil && !t.Approval.Lapsed(at) {
		return ActivityApprovedTask
	}
	return ActivityWaitingTask
}

func activityOfBoot(m *Machine, at time.Time) Activity {
	switch {
	case m.ApprovedErase(nil, at) != nil:
		return ActivityErasingBoot
	case m.NextBoot.Agent():
		return ActivityRescan
	}
	return ActivityBootRequest
}

func activityOfJob(j *BMCJob) Activity {
	switch {
	case j.RAID == nil:
		return ActivityBIOSJob
	case j.MayBeStaged():
		return ActivityStagedRAIDJob
	case j.HoldsMachine():
		return ActivityRAIDJob
	}
	return ActivityRAIDApproval
}

// Without leaves out an activity that the caller makes an exception for.
func (a Activities) Without(activity Activity) Activities {
	a.current &^= 1 << activity
	return a
}

func (a Activities) has(activity Activity) bool { return a.current&(1<<activity) != 0 }

// blocker returns the first activity that blocks the action.
func (a Activities) blocker(action Action) (_ Activity, isBlocked bool) {
	for activity := range activityCount {
		if a.has(activity) && activityTable[activity][action] == blocks {
			return activity, true
		}
	}
	return 0, false
}

// Allow reports whether nothing blocks the action.
func (a Activities) Allow(action Action) bool {
	_, isBlocked := a.blocker(action)
	return !isBlocked
}

// WhyNot completes "the machine …" with what blocks the action. It is "" if nothing does.
func (a Activities) WhyNot(action Action) string {
	activity, isBlocked := a.blocker(action)
	if !isBlocked {
		return ""
	}
	if activity == ActivityOutOfService {
		return "is out of service: " + a.machine.OutOfService
	}
	what, _ := a.describe(activity)
	return what
}

// Check refuses an action that is blocked. The refusal names the activity, and how to end it.
func (a Activities) Check(action Action) error {
	if refusal := a.refusal(action); refusal != nil {
		return refusal
	}
	return nil
}

func (a Activities) refusal(action Action) *Error {
	activity, isBlocked := a.blocker(action)
	if !isBlocked {
		return nil
	}
	what, fix := a.describe(activity)
	return refuse(Conflict, "machine %s %s, so %s; %s", a.machine.Name, what, blockedWording[action], fix)
}

// describe completes "machine NAME …" for a current activity, and says how to end it.
func (a Activities) describe(activity Activity) (what, fix string) {
	m, t := a.machine, a.task
	command := func(format string) string { return fmt.Sprintf("lpmos machine "+format, m.Name) }
	switch activity {
	case ActivityIDConflict:
		return "has an ID conflict", "resolve it first: " + DisplayText(m.IDConflict)
	case ActivityProtected:
		return "is protected", "an admin can unprotect it: " + command("unprotect %s")
	case ActivityOutOfService:
		return "is out of service (" + m.OutOfService + ")", "put it back in service first: " + command("set %s --in-service")
	case ActivityPool:
		return "is in pool " + m.Membership.Pool, "an admin can remove it: lpmos pool set " + m.Membership.Pool + " --remove " + m.Name
	case ActivityWaitingTask, ActivityApprovedTask:
		return fmt.Sprintf("has open task %s (%s)", t.ID, t.Status), "wait for it, or cancel it first: lpmos task cancel " + t.ID
	case ActivityWriting, ActivityInstaller:
		return "is writing its disk for task " + t.ID, "wait for it, or cancel it first: lpmos task cancel " + t.ID
	case ActivityErasing:
		return "is erasing its disks for task " + t.ID, "wait for it, or cancel it first: lpmos task cancel " + t.ID +
			"; if the machine hangs, restart it and the erase goes on: " + command("power %s restart --netboot")
	case ActivityUnreportedInstaller:
		return "may still be installing from profile " + m.LastBoot.Profile, "if it is not, cancel that first: " + command("boot %s --cancel")
	case ActivityErasingBoot, ActivityBootRequest, ActivityRescan:
		return "is scheduled to boot profile " + m.NextBoot.Profile, "cancel that boot first: " + command("boot %s --cancel")
	case ActivityEveryBoot:
		return "boots profile " + m.EveryBoot.Profile + " every time", "end that first: " + command("boot %s --every-time --cancel")
	case ActivityBIOSJob:
		return "has pending BIOS changes", "apply them first with " + command("bios %s --restart") + ", or run " + command("cancel-job %s")
	case ActivityRAIDApproval:
		return "has a RAID change that waits for a second approver", "approve it, or run " + command("cancel-job %s")
	case ActivityRAIDJob, ActivityStagedRAIDJob:
		if m.BMCJob.Interruption != "" {
			return "may still have a RAID job on its BMC that would run at the next boot",
				"wait until that is gone from the BMC's job queue, or check the queue and run " + command("cancel-job %s --force")
		}
		return "has an open RAID job", "wait for it, or cancel it with " + command("cancel-job %s")
	case ActivityFailedJob:
		return "has a failed BIOS or RAID change", "repeat that change, or dismiss its failure first: " + command("cancel-job %s")
	case ActivityPowerAction:
		return "has a power action in progress", "try again when it finishes"
	case ActivityCheck:
		return "has a hardware check in progress", "wait for it"
	case ActivityBMCAccount:
		return "is creating an account on its BMC", "wait for it"
	case ActivityHeld:
		return "has its network boots on hold", "release it first: " + command("resolve %s")
	case ActivityRelayedInstall:
		return "has an unfinished relayed install", "run the install command again, or abandon the install with lpmos task delete " + t.ID
	case ActivityRollout:
		return "counts toward the limit of rollout " + a.rollout, "wait for the rollout, or end it with lpmos batch cancel " + a.rollout +
			"; if it has stopped at this machine, skip it with lpmos batch resume " + a.rollout + " --skip-failed"
	case activityCount:
	}
	return "", ""
}
