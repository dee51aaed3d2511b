package view

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

// Notices gives each text the same level and title.
func Notices(level types.NoticeLevel, title string, texts ...string) (notices []types.Notice) {
	for _, text := range texts {
		notices = append(notices, types.Notice{Level: level, Title: title, Text: text})
	}
	return notices
}

// Warnings is Notices for the usual level.
func Warnings(title string, texts ...string) []types.Notice {
	return Notices(types.NoticeWarning, title, texts...)
}

// NoticeTexts returns notices as the API's lists of warnings hold them.
func NoticeTexts(notices []types.Notice) (texts []string) {
	for _, n := range notices {
		texts = append(texts, n.Text)
	}
	return texts
}

// PlanNotices classifies the warnings of a plan, which may be nil.
func PlanNotices(p *wire.Plan) (notices []types.Notice) {
	if p == nil {
		return nil
	}
	if len(p.Findings) == 0 { // planned by a release that stored only sentences
		return Warnings("", p.Warnings...)
	}
	for i, f := range p.Findings {
		texts := finding.WarningsBesideDisk(&wire.Plan{Findings: p.Findings[i : i+1]})
		heading := findingHeadings[f.Kind]
		notices = append(notices, Notices(cmp.Or(heading.level, types.NoticeWarning), heading.title, texts...)...)
	}
	return notices
}

// IsRoutine reports whether a warning of a worded plan needs no attention.
func IsRoutine(p *wire.Plan, warning string) bool {
	return slices.ContainsFunc(p.Findings, func(f wire.Finding) bool {
		return f.Text == warning && findingHeadings[f.Kind].level == types.NoticeRoutine
	})
}

// Blocker explains why a machine has no plan. refusal is nil unless the planner refused.
func Blocker(m *fleet.Machine, problem string, refusal *wire.Finding) types.Notice {
	n := types.Notice{Level: types.NoticeBlocker, Text: problem}
	switch {
	case refusal != nil:
		n.Title = findingHeadings[refusal.Kind].title
	case m.Protected:
		n.Title = "Machine is protected"
	}
	return n
}

// FaultNotices lists a machine's hardware faults. If they are a concern, those that nobody has accepted are dangers.
func FaultNotices(m *fleet.Machine, areConcern bool) (notices []types.Notice) {
	faults := m.Faults()
	for len(faults) > 0 {
		title := faultTitle(faults[0])
		count := 1
		for count < len(faults) && faultTitle(faults[count]) == title {
			count++
		}
		level := types.NoticeWarning
		hasTitle := func(f fleet.Fault) bool { return faultTitle(f) == title }
		if areConcern && slices.ContainsFunc(m.UnacceptedFaults(), hasTitle) {
			level = types.NoticeDanger
		}
		notices = append(notices, Notices(level, title, checkup.Describe(faults[:count], m)...)...)
		faults = faults[count:]
	}
	return notices
}

func faultTitle(f fleet.Fault) string {
	switch f.Kind {
	case fleet.FaultDiskLost, fleet.FaultDiskReading, fleet.FaultDiskTest, fleet.FaultDiskWrite, fleet.FaultRAIDDrive:
		return "Failing disk"
	case fleet.FaultRAIDVolume:
		return "Degraded RAID volume"
	case fleet.FaultRAIDController:
		return "Failed RAID controller"
	case fleet.FaultMemoryReading, fleet.FaultMemoryTest:
		return "Failing memory"
	case fleet.FaultCardLink, fleet.FaultNodeLink:
		return "Faulty network link"
	}
	return "Hardware fault"
}

// TroubleNotices classifies the Troubles of a machine, which may be nil.
func TroubleNotices(m *fleet.Machine) []types.Notice {
	if m == nil {
		return nil
	}
	if !m.Doubled.IsZero() {
		return Notices(types.NoticeDanger, "Two agents claim to be the same machine", Troubles(m)...)
	}
	return Warnings("Hardware clock is wrong", Troubles(m)...)
}

// LossNotices classifies the Losses of a reinstall.
func LossNotices(st *fleet.State, m *fleet.Machine, now fleet.Settings) []types.Notice {
	return Warnings("Previous install settings will be lost", Losses(st, m, now)...)
}

// RAIDLevelNotices warns if a spare, or a machine with a new volume, gets its OS on another RAID level than before.
func RAIDLevelNotices(m *fleet.Machine, plan *wire.Plan) []types.Notice {
	if m.Inherited == nil || m.Inherited.RAIDLevel == "" || !plan.Installs() {
		return nil
	}
	was, level := m.Inherited.RAIDLevel, checkup.RAIDLevel(m, plan.Erase.DiskID)
	now := "is a RAID " + level + " volume"
	switch level {
	case was:
		return nil
	case "":
		now = "is not known to be a RAID volume"
	}
	return Warnings("RAID level differs", "the previous OS was on a RAID "+was+" volume, but disk "+plan.Erase.String()+" "+now)
}

// StartNotices says how a machine gets to netboot. start is nil if its agent is waiting.
func StartNotices(m *fleet.Machine, start *types.Start) (notices []types.Notice) {
	if start == nil {
		return nil
	}
	text := "the machine " + start.Text
	switch start.How {
	case types.StartByHand:
		return Warnings("Must be booted manually", text)
	case types.StartRestart:
		notices = Warnings("Running OS will be shut down", text)
	default:
		notices = Notices(types.NoticeRoutine, "Will be powered on", text)
	}
	if m.Power.Problem != nil {
		notices = append(notices, Warnings("Power control may fail", fleet.DisplayText(m.Power.Problem.Text))...)
	}
	if start.Unverified {
		notices = append(notices, Warnings("BMC may belong to another machine", UnverifiedText(m))...)
	}
	return notices
}
