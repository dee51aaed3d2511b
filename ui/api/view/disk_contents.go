package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

// mostVolumes keeps the description of a disk with a hundred partitions to one line.
const mostVolumes = 10

// PlanContents describes every disk of a plan. The machine and the plan may be nil.
func PlanContents(m *fleet.Machine, p *wire.Plan) []types.DiskContents {
	all := newDiskDescriber(m).describePlan(p)
	for i, d := range all {
		all[i].RAIDLevel = checkup.RAIDLevel(m, d.DiskID)
		if all[i].RAIDLevel != "" {
			all[i].Text += " (RAID " + all[i].RAIDLevel + " volume)"
		}
	}
	return all
}

// OneOfDisks describes the contents of each of some disks of the inventory. It is "" if there are none.
func OneOfDisks(m *fleet.Machine, ids []wire.DiskID) string {
	describer := newDiskDescriber(m)
	var texts []string
	for _, d := range describer.machine.Inventory.Disks {
		if slices.Contains(ids, d.ID()) {
			texts = append(texts, d.Name+" ("+describer.describe(d).Text+")")
		}
	}
	if len(texts) == 0 {
		return ""
	}
	return hwraid.MayHoldData + "; the volume may be " + strings.Join(texts, " or ")
}

// taskContents is PlanContents for a task. A completed task shows the disks as its agent found them.
func taskContents(m *fleet.Machine, t *fleet.Task) []types.DiskContents {
	describer := newDiskDescriber(m)
	if t.Status == wire.StatusCompleted {
		describer.machine.DisksUnseen = false
	}
	return describer.describePlan(t.Plan)
}

func (dd diskDescriber) describePlan(p *wire.Plan) (all []types.DiskContents) {
	if p == nil {
		return nil
	}
	disks := slices.Concat(p.Disks(), p.Untouched)
	for _, d := range p.Relabel {
		disks = append(disks, d.PlanDisk)
	}
	for _, d := range disks {
		all = append(all, dd.describePlanned(d))
	}
	return all
}

// diskDescriber says what the disks of one machine hold.
type diskDescriber struct {
	machine   *planning.Machine // it has an inventory
	installed *fleet.Installed
}

func newDiskDescriber(m *fleet.Machine) diskDescriber {
	if m == nil || m.Inventory == nil {
		return diskDescriber{machine: &planning.Machine{Inventory: &wire.Inventory{}}}
	}
	return diskDescriber{machine: m.ForPlanner(), installed: m.Installed}
}

// describePlanned describes a disk as it was when the plan was made. What the machine reports now applies only if the
// disk is unchanged, which it is not once the plan has been carried out.
func (dd diskDescriber) describePlanned(planned wire.PlanDisk) types.DiskContents {
	for _, d := range dd.machine.Inventory.Disks {
		if d.ID() == planned.DiskID && plain.JSON(d.Contents) == plain.JSON(planned.Contents) {
			return dd.describe(d)
		}
	}
	former := wire.Disk{WWN: planned.WWN, Serial: planned.Serial, Path: planned.Path, SizeBytes: planned.SizeBytes, Contents: planned.Contents}
	return newDiskDescriber(nil).describe(former)
}

// describe lists a disk's OS and its file systems, with the labels and mount points that lsblk would show.
func (dd diskDescriber) describe(d wire.Disk) types.DiskContents {
	role := planner.RoleOf(dd.machine, d)
	v := types.DiskContents{DiskID: d.ID(), Role: types.DiskRole(role), ReadOnly: d.ReadOnly}
	c := d.Contents
	if c.Blank() && dd.machine.DisksUnseen {
		v.Text = "not seen since the install"
		v.Role = types.RoleData
		v.Unseen = true
		return v
	}
	if c.Blank() {
		v.Text = "blank"
		return v
	}
	parts := dd.volumes(d)
	if len(parts) > mostVolumes {
		parts = append(parts[:mostVolumes], fmt.Sprintf("%d more", len(parts)-mostVolumes))
	}
	heading := dd.heading(c, role)
	if heading != "" {
		parts = slices.Insert(parts, 0, heading)
	}
	v.Text = cmp.Or(strings.Join(parts, "; "), "an empty "+strings.ToUpper(c.Table)+" partition table")
	return v
}

// heading says what the disk as a whole is, or returns "".
func (dd diskDescriber) heading(c wire.Contents, role planner.Role) string {
	// The agent guesses an OS from any file system, so its guess counts only on a disk that has one.
	isUnnamed := c.OS == "" || c.OS == "unknown Linux"
	switch {
	case c.Unreadable != "":
		return "unreadable: " + c.Unreadable
	case c.Marker != nil && dd.installed != nil && c.Marker.Image == dd.installed.Digest:
		return dd.installed.Image + ", installed by LPMOS"
	case c.Marker != nil && isUnnamed:
		return "a previous LPMOS install"
	case c.Marker != nil:
		return c.OS + ", installed by LPMOS"
	case planning.DataSetOn(c) != "":
		return "data set " + planning.DataSetOn(c) + " from an LPMOS install"
	case role != planner.RoleOS:
		return ""
	case isUnnamed:
		return "unidentified OS"
	}
	return c.OS
}

// volumes describes the file systems, and the members of arrays and volume groups, in the order of the partitions.
func (dd diskDescriber) volumes(d wire.Disk) (texts []string) {
	var mounts []wire.Mount
	storage := dd.machine.Inventory.HostStorage()
	if storage != nil {
		mounts = storage.Mounts
	}
	mountsOf := func(partition int) []wire.Mount {
		isElsewhere := func(m wire.Mount) bool { return m.Disk != d.ID() || m.Partition != partition }
		return slices.DeleteFunc(slices.Clone(mounts), isElsewhere)
	}
	whole := volumeText(strings.Join(d.Contents.Signatures, ", "), wholeDiskLabel(d), mountsOf(0))
	if whole != "" {
		texts = append(texts, whole)
	}
	unrecognized := 0
	for _, p := range d.Contents.Partitions {
		text := volumeText(p.Filesystem, p.FSLabel, mountsOf(p.Number))
		switch {
		case text != "":
			texts = append(texts, text)
		case p.Type != "BIOS boot" && p.Type != "extended": // these never have a file system
			unrecognized++
		}
	}
	if unrecognized > 0 {
		texts = append(texts, plain.Count(unrecognized, "partition")+" with no known filesystem")
	}
	return texts
}

func wholeDiskLabel(d wire.Disk) string {
	for _, volume := range d.UUIDs {
		if volume.Label != "" {
			return volume.Label
		}
	}
	return ""
}

// volumeText returns a text such as `ext4 "archive", mounted at /srv`, or "" if nothing is known.
func volumeText(format, label string, mounts []wire.Mount) string {
	var inner, paths []string
	for _, m := range mounts {
		if m.Filesystem != format && !slices.Contains(inner, m.Filesystem) {
			inner = append(inner, m.Filesystem)
		}
		if !slices.Contains(paths, m.Path) {
			paths = append(paths, m.Path)
		}
	}
	text := cmp.Or(format, strings.Join(inner, ", "))
	if label != "" {
		text += fmt.Sprintf(" %q", label)
	}
	if format != "" && len(inner) > 0 {
		text += " with " + strings.Join(inner, ", ")
	}
	if len(paths) > mostVolumes {
		paths = append(paths[:mostVolumes], fmt.Sprintf("%d more", len(paths)-mostVolumes))
	}
	if len(paths) > 0 {
		text += ", mounted at " + wordList(paths)
	}
	return text
}
