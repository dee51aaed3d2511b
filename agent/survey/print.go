package survey

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
)

// printer words an inventory and its readings.
type printer struct{ out io.Writer }

func (p printer) line(format string, args ...any) { _, _ = fmt.Fprintf(p.out, format+"\n", args...) }

// row prints the facts that are known, after a heading.
func (p printer) row(heading string, facts ...string) {
	facts = slices.DeleteFunc(facts, func(fact string) bool { return fact == "" })
	if len(facts) > 0 {
		p.line("  %-11s %s", heading, strings.Join(facts, ", "))
	}
}

// labelled is "serial 123", or "" without a value.
func labelled(label, value string) string {
	if value == "" {
		return ""
	}
	return label + " " + value
}

func when(condition bool, fact string) string {
	if condition {
		return fact
	}
	return ""
}

func words(parts ...string) string {
	return strings.Join(strings.Fields(strings.Join(parts, " ")), " ")
}

func verdict(grade wire.Grade, reason string) string {
	word := "unknown"
	switch grade {
	case wire.GradeGood:
		return "good"
	case wire.GradeBad:
		word = "BAD"
	}
	return word + labelled(":", wire.ReasonText(reason))
}

func (p printer) machine(inv wire.Inventory, readings wire.Readings) {
	sys, firmware, cpu := inv.System, inv.Firmware, inv.CPU
	p.line("Detected hardware")
	p.row("machine", words(sys.Vendor, sys.Product), labelled("serial", sys.Serial), labelled("virtual machine on", inv.Virtualization))
	p.row("firmware", words(strings.ToUpper(firmware.Mode), firmware.Version), when(firmware.SecureBoot, "Secure Boot"))
	p.row("CPU", cmp.Or(cpu.Model, cpu.Name), cpu.Arch, plain.Count(cpu.Sockets, "socket"), plain.Count(cpu.Cores, "core"))
	modules := len(quirks.Modules(inv.Memory))
	p.row("memory", fmt.Sprintf("%.1f GiB", float64(inv.Memory.TotalBytes)/(1<<30)), when(modules > 0, plain.Count(modules, "module")),
		verdict(readings.Memory.Grade, readings.Memory.Reason))
	for _, gpu := range quirks.GPUs(&inv) {
		p.row("GPU", words(quirks.GPUMaker(gpu), gpu.ID(), "at", gpu.Address))
	}
	p.bmc(inv.BMC)

	p.line("\nDisks")
	p.row("", when(len(inv.Disks) == 0, "none"))
	for i, d := range inv.Disks {
		p.disk(d, readings.Disks[i])
	}
	for _, name := range inv.UnusableDisks() {
		p.row("UNUSABLE", name, "the kernel reports no size")
	}
	for _, hidden := range inv.Hidden {
		p.row("HIDDEN", "disk "+hidden.Place())
	}

	p.line("\nNICs")
	p.row("", when(len(inv.NICs) == 0, "none"))
	for _, card := range inv.NICs {
		p.row(card.Name, card.MAC, labelled("driver", card.Driver), when(quirks.LeadsToBMC(card), "internal BMC interface (not counted as a NIC)"))
		for _, port := range readings.Ports {
			if port.MAC == card.MAC && !quirks.LeadsToBMC(card) {
				p.port(port)
			}
		}
	}
}

func (p printer) bmc(b *wire.BMC) {
	switch {
	case b == nil:
		p.row("BMC", "none")
	case b.Firmware == "":
		p.row("BMC", b.Interface, "no response; BMC access requires root and the kernel modules ipmi_devintf and either ipmi_si or ipmi_ssif")
	default:
		p.row("BMC", b.Interface, "firmware "+b.Firmware, b.IP, b.MAC)
	}
}

func (p printer) disk(d wire.Disk, h wire.DiskHealth) {
	p.row(d.Name, words(d.Vendor, d.Model), plain.Bytes(d.SizeBytes), d.Transport, labelled("serial", d.Serial), h.Place.String(), when(d.Removable, "removable"))
	c := d.Contents
	p.row("", when(c.Blank(), "empty"), labelled("unreadable:", c.Unreadable), c.OS,
		when(len(c.Partitions) > 0, plain.Count(len(c.Partitions), "partition")), strings.Join(c.Signatures, ", "))
	var figures []string
	if h.PercentUsed != nil {
		figures = append(figures, fmt.Sprintf("%d%% of rated endurance used", *h.PercentUsed))
	}
	if h.PowerOnHours != nil {
		figures = append(figures, plain.Count(*h.PowerOnHours, "hour"))
	}
	p.row("", append(figures, "health "+verdict(h.Grade, h.Reason))...)
}

func (p printer) port(port wire.Port) {
	if !port.Link {
		p.row("", "no link, or interface down")
		return
	}
	p.row("", when(port.SpeedMbps > 0, fmt.Sprintf("%d Mbit/s", port.SpeedMbps)), "link "+verdict(port.Grade, port.Reason))
	if n := port.Neighbour; n != nil {
		p.row("", "switch "+n.Switch, "port "+n.Port)
	}
	p.row("", labelled("no switch detected:", port.NoNeighbour))
}
