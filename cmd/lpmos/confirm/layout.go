package confirm

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// ShowLayout draws disks, arrays and mounts from left to right. The layout may be nil.
func ShowLayout(w io.Writer, layout *types.StorageLayout) {
	if layout == nil {
		return
	}
	label, lastTitle := "disk layout", ""
	for _, g := range layout.Groups {
		// Disks that are mounted one by one share a title.
		title := groupTitle(g)
		if title != lastTitle || len(g.Disks) > 1 {
			cli.Row(w, label, title)
		}
		label, lastTitle = " ", title
		for _, line := range joinSides(diskSide(g.Disks), deviceSide(g.Devices)) {
			cli.Row(w, " ", "  "+line)
		}
	}
}

// ShowReviewLayouts draws each layout of a review once, with its machines if there are several.
func ShowReviewLayouts(w io.Writer, review types.Review) {
	for _, shared := range review.Layouts {
		var names []string
		for _, m := range review.Machines {
			if slices.Contains(shared.MachineIDs, m.MachineID) {
				names = append(names, m.Name)
			}
		}
		_, _ = fmt.Fprintln(w)
		if len(review.Machines) > 1 {
			cli.Row(w, "FOR", strings.Join(names, ", "))
		}
		ShowLayout(w, &shared.StorageLayout)
	}
}

func groupTitle(g types.DiskGroup) string {
	if g.Kept { // it may lack a disk, so nothing is said of its redundancy
		return g.Role + ", KEPT"
	}
	if slices.ContainsFunc(g.Devices, func(d types.LayoutDevice) bool { return d.State != "" && d.State != "whole" }) {
		return g.Role // it no longer has the redundancy
	}
	return g.Role + " (" + g.Redundancy + ")"
}

// diskSide has a line for each disk, all equally wide.
func diskSide(disks []types.LayoutDisk) (lines []string) {
	width := 0
	for _, d := range disks {
		line := withSize(cmp.Or(d.ID, "disk"), d.SizeBytes) + stateSuffix(d.State)
		lines, width = append(lines, line), max(width, utf8.RuneCountInString(line))
	}
	for i, line := range lines {
		lines[i] = line + " " + strings.Repeat("─", 1+width-utf8.RuneCountInString(line))
	}
	return lines
}

// deviceSide has a line for each device, which begins with a dash, and below it one for each of several volumes.
func deviceSide(devices []types.LayoutDevice) (lines []string) {
	for _, d := range devices {
		var parts []string
		if d.Kind != "" {
			parts = append(parts, withSize(d.Kind+" "+d.Name, d.SizeBytes)+stateSuffix(d.State))
		}
		if len(d.Mounts) == 1 {
			parts = append(parts, mountText(d.Mounts[0]))
		}
		lines = append(lines, "─ "+strings.Join(parts, " ── "))
		for i, m := range d.Mounts {
			switch {
			case len(d.Mounts) == 1:
			case i < len(d.Mounts)-1:
				lines = append(lines, "  ├─ "+mountText(m))
			default:
				lines = append(lines, "  └─ "+mountText(m))
			}
		}
	}
	return lines
}

func mountText(m types.LayoutMount) string {
	if m.Filesystem == "" {
		return m.Path
	}
	return m.Path + " (" + withSize(m.Filesystem, m.SizeBytes) + ")"
}

func withSize(text string, bytes uint64) string {
	if bytes == 0 {
		return text
	}
	return text + ", " + cli.Size(bytes)
}

// stateSuffix formats a state as a suffix. States that need attention are in upper case.
func stateSuffix(state string) string {
	switch state {
	case "":
		return ""
	case "lost", "degraded", "stopped":
		return ": " + strings.ToUpper(state)
	}
	return ": " + strings.ReplaceAll(state, "_", " ")
}

// joinSides puts the disks beside the devices, with a line between them that connects all.
func joinSides(disks, devices []string) (lines []string) {
	if len(disks) == 0 {
		return devices
	}
	last := len(disks) - 1 // the line at which the connection ends
	for i, line := range devices {
		if strings.HasPrefix(line, "─") {
			last = max(last, i)
		}
	}
	for i := range max(len(disks), len(devices)) {
		left, right := strings.Repeat(" ", utf8.RuneCountInString(disks[0])), ""
		if i < len(disks) {
			left = disks[i]
		}
		if i < len(devices) {
			right = devices[i]
		}
		joint := " "
		if i <= last {
			joint = junction(i < len(disks), strings.HasPrefix(right, "─"), i > 0, i < last)
		}
		lines = append(lines, left+joint+right)
	}
	return lines
}

// junction is the character with lines in the given directions.
func junction(left, right, up, down bool) string {
	shapes := []rune("││││─┌└├─┐┘┤─┬┴┼")
	i := 0
	for _, direction := range []bool{left, right, up, down} {
		i *= 2
		if direction {
			i++
		}
	}
	return string(shapes[i])
}
