package api

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/checkup"
)

// checkupOf adds what other machines and the site have to say to what the machine says of itself.
func checkupOf(m *fleet.Machine, differences, unmet []string, now time.Time) types.Checkup {
	c := types.Checkup{MachineID: m.ID, Name: m.Name, Serial: m.IDs.Serial, Result: string(checkup.HealthAt(m, now)), Faults: checkup.Faults(m), Unmet: unmet, Differences: differences,
		Memory: checkup.Memory(m), Disks: checkup.Disks(m), Cables: checkup.Cables(m)}
	if m.Readings != nil {
		c.ReadAt = m.Readings.At
	}
	if m.Checked != nil {
		c.TestedAt, c.NodeLink = m.Checked.At, &m.Checked.Link
	}
	switch {
	case m.Checking(now):
		c.Testing = shared.TestingRunning
	case m.ChecksAfterNetboot(now):
		c.Testing = shared.TestingAfterNetboot
	}
	c.FaultsAccepted = len(c.Faults) > 0 && len(m.UnacceptedFaults()) == 0
	if len(unmet) > 0 && view.ShortfallsAccepted(m, unmet) {
		c.Accepted = m.Accepted
	}
	switch {
	case len(c.Faults) > 0:
	case len(unmet) > 0 && c.Accepted == nil:
		c.Result = shared.ResultUnexpected
	case len(differences) > 0:
		c.Result = shared.ResultDiffers
	}
	c.Cells = types.CheckupCells{Result: gradeWord(wire.Grade(c.Result)), Findings: checkupFindings(c, m.Accepted)}
	c.Cells.Findings = append(c.Cells.Findings, checkup.RevokedBootloaders(m)...)
	c.Cells.Findings = append(c.Cells.Findings, checkup.HiddenDisks(m)...)
	if checkup.HasUnfinishedTest(m, now) {
		c.Cells.Findings = append(c.Cells.Findings, "the last test did not finish: the machine may have hung, rebooted or lost power; test it again")
	}
	if m.Inventory != nil {
		c.Cells.Memory = checkup.MemorySize(checkup.Hardware(m).MemoryBytes) + " " + gradeWord(c.Memory.Grade)
		c.Cells.Disks, c.Cells.Cables, c.Cells.NodeLink = disksCell(c.Disks), cablesCell(c.Cables), nodeLinkCell(c.NodeLink)
	}
	return c
}

func checkupFindings(c types.Checkup, acceptance *fleet.Acceptance) (findings []string) {
	add := func(sentences []string, accepted bool) {
		for _, sentence := range sentences {
			if accepted {
				sentence += " (accepted" + view.ByWhom(&fleet.Approval{By: acceptance.By}) + ")"
			}
			findings = append(findings, sentence)
		}
	}
	add(c.Faults, c.FaultsAccepted)
	add(c.Unmet, c.Accepted != nil)
	return append(findings, c.Differences...)
}

// gradeWord is a grade in a table cell. Scripts read the cells from CSV, so the values must not change.
func gradeWord(g wire.Grade) string {
	if g == wire.GradeUnknown {
		return "could not tell"
	}
	return string(g)
}

func disksCell(disks []checkup.CheckedDisk) string {
	count := map[wire.Grade]int{}
	for _, d := range disks {
		count[d.Grade]++
	}
	var parts []string
	for _, grade := range []wire.Grade{wire.GradeBad, wire.GradeGood, wire.GradeUnknown} {
		if count[grade] > 0 {
			parts = append(parts, fmt.Sprint(count[grade], " ", gradeWord(grade)))
		}
	}
	return listOr(parts, "none")
}

func cablesCell(cables []checkup.Cable) string {
	var parts []string
	for _, c := range cables {
		if !c.Link {
			continue
		}
		text := c.Name
		if n := c.Neighbour; n != nil {
			text = n.Switch + " " + c.PortName
		}
		if c.SpeedMbps > 0 {
			text += " (" + checkup.Speed(c.SpeedMbps) + ")"
		}
		parts = append(parts, text)
	}
	return listOr(parts, "none")
}

func nodeLinkCell(t *wire.Trial) string {
	switch {
	case t == nil:
		return ""
	case t.Grade == wire.GradeGood:
		return plain.Bytes(t.BytesPerSecond) + "/s"
	}
	return gradeWord(t.Grade)
}

func listOr(parts []string, none string) string {
	if len(parts) == 0 {
		return none
	}
	return strings.Join(parts, ", ")
}

// checkupLines words each part. There is nothing to say before the first readings or test.
func checkupLines(c types.Checkup) (lines []types.CheckupLine) {
	if c.ReadAt.IsZero() && c.TestedAt.IsZero() {
		return nil
	}
	add := func(part string, grade wire.Grade, texts ...string) {
		texts = slices.DeleteFunc(texts, func(text string) bool { return text == "" })
		lines = append(lines, types.CheckupLine{Part: part, Text: strings.Join(texts, "; "), Bad: grade == wire.GradeBad})
	}
	add("memory", c.Memory.Grade, c.Memory.String(), memoryFigures(c.Memory.Reading), trialText(c.Memory.Test))
	for _, d := range c.Disks {
		add("disk "+d.ID, d.Grade, d.String(), diskFigures(d.Reading), trialText(d.Test), placeText(d.Reading))
		lines[len(lines)-1].Disk = d.Name
	}
	for _, cable := range c.Cables {
		add("cable "+cable.Name, cable.Grade, linkText(cable), neighbourText(cable))
		lines[len(lines)-1].NIC = cable.Name
	}
	if t := c.NodeLink; t != nil {
		add("link to the node", t.Grade, checkup.Verdict{Grade: t.Grade, Reason: wire.ReasonText(t.Reason)}.String(), testedText(t))
	}
	return lines
}

func memoryFigures(h *wire.MemoryHealth) string {
	if h == nil || !h.Counted {
		return ""
	}
	return fmt.Sprintf("%d corrected and %d uncorrected errors", h.Corrected, h.Uncorrected)
}

func diskFigures(h *wire.DiskHealth) string {
	if h == nil {
		return ""
	}
	figures := slices.Concat(figure(h.Celsius, "%d °C"), figure(h.PowerOnHours, "%d power-on hours"), figure(h.PercentUsed, "%d %% wear"),
		figure(h.MediaErrors, "%d media errors"), figure(h.BadSectors, "%d bad sectors"))
	return strings.Join(figures, ", ")
}

func placeText(h *wire.DiskHealth) string {
	if h == nil || h.Place.String() == "" {
		return ""
	}
	return "in " + h.Place.String()
}

func figure[T int | uint64](value *T, format string) []string {
	if value == nil {
		return nil
	}
	return []string{fmt.Sprintf(format, *value)}
}

// trialText leaves out why a test failed, which the part's verdict says.
func trialText(t *wire.Trial) string {
	if t != nil && t.Grade == wire.GradeUnknown {
		return "test result: " + checkup.Verdict{Grade: t.Grade, Reason: t.Reason}.String()
	}
	return testedText(t)
}

func testedText(t *wire.Trial) string {
	switch {
	case t == nil || t.Bytes == 0:
		return ""
	case t.BytesPerSecond == 0:
		return plain.Bytes(t.Bytes) + " tested"
	}
	return plain.Bytes(t.Bytes) + " tested at " + plain.Bytes(t.BytesPerSecond) + "/s"
}

func linkText(c checkup.Cable) string {
	text := "link up, speed unknown"
	switch {
	case !c.Link:
		return "no link"
	case c.SpeedMbps > 0:
		text = checkup.Speed(c.SpeedMbps)
	}
	if c.Grade == wire.GradeBad {
		text += ", " + checkup.Verdict{Grade: c.Grade, Reason: c.Reason}.String()
	}
	return text
}

func neighbourText(c checkup.Cable) string {
	n := c.Neighbour
	switch {
	case n == nil && c.Link && c.NoNeighbour != "":
		return "switch unknown: " + c.NoNeighbour
	case n == nil:
		return ""
	}
	text := "switch " + n.Switch + ", port " + c.PortName
	if n.Description != "" && n.Description != c.PortName {
		text += " (" + n.Description + ")"
	}
	if n.VLAN != 0 {
		text += fmt.Sprint(", VLAN ", n.VLAN)
	}
	if n.Aggregated != nil && *n.Aggregated {
		text += ", aggregated"
	}
	return text
}
