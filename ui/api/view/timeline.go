package view

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Timeline merges a machine's boot events, oldest first, with its replicated history. m and its latest
// task t may be nil.
func Timeline(seen []types.Sighting, m *fleet.Machine, t *fleet.Task) []types.Moment {
	out := make([]types.Moment, 0, len(seen)+16)
	for _, s := range seen {
		out = append(out, types.Moment{At: s.At, Source: s.Kind, Text: s.Text, Hint: s.Hint, Stall: s.Stall, Step: s.Step, Node: s.Node})
	}
	var boot bootProgress
	for i, s := range seen {
		out[i].Milestone = boot.milestone(s)
	}
	out = append(out, taskMoments(t)...)
	if m != nil && (t == nil || !m.ReportedAt.Equal(t.ReportedAt)) && !m.ReportedAt.IsZero() {
		out = append(out, types.Moment{At: m.ReportedAt, Source: "machine", Milestone: "agent", Text: "agent reported the hardware inventory"})
	}
	out = withFirstReport(out, m)
	out = append(out, bootMoments(m)...)
	out = append(out, powerMoments(m)...)
	out = append(out, storageMoments(m)...)
	slices.SortStableFunc(out, func(a, b types.Moment) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(rank(a), rank(b))) })
	measure(out)
	return out
}

// withFirstReport gives the milestone to the first report of a boot. An agent reports again when a task ends, and
// the time until then is no part of its start.
func withFirstReport(all []types.Moment, m *fleet.Machine) []types.Moment {
	if m == nil || m.FirstReport.IsZero() {
		return all
	}
	for i, moment := range all {
		if moment.Milestone == "agent" && moment.At.After(m.FirstReport) {
			all[i].Milestone = ""
		}
	}
	if slices.ContainsFunc(all, func(moment types.Moment) bool { return moment.Milestone == "agent" && moment.At.Equal(m.FirstReport) }) {
		return all
	}
	return append(all, types.Moment{At: m.FirstReport, Source: "machine", Milestone: "agent", Text: "agent reported the hardware inventory"})
}

// bootMoments are the lines about one-time boots.
func bootMoments(m *fleet.Machine) (out []types.Moment) {
	if m == nil {
		return nil
	}
	if n := m.NextBoot; n != nil {
		out = append(out, types.Moment{At: n.At, Source: "machine", Text: n.By + " requested a one-time boot into " + n.Profile})
		if !n.CheckedAt.IsZero() {
			out = append(out, types.Moment{At: n.CheckedAt, Source: "machine", Text: "agent confirmed that the disks match the approval"})
		}
	}
	if e := m.EveryBoot; e != nil {
		out = append(out, types.Moment{At: e.At, Source: "machine", Text: e.By + " set the machine to boot profile " + e.Profile + " every time"})
	}
	if n := m.NotBooted; n != nil {
		out = append(out, types.Moment{At: n.Since, Source: "machine", Text: n.Reason})
	}
	if b := m.LastBoot; b != nil && b.TaskID == "" { // a task has its own lines
		text := "booted profile " + b.Profile + ", as requested by " + b.By
		if b.Disk != nil {
			text += "; the profile may erase disk " + b.Disk.String()
		}
		out = append(out, types.Moment{At: b.At, Source: "machine", Text: text})
		if b.CameUp != nil {
			out = append(out, types.Moment{At: b.CameUp.At, Source: "machine", Milestone: "up", Text: "the OS from profile " + b.Profile + " " + cameUpText(b.CameUp)})
		}
	}
	return out
}

// bootProgress follows one boot, so that a repeated request is only one milestone.
type bootProgress struct{ passed int }

// The steps of a boot on the wire, in their order.
var bootMilestones = [...]string{"asks", "address", "loader", "ipxe", "script", "kernel", "initrd"}

func (b *bootProgress) milestone(s types.Sighting) string {
	firmware := s.Stage == "pxe" || s.Stage == "http"
	step := -1
	switch s.Step {
	case "discover", "offer", "proxy", "elsewhere":
		// iPXE asks again after the firmware, or first if it is the card's ROM.
		if firmware && b.passed != 1 || s.Stage == "ipxe" && (b.passed == 0 || b.passed > 4) {
			b.passed = 1
			return bootMilestones[0]
		}
	case "ack", "proxy-ack", "beside":
		switch {
		case firmware:
			step = 1
		case s.Stage == "ipxe":
			step = 3
		}
	case "served":
		switch {
		case strings.HasPrefix(s.File, "vmlinuz"): // of any architecture
			step = 5
		case strings.HasPrefix(s.File, "initrd"):
			step = 6
		case strings.Contains(s.File, "."):
			step = 2
		}
	case "script":
		step = 4
	}
	if step < b.passed {
		return ""
	}
	b.passed = step + 1
	return bootMilestones[step]
}

// taskMoments are the lines of the task's log, with the milestones among them.
func taskMoments(t *fleet.Task) []types.Moment {
	if t == nil {
		return nil
	}
	// Creating and approving in one step gives two lines with the same time.
	marks := map[time.Time][]string{}
	mark := func(at time.Time, milestone string) {
		if !at.IsZero() {
			marks[at] = append(marks[at], milestone)
		}
	}
	mark(t.CreatedAt, "task")
	if t.Resumed == 0 { // else it is the report of a later boot
		mark(t.ReportedAt, "agent")
	}
	if t.Approval != nil && t.Approval.Approved {
		mark(t.Approval.At, "approved")
	}
	mark(t.StartedAt, "erasing")
	if t.Status == wire.StatusFailed || t.Status == wire.StatusInterrupted {
		mark(t.FinishedAt, "failed")
	} else if t.Status == wire.StatusCompleted && t.Spec.OnlyErases() {
		mark(t.FinishedAt, "erased")
	} else if t.Status == wire.StatusCompleted && t.Spec.Profile == "" {
		mark(t.FinishedAt, "written")
	}
	if t.CameUp != nil {
		mark(t.CameUp.At, "up")
	}
	var out []types.Moment
	for _, l := range t.Logs {
		mo := types.Moment{At: l.At, Source: "task", Text: l.Text}
		switch wire.Stage(l.Text) {
		case wire.StagePartitioning:
			mo.Text = "erasing the disk" // just after the grant
		case wire.StageDownloading:
			mo.Milestone, mo.Text = "downloading", "writing the image"
		case wire.StageInstalling:
			mo.Milestone, mo.Text = "installing", "verifying the disk"
		case wire.StageConfiguring:
			mo.Milestone, mo.Text = "configuring", "making the disk bootable"
		default:
			if waiting := marks[l.At]; len(waiting) > 0 {
				mo.Milestone, marks[l.At] = waiting[0], waiting[1:]
			}
		}
		out = append(out, mo)
	}
	// A task's log keeps a hundred lines, so the earliest may be gone.
	words := map[string]string{"task": "task created", "agent": "agent reported the hardware inventory", "approved": "approved", "erasing": "agent authorized to erase the disk", "written": "installed", "failed": "failed", "up": "the installed OS booted"}
	if t.Spec.OnlyErases() {
		words["erasing"], words["erased"] = "agent authorized to erase the disks", "erased"
	}
	for at, waiting := range marks {
		for _, milestone := range waiting {
			out = append(out, types.Moment{At: at, Source: "task", Milestone: milestone, Text: words[milestone]})
		}
	}
	return out
}

// rank orders moments with the same time: boot events before their consequences.
func rank(m types.Moment) int {
	switch m.Source {
	case "machine":
		return 1
	case "task":
		return 2
	}
	return 0
}

// beginsStep reports whether a milestone is the start of the step that it names. The others are its end.
func beginsStep(milestone string) bool {
	return slices.Contains([]string{"erasing", "downloading", "installing", "configuring"}, milestone)
}

// stepBetween returns which of two consecutive milestones names the time between them, or -1 if neither does.
func stepBetween(all []types.Moment, first, second int) int {
	switch {
	case beginsStep(all[first].Milestone):
		return first
	case beginsStep(all[second].Milestone):
		return -1
	}
	return second
}

// measure times each milestone and marks the slowest of each boot, ignoring waits for a person.
func measure(all []types.Moment) {
	before := -1
	slowest := -1
	end := func() {
		if slowest >= 0 {
			all[slowest].Slowest = true
		}
		slowest = -1
	}
	for i := range all {
		m := &all[i]
		if m.Milestone == "" {
			continue
		}
		// The reboot after an install is part of that install.
		if before < 0 || m.Milestone == "asks" && all[before].Milestone != "written" {
			end()
			m.Begins = true
		} else {
			took := m.At.Sub(all[before].At)
			m.TookMS = took.Milliseconds()
			m.Waited = m.Milestone == "approved" || m.Milestone == "task"
			if step := stepBetween(all, before, i); step >= 0 {
				all[step].DurationMS = m.TookMS
				if !all[step].Waited && (slowest < 0 || m.TookMS > all[slowest].DurationMS) {
					slowest = step
				}
			}
		}
		before = i
	}
	end()
}
