package view

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
)

// problemKinds is the order of problems everywhere, worst first.
var problemKinds = [...]types.ProblemGroup{
	{Kind: types.ProblemNode, Severity: types.SeverityCritical, Title: "Node problem", Command: "lpmos node list"},
	{Kind: types.ProblemAlarm, Severity: types.SeverityCritical, Title: "Service alarm", Command: "lpmos status"},
	{Kind: types.ProblemFailed, Severity: types.SeverityCritical, Title: "Failed", Filter: "state:failed"},
	{Kind: types.ProblemLost, Severity: types.SeverityCritical, Title: "Agent not responding", Filter: "state:lost"},
	{Kind: types.ProblemUnreachable, Severity: types.SeverityCritical, Title: "Not responding", Filter: "is:unseen needs:attention"},
	{Kind: types.ProblemApproval, Severity: types.SeverityCritical, Title: "Down until approved again", Filter: "needs:attention"},
	{Kind: types.ProblemProfile, Severity: types.SeverityCritical, Title: "Cannot boot its profile", Filter: "needs:attention"},
	{Kind: types.ProblemDegraded, Severity: types.SeverityCritical, Title: "Degraded storage", Filter: "is:degraded"},
	{Kind: types.ProblemBad, Severity: types.SeverityCritical, Title: "Failing hardware", Filter: "health:bad needs:attention"},
	{Kind: types.ProblemUserData, Severity: types.SeverityWarning, Title: "Failed user data", Filter: "needs:attention"},
	{Kind: types.ProblemUnreported, Severity: types.SeverityWarning, Title: "Overdue disk report", Filter: "needs:attention"},
	{Kind: types.ProblemBMC, Severity: types.SeverityWarning, Title: "BMC problem", Filter: "needs:attention"},
	{Kind: types.ProblemBMCJob, Severity: types.SeverityWarning, Title: "Failed BIOS or RAID change", Filter: "needs:attention"},
	{Kind: types.ProblemStopped, Severity: types.SeverityWarning, Title: "Stopped rollouts", Command: "lpmos batch list"},
	{Kind: types.ProblemRevoked, Severity: types.SeverityWarning, Title: "Revoked bootloader", Filter: "needs:attention"},
	{Kind: types.ProblemNoKey, Severity: types.SeverityWarning, Title: "No recovery key", Filter: "is:encrypted needs:attention"},
	{Kind: types.ProblemConflict, Severity: types.SeverityWarning, Title: "ID conflict", Filter: "needs:attention"},
	{Kind: types.ProblemHeld, Severity: types.SeverityWarning, Title: "Netboot on hold", Filter: "state:waiting"},
	{Kind: types.ProblemStalled, Severity: types.SeverityWarning, Title: "Stalled boot", Filter: "is:stalled"},
	{Kind: types.ProblemUnsettled, Severity: types.SeverityWarning, Title: "Missing disk or pool problem", Filter: "needs:attention"},
	{Kind: types.ProblemSecrets, Severity: types.SeverityWarning, Title: "Unreadable secrets", Command: "lpmos status"},
	{Kind: types.ProblemBackup, Severity: types.SeverityWarning, Title: "Scheduled backup problem", Command: "lpmos status"},
	{Kind: types.ProblemCertificate, Severity: types.SeverityWarning, Title: "Certificate expiry", Command: "lpmos status"},
	{Kind: types.ProblemToken, Severity: types.SeverityWarning, Title: "API token expiry", Command: "lpmos token list --expired"},
	{Kind: types.ProblemWebhook, Severity: types.SeverityWarning, Title: "Failing webhooks", Command: "lpmos webhook list"},
	{Kind: types.ProblemWaiting, Severity: types.SeverityNotice, Title: "Waiting for an operator", Filter: "needs:attention"},
	{Kind: types.ProblemNotAdded, Severity: types.SeverityNotice, Title: "Unknown Secure Boot machines", Command: "lpmos status --json"},
	{Kind: types.ProblemPoweredOff, Severity: types.SeverityNotice, Title: "Powered off", Filter: "power:off"},
	{Kind: types.ProblemUnregistered, Severity: types.SeverityNotice, Title: "Unregistered images", Command: "lpmos image unregistered"},
	{Kind: types.ProblemLostChanges, Severity: types.SeverityNotice, Title: "Lost changes", Command: "lpmos status"},
}

func kindIndex(kind types.ProblemKind) int {
	return slices.IndexFunc(problemKinds[:], func(g types.ProblemGroup) bool { return g.Kind == kind })
}

// problemsOf lists every reason for which Attention.Needed is true, worst first.
func problemsOf(v *types.Machine, down outage) (problems []types.MachineProblem) {
	add := func(kind types.ProblemKind, text string) {
		i := kindIndex(kind)
		problems = append(problems, types.MachineProblem{Kind: kind, Severity: problemKinds[i].Severity, Rank: i + 1, Text: text})
	}
	switch {
	case v.Phase == types.PhaseFailed:
		add(types.ProblemFailed, v.PhaseText)
	case v.Phase == types.PhaseLost:
		add(types.ProblemLost, v.PhaseText)
	case v.Phase == types.PhaseWaiting && v.Held != nil:
		add(types.ProblemHeld, v.Held.Reason)
	case v.Phase == types.PhaseWaiting && v.IDConflict == "" && down.approval == "":
		add(types.ProblemWaiting, v.PhaseText)
	}
	if down.os != "" {
		add(types.ProblemUnreachable, down.os)
	}
	if down.approval != "" {
		add(types.ProblemApproval, down.approval)
	}
	if down.profile != "" {
		add(types.ProblemProfile, down.profile)
	}
	if down.userData != "" {
		add(types.ProblemUserData, down.userData)
	}
	if down.storageReports {
		add(types.ProblemUnreported, overdueText)
	}
	if down.bmc != "" {
		add(types.ProblemBMC, down.bmc)
	}
	if down.bmcJob != "" {
		add(types.ProblemBMCJob, down.bmcJob)
	}
	if down.manualBoot != "" && v.Phase == types.PhaseQueued {
		add(types.ProblemWaiting, down.manualBoot)
	}
	if down.jobReview != "" {
		add(types.ProblemWaiting, down.jobReview)
	}
	if v.Storage.Degraded() {
		add(types.ProblemDegraded, v.Storage.Text)
	}
	if faults := hardwareFaults(v); len(faults) > 0 {
		add(types.ProblemBad, strings.Join(faults, "; "))
	}
	if v.Verdict.Revoked != "" {
		add(types.ProblemRevoked, v.Verdict.Revoked)
	}
	if v.Verdict.NoKey != "" {
		add(types.ProblemNoKey, v.Verdict.NoKey)
	}
	if v.IDConflict != "" {
		add(types.ProblemConflict, v.IDConflict)
	}
	if v.Stall != nil {
		add(types.ProblemStalled, v.Stall.Text)
	}
	if v.Verdict.Unsettled != "" {
		add(types.ProblemUnsettled, v.Verdict.Unsettled)
	}
	slices.SortFunc(problems, func(a, b types.MachineProblem) int { return a.Rank - b.Rank })
	return problems
}

// hardwareFaults leaves out lost disks that the storage problem already names.
func hardwareFaults(v *types.Machine) []string {
	switch {
	case v.OutOfService != "":
		return nil
	case !v.Storage.Degraded():
		return v.Verdict.Concerns
	}
	isRepeated := func(concern string) bool { return strings.Contains(v.Storage.Text, concern) }
	return slices.DeleteFunc(slices.Clone(v.Verdict.Concerns), isRepeated)
}

// ProblemCounts returns the number of problems of every kind, including the kinds that have none.
func ProblemCounts(st types.Stats) map[types.ProblemKind]int {
	counts := map[types.ProblemKind]int{}
	for _, group := range slices.Concat(problemKinds[:], st.Problems) {
		counts[group.Kind] += group.Count
	}
	return counts
}

// MaxExamples limits each kind separately, so that many problems of one kind never hide another kind.
const MaxExamples = 20

// AddProblem counts a problem in its group, and keeps the groups sorted. Webhooks need every example, except
// those of notices.
func AddProblem(st *types.Stats, kind types.ProblemKind, example func() types.ProblemExample) {
	index := kindIndex(kind)
	if index < 0 { // from a newer node
		return
	}
	at, found := slices.BinarySearchFunc(st.Problems, index, func(g types.ProblemGroup, index int) int {
		return kindIndex(g.Kind) - index
	})
	if !found {
		group := problemKinds[index]
		group.Command = cmp.Or(group.Command, "lpmos machine list "+group.Filter)
		st.Problems = slices.Insert(st.Problems, at, group)
	}
	group := &st.Problems[at]
	group.Count++
	isNotice := group.Severity == types.SeverityNotice
	if isNotice && len(group.Examples) == MaxExamples {
		return
	}
	e := example()
	e.NoEvent = e.NoEvent || isNotice
	group.Examples = append(group.Examples, e)
}

// WithExamples returns a copy of st with at most limit examples of each kind.
func WithExamples(st types.Stats, limit int) types.Stats {
	st.Problems = slices.Clone(st.Problems)
	for i, group := range st.Problems {
		st.Problems[i].Examples = slices.Clone(group.Examples[:min(len(group.Examples), limit)])
	}
	return st
}

// StatsFor returns st with the names that a role may see. It does not change st, which viewers share.
func StatsFor(role people.Role, st types.Stats) types.Stats {
	if role != people.Admin {
		return st
	}
	st = WithExamples(st, MaxExamples)
	for _, group := range st.Problems {
		for i, e := range group.Examples {
			group.Examples[i].Name = cmp.Or(e.AdminName, e.Name)
		}
	}
	return st
}

// AddStoppedRollout counts a batch whose rollout is paused or blocked.
func AddStoppedRollout(st *types.Stats, b types.Batch) {
	AddProblem(st, types.ProblemStopped, func() types.ProblemExample {
		text := "paused"
		if b.Roll.Failure != "" {
			text = "stopped at " + b.Roll.Failure
		}
		// A pause is deliberate, and a stop has its own event.
		return types.ProblemExample{NoEvent: true, Name: "rollout " + b.ID, BatchID: b.ID, Text: text, Fix: b.Roll.Advice}
	})
}

func machineExample(id, name string, p types.MachineProblem) types.ProblemExample {
	example := types.ProblemExample{Name: name, MachineID: id, Text: p.Text}
	machine := commandArgument(id, name)
	if p.Kind == types.ProblemRevoked || p.Kind == types.ProblemBMC || p.Kind == types.ProblemNoKey || p.Kind == types.ProblemUnreported {
		example.Fix = "see lpmos machine show " + machine
	}
	if p.Kind == types.ProblemBMCJob {
		example.Fix = "repeat the change, or dismiss this with lpmos machine cancel-job " + machine
	}
	if p.Kind == types.ProblemUserData {
		example.Fix = "reinstall it, or fix it and run lpmos machine resolve " + machine + " user-data"
	}
	if p.Kind == types.ProblemApproval {
		example.Fix = "review the plan with lpmos task approve " + machine + ", or boot the old OS with lpmos task reject " + machine
	}
	if p.Kind == types.ProblemProfile {
		example.Fix = "correct the profile or the machine's labels before its next boot"
	}
	return example
}

// commandArgument is a machine's name, or its ID if a shell or a command would misread the name.
func commandArgument(id, name string) string {
	if plain.IsWord(name) && !strings.HasPrefix(name, "-") {
		return name
	}
	return id
}

// outageFix is "" if LPMOS knows only that the OS is silent.
func outageFix(m *fleet.Machine) string {
	machine := commandArgument(m.ID, m.Name)
	switch {
	case m.IsOff():
		return "run lpmos machine power " + machine + " on, or lpmos machine power " + machine + " off if it is meant to be off"
	case m.Monitoring.OtherMAC:
		return "if that MAC is the machine's own, such as a bridge's, run lpmos machine resolve " + machine + " silence"
	}
	return ""
}

// countPowerOff adds a notice. It is not among the machine's own problems, because the machine needs no attention.
func countPowerOff(st *types.Stats, m *fleet.Machine) {
	if hasPowerOffNotice(m) {
		AddProblem(st, types.ProblemPoweredOff, func() types.ProblemExample {
			return types.ProblemExample{Name: m.Name, MachineID: m.ID, Text: poweredOffText}
		})
	}
}

// countProblems adds a machine that needs attention. It builds only the part of its view that problemsOf reads.
func (l Presenter) countProblems(st *types.Stats, m *fleet.Machine, t *fleet.Task, a Attention) {
	v := types.Machine{Phase: a.Phase, Verdict: a.Verdict, IDConflict: fleet.DisplayText(m.IDConflict), Held: displayHeld(m.Held), Record: m.Record}
	if a.Stalled {
		v.Stall = l.MachineStall(m, t)
	}
	if a.Degraded {
		v.Storage = StorageOf(m)
	}
	for _, p := range problemsOf(&v, a.outage) {
		AddProblem(st, p.Kind, func() types.ProblemExample {
			if p.Text == "" { // the phase is the problem
				_, p.Text = l.phase(m, t, a.Verdict)
			}
			example := machineExample(m.ID, m.Name, p)
			example.NoEvent = l.needsNoEvent(p.Kind, m, t)
			if p.Kind == types.ProblemUnreachable {
				example.Fix = outageFix(m)
			}
			if p.Kind == types.ProblemBad && m.RAID != nil && !m.RAID.FaultAt.IsZero() {
				example.Key = m.RAID.FaultAt.UTC().Format(time.RFC3339) // a second failed drive is news too
			}
			return example
		})
	}
}

// countStalledTasks adds the tasks whose machines have stalled before their first report.
func (l Presenter) countStalledTasks(st *types.Stats, tasks []*fleet.Task) {
	var unseen []*fleet.Task
	for _, t := range tasks {
		if t.MachineID == "" && t.Open() {
			unseen = append(unseen, t)
		}
	}
	slices.SortFunc(unseen, func(a, b *fleet.Task) int { return cmp.Compare(a.ID, b.ID) }) // so that the examples are stable
	for _, t := range unseen {
		if stall := l.TaskStall(t); stall != nil {
			AddProblem(st, types.ProblemStalled, func() types.ProblemExample {
				return types.ProblemExample{Name: cmp.Or(t.Spec.Hostname, t.TargetMAC), TaskID: t.ID, Text: stall.Text, NoEvent: t.Held != nil}
			})
		}
	}
}
