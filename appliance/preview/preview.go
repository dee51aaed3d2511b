// Package preview tells what a node would do with a machine: which disk it would install on, how it would erase
// each, and what the boot image could not drive. It is linked into the lpmos-agent that people copy to a server.
package preview

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/survey"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/images/drivers"
)

// imageBytes is about the size of a cloud image.
const imageBytes = 4_000_000_000

// Print is a survey.Survey's Preview.
func Print(w io.Writer, inv wire.Inventory, readings wire.Readings, devices []survey.Device) {
	in := planning.Input{
		Machine: &planning.Machine{Name: "this-machine", Inventory: &inv, MACs: quirks.MACs(&inv)},
		Advice:  planning.Advice{Readings: &readings},
	}
	for _, h := range readings.Disks {
		if h.Grade == wire.GradeBad {
			in.Advice.BadDisks = append(in.Advice.BadDisks, h.Disk)
		}
	}
	section(w, "Install a "+plain.Bytes(imageBytes)+" image with automatic disk selection", install(in))
	section(w, "Erase with the clear method", erase(in, wire.EraseClear))
	section(w, "Erase with the purge method", erase(in, wire.ErasePurge))
	section(w, "Boot image drivers", undriven(inv.CPU.Arch, devices))
}

func section(w io.Writer, heading string, lines []string) {
	_, _ = fmt.Fprintf(w, "\n%s\n  %s\n", heading, strings.Join(lines, "\n  "))
}

func install(in planning.Input) []string {
	in.Image = &planning.Image{Name: "example", SizeBytes: imageBytes}
	plan, err := planner.Make(in)
	if err != nil {
		return []string{"would be rejected: " + err.Error()}
	}
	return append([]string{"would install to " + name(plan.Erase)}, warnings(&plan)...)
}

func erase(in planning.Input, method wire.EraseMethod) (lines []string) {
	in.Settings = settings.Settings{Erase: method}
	plan, err := planner.Make(in)
	if err != nil {
		return []string{"would be rejected: " + err.Error()}
	}
	for _, d := range plan.Disks() {
		line := name(d) + ": " + string(d.Command)
		if d.Fallback != "" {
			line += ", or " + string(d.Fallback) + " as a fallback"
		}
		lines = append(lines, line)
	}
	for _, d := range plan.Untouched {
		lines = append(lines, name(d)+": NOT ERASED")
	}
	for _, place := range finding.DisplayPlan(&plan).Erasure.NotReached {
		lines = append(lines, "NOT ACCESSIBLE: "+place)
	}
	return lines
}

func name(d wire.PlanDisk) string {
	return fmt.Sprintf("%s (%s, %s)", d.Name, cmp.Or(d.Model, "unknown model"), plain.Bytes(d.SizeBytes))
}

func warnings(plan *wire.Plan) (lines []string) {
	for _, warning := range finding.WordedPlan(plan).Warnings {
		lines = append(lines, "warning: "+warning)
	}
	return lines
}

// undriven goes by the modules that drive the devices here. The boot image's kernel may be older or newer.
func undriven(arch string, devices []survey.Device) (lines []string) {
	carried := drivers.OfAgent(arch)
	for _, d := range devices {
		switch {
		case d.Module == "":
			lines = append(lines, "UNKNOWN    "+d.Name+": the running OS has no driver for this device either")
		case survey.IsPassthrough(d.Module):
			lines = append(lines, "UNKNOWN    "+d.Name+": "+d.Module+" passes this device through to a VM or application")
		case !slices.Contains(carried, d.Module):
			lines = append(lines, "NO DRIVER  "+d.Name+": the boot image lacks "+d.Module+"; add it with lpmos boot-image build --module "+d.Module)
		}
	}
	if lines == nil {
		lines = append(lines, "The boot image includes all storage controller and NIC drivers that the running OS uses.")
	} else {
		lines = append(lines, "The plans above assume that the agent detects the same devices as the running OS.")
	}
	return append(lines, "Devices newer than the boot image's kernel may be unsupported even if their driver is included.")
}
