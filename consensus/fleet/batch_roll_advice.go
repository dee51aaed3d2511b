package fleet

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Stopped returns what has stopped the rollout, or nil.
func (b *Batch) Stopped() *RollStop {
	if stop := cmp.Or(b.Roll.Unaccepted, b.Roll.Stop); stop != nil {
		return stop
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
	m := s.machines[b.Items[stop.Place].MachineID]
	needsPower := stop.Cause == StopOff || stop.Cause == StopRescue
	if needsPower && m != nil && m.OutOfService != "" && s.level >= LevelDefaults {
		return nil // somebody may be working on it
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
	case StopRescue:
		commands = []string{"lpmos machine power " + stop.Machine + " restart"}
	case StopNotDrained, StopNotReady:
	default:
		return nil
	}
	if m != nil && m.NextBoot != nil && stop.Cause != StopUserDataFailed {
		commands = slices.Insert(commands, 0, "lpmos machine boot "+stop.Machine+" --cancel")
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
		return s.correctionAdvice(b) + "; to continue with the same user data: " + strings.Join(commands, ", then ")
	case StopUserDataUnaccepted:
		return s.correctionAdvice(b) + "; to continue with the same user data: " + b.SkipCommand()
	case StopOtherTask:
		if BatchResult(b, stop.Place) == UserDataFailed && b.Roll.isAt(stop.Place) {
			return "wait until that task and its first boot have finished; " + s.correctionAdvice(b)
		}
		return "wait until that task and its first boot have finished, then run lpmos batch resume " + b.ID + "; " + skip
	case StopOtherRollout:
		return "continue or cancel rollout " + stop.Detail + ", then run lpmos batch resume " + b.ID + "; " + skip
	case StopUserDataRunning:
		return "wait for the user data to finish, then run lpmos batch resume " + b.ID + "; " + skip
	}
	if len(commands) == 0 {
		return "fix that machine and resume the batch, or " + skip
	}
	return "to continue: " + strings.Join(commands, ", then ") + "; " + skip
}

func (s *State) correctionAdvice(b *Batch) string {
	cancel := "to correct the user data, run lpmos batch cancel " + b.ID
	isWriting := func(item BatchItem) bool { return s.tasks[item.TaskID].isWriting() }
	if slices.ContainsFunc(b.Items, isWriting) { // the next rollout could not take such a machine
		cancel += ", then lpmos watch " + b.ID
	}
	return cancel + ", then " + s.CorrectionCommand(b)
}

// CorrectionCommand says how to repeat a cancelled batch with other user data. It spells out the command for a rollout
// that reinstalls machines with their own settings, judging by the first machine that has not had its turn.
func (s *State) CorrectionCommand(b *Batch) string {
	arguments := s.machinesToCorrect(b) + " --user-data FILE"
	next := slices.IndexFunc(b.Items, func(item BatchItem) bool {
		t := s.tasks[item.TaskID]
		return t != nil && t.StartedAt.IsZero()
	})
	if b.Roll == nil || next < 0 || !s.changesOnlyUserData(s.tasks[b.Items[next].TaskID]) {
		return "repeat the install or reinstall command with " + arguments
	}
	r := b.Roll
	command := fmt.Sprintf("lpmos reinstall %s --restart --at-a-time %d", arguments, r.AtATime)
	for _, flag := range [][2]string{{"--drain", r.Drain}, {"--ready", r.Ready}} {
		if flag[1] != "" {
			command += " " + flag[0] + " '" + strings.ReplaceAll(flag[1], "'", `'\''`) + "'"
		}
	}
	if r.Drain != "" || r.Ready != "" {
		command += " --patience " + r.Patience.String()
	}
	if r.UserDataTimeout != 0 {
		command += " --user-data-timeout " + r.UserDataTimeout.String()
	}
	return command
}

// machinesToCorrect selects the machines that still have their task from the batch, unless that has succeeded.
func (s *State) machinesToCorrect(b *Batch) string {
	var names []string
	anySucceeded := false
	for i, item := range b.Items {
		m := s.machines[item.MachineID]
		switch {
		case m == nil || item.TaskID == "" || m.TaskID != item.TaskID:
		case b.Steps[i] == StepUp && !m.mayLackService():
			anySucceeded = true
		default:
			names = append(names, m.Name)
		}
	}
	if anySucceeded {
		return strings.Join(names, " ")
	}
	return "--select batch=" + b.ID
}

// changesOnlyUserData reports whether a task reinstalls its machine with its own settings, apart from the user data.
func (s *State) changesOnlyUserData(t *Task) bool {
	m := s.machines[t.MachineID]
	if m == nil || t.Spec.Reinstall == nil {
		return false
	}
	own := s.ReinstallSettings(m)
	own.UserData = t.Spec.UserData
	own.OldData = t.Spec.OldData
	return reflect.DeepEqual(own, t.Spec.Settings)
}
