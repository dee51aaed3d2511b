package view

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/api/types"
)

// DisplayPlan is finding.DisplayPlan without the warnings that a BMC's virtual media is not erased. Nearly every server
// has some, so they would hide the same warning about a real disk. Writable media gets a note. m and p may be nil.
func DisplayPlan(m *fleet.Machine, p *wire.Plan) *wire.Plan {
	if p == nil {
		return nil
	}
	shown := *p
	shown.Findings = nil
	for _, f := range p.Findings {
		media := skippedMedia(m, f)
		if media != nil && media.ReadOnly {
			continue
		}
		if media != nil {
			f.Severity = wire.SeverityNote
		}
		shown.Findings = append(shown.Findings, f)
	}
	if len(p.Findings) > 0 {
		shown.Warnings = nil // they are worded again from the findings, if any are left
	}
	return finding.DisplayPlan(&shown)
}

// skippedMedia returns the virtual media that a finding reports as not erased, or nil.
func skippedMedia(m *fleet.Machine, f wire.Finding) *wire.Disk {
	if f.Kind != "remote_not_erased" && f.Kind != "removable_not_erased" {
		return nil
	}
	disk := findDisk(m, func(d wire.Disk) bool { return strings.HasPrefix(f.Args["disk"], d.ID().String()+" (") })
	if disk == nil || externalKind(disk) != types.DiskVirtualMedia {
		return nil
	}
	return disk
}

// ExternalKind returns "" unless the machine has reported the disk as an external one.
func ExternalKind(m *fleet.Machine, id wire.DiskID) types.ExternalDisk {
	disk := findDisk(m, func(d wire.Disk) bool { return d.ID() == id })
	if disk == nil {
		return ""
	}
	return externalKind(disk)
}

func findDisk(m *fleet.Machine, matches func(wire.Disk) bool) *wire.Disk {
	if m == nil || m.Inventory == nil {
		return nil
	}
	i := slices.IndexFunc(m.Inventory.Disks, matches)
	if i < 0 {
		return nil
	}
	return &m.Inventory.Disks[i]
}
