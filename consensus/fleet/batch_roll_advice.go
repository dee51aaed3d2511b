package fleet

import (
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Stopped returns what has stopped the rollout, or nil.
func (b *Batch) Stopped() *RollStop {
	if b.Roll.Stop != nil {
		return b.Roll.Stop
	}
	for i, item := range b.Items { // none is stored below LevelHosts
		cause, detail := b.turnFailure(i)
		if b.Roll.isAt(i) && cause != "" {
			return &RollStop{Place: i, Cause: cause, Machine: item.Name, Detail: detail}
		}
	}
	return nil
}

// Reason says what is wrong with the member.
func (stop *RollStop) Reason() string {
	reason := audit.CurrentWording.Phrases["stop."+string(stop.Cause)]
	if stop.Detail == "" {
		return reason
	}
	return reason + ": " + stop.Detail
}

// approveCommand approves a rollout's members again. It allows erasing data only if one of them needs that.
func (s *State) approveCommand(b *Batch) string {
	command := "lpmos batch approve " + b.ID + " --restart"
	for _, item := range b.Items {
		t := s.tasks[item.TaskID]
		if t != nil && t.Status != wire.StatusCompleted && !s.reinstallsInPlace(t) {
			return command + " --erase-data"
		}
	}
	return command
}

// reinstallsInPlace reports whether the task is a reinstall that erases only the OS disks of the last install.
func (s *State) reinstallsInPlace(t *Task) bool {
	m := s.machines[t.MachineID]
	if t.Spec.Reinstall == nil || m == nil || m.Installed == nil {
		return false
	}
	if t.Plan == nil {
		return true
	}
	return t.Plan.Erase.DiskID == m.Installed.Disk && len(t.Plan.Disks()) == len(planning.SystemDisksOf(t.Plan))
}

// FixCommands returns the commands that continue the rollout with the member, in order. There are none if it can
// only be skipped.
func (s *State) FixCommands(b *Batch, stop *RollStop) (commands []string) {
	approve := s.approveCommand(b)
	retry := "lpmos task retry " + b.Items[stop.Place].TaskID + " --restart"
	again := []string{approve}
	if b.Steps[stop.Place] == StepFailed {
		again = []string{retry, approve}
	}
	switch stop.Cause {
	case StopProtected:
		commands = append([]string{"lpmos machine unprotect " + stop.Machine}, again...)
	case StopOutOfService:
		commands = append([]string{"lpmos machine set " + stop.Machine + " --in-service"}, again...)
	case StopUnapproved, StopImageReplaced, StopNeedsSecond:
		commands = []string{approve}
	case StopNotShutDown, StopNotStarted:
		commands = []string{retry}
	case StopFailed:
		commands = []string{retry, approve}
	case StopOff:
		commands = []string{"lpmos machine power " + stop.Machine + " on"}
	case StopUserDataFailed:
		commands = []string{"lpmos machine resolve " + stop.Machine + " user-data"}
	case StopNotDrained, StopNotReady:
	default:
		return nil
	}
	if b.Roll.Paused {
		commands = append(commands, "lpmos batch resume "+b.ID)
	}
	return commands
}

// SkipCommand continues the rollout without the members that block it.
func (b *Batch) SkipCommand() string { return "lpmos batch resume " + b.ID + " --skip-failed" }

// RollAdvice says in one line how the rollout can continue.
func (s *State) RollAdvice(b *Batch, stop *RollStop) string {
	skip := "to skip the machine: " + b.SkipCommand()
	commands := s.FixCommands(b, stop)
	switch stop.Cause {
	case StopUserDataFailed: // the next machines would probably fail too, so continuing is not the first choice
		return "if the user data is wrong, run lpmos batch cancel " + b.ID + " and reinstall with corrected user data; " +
			"to continue with the same user data: " + strings.Join(commands, ", then ")
	case StopOtherTask:
		return "wait until that task and its first boot have finished, then run lpmos batch resume " + b.ID + "; " + skip
	case StopUserDataRunning:
		return "wait for the user data to finish, then run lpmos batch resume " + b.ID + "; " + skip
	}
	if len(commands) == 0 {
		return "fix that machine and resume the batch, or " + skip
	}
	return "to continue: " + strings.Join(commands, ", then ") + "; " + skip
}
