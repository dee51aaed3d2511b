package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// choice is the disk that a plan erases, with its notes and warnings.
type choice struct {
	disk            wire.Disk
	notes, warnings []*wire.Finding
}

// noDiskError is a refusal of chooseDisk.
type noDiskError struct {
	*refused
	spanning []wire.Disk // would do, if they were not part of larger storage
}

func (e *noDiskError) Unwrap() error { return e.refused }

// chooseDisk finds the disk to erase. Naming a disk gives that disk or an error. A rule (by default,
// the smallest that fits) skips disks that are removable, unreadable, on a storage network or part
// of storage that spans disks. Read-only and indistinguishable disks are never written.
// takenWhole reports whether a plan that installs on the disk erases all of the storage that it is part of.
func chooseDisk(disks []wire.Disk, want string, img *planning.Image, takenWhole, avoided func(wire.Disk) bool) (choice, error) {
	rule, err := parseDiskRule(want)
	if err != nil {
		return choice{}, err
	}
	disks, paths := onePath(disks)
	named := disksWhere(disks, func(d wire.Disk) bool { return isNamed(d, want) })
	if len(named) > 1 {
		return choice{}, &noDiskError{refused: invalid("disk", found("disk_name_ambiguous", "count", len(named), "name", want))}
	}
	if len(named) == 0 && rule == nil {
		return choice{}, &noDiskError{refused: invalid("disk", found("no_disk_named", "name", want, "disks", ListDisksFor(want, disks)))}
	}
	if len(named) == 1 {
		rule = nil
	}

	spansBeyond := func(d wire.Disk) string {
		if takenWhole(d) {
			return ""
		}
		return spans(d)
	}
	fit := make([]wire.Disk, 0, len(disks))
	var why []*wire.Finding
	var spanning []wire.Disk
	twins := map[wire.DiskID]int{}
	for _, d := range disks {
		twins[d.ID()]++
	}
	for _, d := range disks {
		if rule == nil && !isNamed(d, want) || rule != nil && (!rule.takes(d) || avoided(d)) {
			continue
		}
		reason := unfit(d, img)
		if reason == nil && twins[d.ID()] > 1 {
			reason = found("disk_has_twin")
		}
		if reason == nil && rule != nil {
			reason = reserved(d, rule, spansBeyond(d))
			if reason != nil && reserved(d, rule, "") == nil {
				spanning = append(spanning, d)
			}
		}
		if reason != nil {
			why = append(why, passOver(d, reason))
			continue
		}
		fit = append(fit, d)
	}
	if len(fit) == 0 {
		return choice{}, &noDiskError{refused: conflict(noDisk(want, rule, img, why, disks)), spanning: spanning}
	}
	c := choice{}
	if rule == nil {
		c.disk, c.warnings = fit[0], cautions(fit[0], thisDisk, spansBeyond(fit[0]))
	} else {
		slices.SortStableFunc(fit, rule.order)
		c.disk = fit[0]
		if how := rule.explain(want, c.disk, len(fit)); how != nil {
			c.warnings = append(c.warnings, how)
		}
	}
	c.explainIdentity(len(disks), paths)
	return c, nil
}

// explainIdentity says so if the disk is known only by its place, or has several paths. The machine has
// that many disks.
func (c *choice) explainIdentity(disks int, paths map[string][]string) {
	if id := c.disk.ID(); id.Path != "" {
		known := found("known_by_place", "name", c.disk.Name, "path", id.Path)
		if disks == 1 {
			c.notes = append(c.notes, known)
		} else {
			c.warnings = append(c.warnings, known)
		}
	}
	if others := paths[c.disk.Name]; len(others) > 0 {
		c.notes = append(c.notes, found("several_paths", "name", c.disk.Name, "others", strings.Join(others, ", ")))
	}
}

// passOver says why a disk is not taken.
func passOver(d wire.Disk, why *wire.Finding) *wire.Finding {
	return found("passed_over", "name", d.Name, "disk", d.ID(), "because", why)
}

// noDisk says why none can be taken.
func noDisk(want string, rule *diskRule, img *planning.Image, why []*wire.Finding, disks []wire.Disk) *wire.Finding {
	switch {
	case want == "":
		return found("no_disk_fits", "image", img.Name, "because", why)
	case rule == nil:
		return found("named_disk_unfit", "name", want, "image", img.Name, "because", why)
	case len(why) == 0:
		return found("no_disk_matches", "rule", want, "disks", ListDisks(disks))
	}
	return found("no_matching_disk_fits", "rule", want, "image", img.Name, "because", why)
}

// ListDisks words what disks a machine has.
func ListDisks(disks []wire.Disk) string {
	if len(disks) == 0 {
		return "none"
	}
	var out []string
	for _, d := range disks {
		out = append(out, strings.Join(strings.Fields(fmt.Sprintf("%s %s %s %s", d.Name, d.ID(), d.Model, plain.Bytes(d.SizeBytes))), " "))
	}
	return strings.Join(out, "; ")
}

// onePath keeps one of several paths to the same disk, such as a dual-ported SAS disk or a Fibre
// Channel LUN. others maps it to the names of the rest. Cheap disks may share ids, so disks with
// different contents stay separate.
func onePath(disks []wire.Disk) (out []wire.Disk, others map[string][]string) {
	out, others = make([]wire.Disk, 0, len(disks)), map[string][]string{}
	for _, d := range disks {
		at := slices.IndexFunc(out, func(o wire.Disk) bool {
			unread := o.Contents.Unreadable != "" || d.Contents.Unreadable != ""
			return d.WWN != "" && o.ID() == d.ID() && (unread || asJSON(o.Contents) == asJSON(d.Contents))
		})
		if at < 0 {
			out = append(out, d)
			continue
		}
		kept := &out[at]
		if kept.Contents.Unreadable != "" && d.Contents.Unreadable == "" { // a passive path, which the agent does not take either
			others[d.Name], d, *kept = others[kept.Name], *kept, d
		}
		others[kept.Name] = append(others[kept.Name], d.Name)
	}
	return out, others
}

// unfit says why the disk cannot be written at all.
func unfit(d wire.Disk, img *planning.Image) *wire.Finding {
	switch {
	case d.ReadOnly:
		return found("read_only")
	case !d.ID().Known():
		return found("unidentified")
	case img.SizeBytes > d.SizeBytes || d.SizeBytes-img.SizeBytes < planning.SeedBytes:
		return found("too_small", "size", plain.Bytes(d.SizeBytes), "needed", plain.Bytes(img.SizeBytes+planning.SeedBytes))
	case img.Sector != 0 && d.LogicalSector != 0 && d.LogicalSector != img.Sector:
		return otherSectors(d, img)
	}
	return nil
}

func otherSectors(d wire.Disk, img *planning.Image) *wire.Finding {
	return found("other_sectors", "sector", d.LogicalSector, "image_sector", img.Sector)
}

// reserved says why the disk is used only when it is named, given the spanning storage on it.
func reserved(d wire.Disk, rule *diskRule, storage string) *wire.Finding {
	switch {
	case planning.Removable(d) && !rule.Removable:
		return found("removable")
	case planning.Networked(d):
		return found("networked")
	case storage != "":
		return found("holds_spanning", "storage", storage)
	case d.Contents.Unreadable != "":
		return found("unreadable", "error", d.Contents.Unreadable)
	}
	return nil
}

// thisDisk is what cautions calls the only disk of a plan.
const thisDisk = "this disk"

// cautions returns the reasons of reserved as warnings for a named disk, given the spanning storage
// on it.
func cautions(d wire.Disk, called, storage string) (w []*wire.Finding) {
	if planning.Networked(d) {
		w = append(w, found("uses_networked", "disk", called))
	}
	if storage != "" {
		w = append(w, found("uses_spanning", "disk", called, "storage", storage))
	}
	if planning.Removable(d) {
		w = append(w, found("uses_removable", "disk", called))
	}
	if d.Contents.Unreadable != "" {
		w = append(w, found("uses_unreadable", "disk", called, "error", d.Contents.Unreadable))
	}
	return w
}

// spans names the larger storage that the disk is part of, or "". LVM, md and ZFS count as ordinary
// data if the agent found them confined to this disk.
func spans(d wire.Disk) string {
	if kinds := planning.SpanningKinds(d); len(kinds) > 0 {
		return kinds[0]
	}
	return ""
}

// bySize orders disks from the smallest, and those of one size always in the same way.
func bySize(a, b wire.Disk) int {
	return cmp.Or(cmp.Compare(a.SizeBytes, b.SizeBytes), strings.Compare(a.WWN+"/"+a.Serial, b.WWN+"/"+b.Serial), strings.Compare(a.Path, b.Path))
}

func disksWhere(disks []wire.Disk, holds func(wire.Disk) bool) (those []wire.Disk) {
	for _, d := range disks {
		if holds(d) {
			those = append(those, d)
		}
	}
	return those
}
