// Package checkup assesses machines from their inventories, readings and tests. It finds failing hardware, differences
// from similar machines, and cabling that does not fit a bond (docs/checks.md). It has no side effects, and no rule of
// the fleet state machine depends on it.
package checkup

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
)

// Verdict is a grade with the reason why it is not good.
type Verdict struct {
	Grade  wire.Grade `json:"grade" enum:"good,bad,unknown"`
	Reason string     `json:"reason,omitempty"`
}

var unread = Verdict{Grade: wire.GradeUnknown, Reason: "no health data collected yet"}

// withTrial lets a failed test overrule a reading. One that passed proves too little to overrule any.
func (v Verdict) withTrial(t *wire.Trial) Verdict {
	switch {
	case t == nil || t.Grade != wire.GradeBad:
		return v
	case v.Grade == wire.GradeBad:
		return Verdict{wire.GradeBad, v.Reason + ", and " + wire.ReasonText(t.Reason)}
	}
	return Verdict{wire.GradeBad, wire.ReasonText(t.Reason)}
}

// String is the verdict in words.
func (v Verdict) String() string {
	word := string(v.Grade)
	if v.Reason == "" {
		return word
	}
	return word + ": " + v.Reason
}

// CheckedDisk is a disk of the inventory with what is known of its health.
type CheckedDisk struct {
	Name  string `json:"name"`
	ID    string `json:"id" doc:"Serial number, or the WWN if there is none"`
	Model string `json:"model"`
	Verdict
	Reading *wire.DiskHealth `json:"reading,omitempty"`
	Test    *wire.Trial      `json:"test,omitempty"`
}

// CheckedMemory is what is known of the memory's health.
type CheckedMemory struct {
	Verdict
	Reading *wire.MemoryHealth `json:"reading,omitempty"`
	Test    *wire.Trial        `json:"test,omitempty"`
}

// Cable describes a NIC from the inventory, its link, and the device at the other end.
type Cable struct {
	Name string `json:"name"`
	wire.Port
	PortName string `json:"port_name,omitempty" doc:"Name of the switch port as shown in the switch's CLI"`
}

// IsFixed reports whether a disk counts as part of the machine.
func IsFixed(d *wire.Disk) bool {
	return !d.Removable && !slices.Contains([]string{"usb", "fc", "iscsi"}, d.Transport)
}

// fixedDisks leaves out sticks, a BMC's virtual media and disks on a storage network, which are no part of
// the machine.
func fixedDisks(inv *wire.Inventory) []*wire.Disk {
	disks := make([]*wire.Disk, 0, len(inv.Disks))
	for i := range inv.Disks {
		d := &inv.Disks[i]
		if IsFixed(d) {
			disks = append(disks, d)
		}
	}
	return disks
}

// Disks returns the machine's disks. Readings of a disk that it no longer has are passed over, and so is a
// disk that is no part of it, unless that is bad.
func Disks(m *fleet.Machine) (disks []CheckedDisk) {
	if m.Inventory == nil {
		return nil
	}
	fixed, faults := fixedDisks(m.Inventory), m.Faults()
	for i := range m.Inventory.Disks {
		d := &m.Inventory.Disks[i]
		if checked := checkDisk(m, d, faults); checked.Grade == wire.GradeBad || slices.Contains(fixed, d) {
			disks = append(disks, checked)
		}
	}
	return disks
}

func checkDisk(m *fleet.Machine, d *wire.Disk, faults []fleet.Fault) CheckedDisk {
	id := d.ID()
	c := CheckedDisk{Name: d.Name, ID: cmp.Or(id.String(), d.Name), Model: d.Model, Verdict: unread}
	if m.Readings != nil {
		if i := slices.IndexFunc(m.Readings.Disks, func(h wire.DiskHealth) bool { return h.Disk == id }); i >= 0 {
			c.Reading = &m.Readings.Disks[i]
			c.Verdict = Verdict{c.Reading.Grade, wire.ReasonText(c.Reading.Reason)}
		}
	}
	if m.Checked != nil {
		if i := slices.IndexFunc(m.Checked.Disks, func(t wire.DiskTrial) bool { return t.Disk == id }); i >= 0 {
			c.Test = &m.Checked.Disks[i].Trial
		}
	}
	c.Verdict = c.withTrial(c.Test)
	for _, f := range faults {
		if f.Kind == fleet.FaultDiskWrite && f.Disk == id {
			c.Verdict = c.withTrial(&wire.Trial{Grade: wire.GradeBad, Reason: reasonOf(f)})
		}
	}
	return c
}

// Memory returns the health of the machine's memory.
func Memory(m *fleet.Machine) CheckedMemory {
	c := CheckedMemory{Verdict: unread}
	if m.Readings != nil {
		c.Reading = &m.Readings.Memory
		c.Verdict = Verdict{c.Reading.Grade, wire.ReasonText(c.Reading.Reason)}
	}
	if m.Checked != nil {
		c.Test = &m.Checked.Memory
	}
	c.Verdict = c.withTrial(c.Test)
	return c
}

// Cables returns a Cable for each of the machine's NICs. A NIC without a reading gets its link state from the
// inventory.
func Cables(m *fleet.Machine) (cables []Cable) {
	if m.Inventory == nil {
		return nil
	}
	for _, nic := range quirks.NICs(m.Inventory) {
		c := Cable{Name: nic.Name, Port: wire.Port{MAC: nic.MAC, Link: nic.Link, SpeedMbps: max(nic.SpeedMbps, 0), Grade: wire.GradeUnknown}}
		if m.Readings != nil {
			if i := slices.IndexFunc(m.Readings.Ports, func(p wire.Port) bool { return p.MAC == nic.MAC }); i >= 0 {
				c.Port = m.Readings.Ports[i]
				c.Reason = wire.ReasonText(c.Reason)
			}
		}
		if c.Neighbour != nil {
			c.PortName = PortName(c.Neighbour)
		}
		cables = append(cables, c)
	}
	return cables
}

// Health is bad if anything is, and good if the memory and every disk are known to be. Disks that a
// controller hides are not known.
func Health(m *fleet.Machine) wire.Grade {
	untold := func(d *wire.Disk) bool { return checkDisk(m, d, nil).Grade != wire.GradeGood }
	switch {
	case len(m.Faults()) > 0:
		return wire.GradeBad
	case m.Inventory == nil || Memory(m).Grade != wire.GradeGood || slices.ContainsFunc(fixedDisks(m.Inventory), untold):
		return wire.GradeUnknown
	case planner.MayHideDisks(m.Inventory):
		return wire.GradeUnknown
	}
	return wire.GradeGood
}

// HiddenDisks says why some disks could not be checked, and what to do.
func HiddenDisks(m *fleet.Machine) (sentences []string) {
	if m.Inventory == nil {
		return nil
	}
	for _, f := range planner.HiddenDisks(m.Inventory) {
		sentences = append(sentences, finding.Text(*f))
	}
	for _, device := range m.Inventory.WithoutDriver() {
		if device.Storage() {
			sentences = append(sentences, "the agent has no driver for "+device.Name()+", so its disks are not listed; "+
				"add the driver to the boot image")
		}
	}
	return sentences
}

// Speed is a link's speed in words.
func Speed(megabits int) string {
	if megabits < 1000 {
		return fmt.Sprintf("%d Mbit/s", megabits)
	}
	return fmt.Sprintf("%g Gbit/s", float64(megabits)/1000)
}

// MemorySize is a size of memory in words, in the binary units that it is sold in.
func MemorySize(bytes uint64) string {
	if bytes < 1<<30 {
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%.4g GiB", float64(bytes)/(1<<30))
}
