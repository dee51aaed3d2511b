package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// choice is the disk that a plan erases, with its notes and warnings.
type choice struct {
	disk            wire.Disk
	notes, warnings []string
}

// chooseDisk finds the disk to erase. Naming a disk gives that disk or an error. A rule (by default,
// the smallest that fits) skips disks that are removable, unreadable, on a storage network or part
// of storage that spans disks. Read-only and indistinguishable disks are never written.
// Below LevelConsent its errors can end up in the audit, so they cannot be reworded there (level3_audit.go).
// takenWhole reports whether a plan that installs on the disk erases all of the storage that it is part of.
func chooseDisk(disks []wire.Disk, want string, img *planning.Image, takenWhole func(wire.Disk) bool) (choice, error) {
	rule, err := parseDiskRule(want)
	if err != nil {
		return choice{}, err
	}
	disks, paths := onePath(disks)
	named := slices.DeleteFunc(slices.Clone(disks), func(d wire.Disk) bool { return !isNamed(d, want) })
	if len(named) > 1 {
		return choice{}, refusal.Field("disk", "%d disks of this machine answer to %q; give the other of serial and WWN", len(named), want)
	}
	if len(named) == 0 && rule == nil {
		return choice{}, refusal.Field("disk", "no disk of this machine has serial, WWN or path %q; it has %s", want, ListDisks(disks))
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
	var fit []wire.Disk
	var why []string
	twins := map[wire.DiskID]int{}
	for _, d := range disks {
		twins[d.ID()]++
	}
	for _, d := range disks {
		if rule == nil && !isNamed(d, want) || rule != nil && !rule.takes(d) {
			continue
		}
		reason := unfit(d, img)
		if reason == "" && twins[d.ID()] > 1 {
			reason = "another disk has the same serial, WWN and size, so they could be mistaken for each other"
		}
		if reason == "" && rule != nil {
			reason = reserved(d, rule, spansBeyond(d))
		}
		if reason != "" {
			why = append(why, fmt.Sprintf("%s %s: %s", d.Name, d.ID(), reason))
			continue
		}
		fit = append(fit, d)
	}
	if len(fit) == 0 {
		return choice{}, noDisk(want, rule, img, why, disks)
	}
	c := choice{}
	if rule == nil {
		c.disk, c.warnings = fit[0], cautions(fit[0], spansBeyond(fit[0]))
	} else {
		slices.SortStableFunc(fit, rule.order)
		c.disk = fit[0]
		if note := rule.explain(want, c.disk, len(fit)); note != "" {
			c.warnings = append(c.warnings, note)
		}
	}
	c.explainIdentity(len(disks), paths)
	return c, nil
}

// explainIdentity says so if the disk is known only by its place, or has several paths. The machine has
// that many disks.
func (c *choice) explainIdentity(disks int, paths map[string][]string) {
	if id := c.disk.ID(); id.Path != "" {
		known := fmt.Sprintf("disk %s has neither a serial number nor a WWN: it is identified by where it is attached (%s) and by its size", c.disk.Name, id.Path)
		if disks == 1 {
			c.notes = append(c.notes, known)
		} else {
			c.warnings = append(c.warnings, known)
		}
	}
	if others := paths[c.disk.Name]; len(others) > 0 {
		c.notes = append(c.notes, fmt.Sprintf("%s and %s are paths to one disk, which is written through one of them", c.disk.Name, strings.Join(others, ", ")))
	}
}

// noDisk says why none can be taken.
func noDisk(want string, rule *diskRule, img *planning.Image, why []string, disks []wire.Disk) error {
	what := "no disk can take image " + img.Name
	switch {
	case want == "":
	case rule == nil:
		what = fmt.Sprintf("disk %q cannot take image %s", want, img.Name)
	case len(why) == 0:
		return refusal.New(refusal.Conflict, "no disk of this machine matches %q; it has %s", want, ListDisks(disks))
	default:
		what = fmt.Sprintf("no disk that matches %q can take image %s", want, img.Name)
	}
	if len(why) > 0 {
		what += " (" + strings.Join(why, "; ") + ")"
	}
	return refusal.New(refusal.Conflict, "%s", what)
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
	others = map[string][]string{}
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
func unfit(d wire.Disk, img *planning.Image) string {
	switch {
	case d.ReadOnly:
		return "read-only"
	case !d.ID().Known():
		return "has neither serial nor WWN, and its agent does not say where it is attached: restart the machine"
	case img.SizeBytes > d.SizeBytes || d.SizeBytes-img.SizeBytes < planning.SeedBytes:
		return fmt.Sprintf("too small: %s, needs %s", plain.Bytes(d.SizeBytes), plain.Bytes(img.SizeBytes+planning.SeedBytes))
	case img.Sector != 0 && d.LogicalSector != 0 && d.LogicalSector != img.Sector:
		return otherSectors(d, img)
	}
	return ""
}

func otherSectors(d wire.Disk, img *planning.Image) string {
	return fmt.Sprintf("has sectors of %d bytes, the image is made for %d", d.LogicalSector, img.Sector)
}

// reserved says why the disk is used only when it is named, given the spanning storage on it.
func reserved(d wire.Disk, rule *diskRule, storage string) string {
	switch {
	case planning.Removable(d) && !rule.Removable:
		return "removable; name it to use it"
	case planning.Networked(d):
		return "on a storage network, where other machines may use it; name it to use it"
	case storage != "":
		return "holds " + storage + "; name it to use it"
	case d.Contents.Unreadable != "":
		return "could not be read (" + d.Contents.Unreadable + "); name it to use it"
	}
	return ""
}

// cautions returns the reasons of reserved as warnings for a named disk, given the spanning storage
// on it.
func cautions(d wire.Disk, storage string) (w []string) {
	if planning.Networked(d) {
		w = append(w, "this disk is on a storage network, where other machines may use it")
	}
	if storage != "" {
		w = append(w, "this disk holds "+storage+", which may span other disks")
	}
	if planning.Removable(d) {
		w = append(w, "this disk is removable")
	}
	if d.Contents.Unreadable != "" {
		w = append(w, "the contents of this disk could not be read: "+d.Contents.Unreadable)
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

// isNamed reports whether the words name this disk: by its serial number, its WWN, or
// what udev calls it below /dev/disk.
func isNamed(d wire.Disk, want string) bool {
	if want == "" {
		return false
	}
	if strings.EqualFold(d.Serial, want) || strings.EqualFold(d.WWN, want) || strings.EqualFold(d.Path, want) {
		return true
	}
	if path, ok := strings.CutPrefix(want, "/dev/disk/by-path/"); ok {
		return d.Path != "" && path == d.Path
	}
	id, ok := strings.CutPrefix(want, "/dev/disk/by-id/")
	if !ok {
		return false
	}
	p := planning.PlanDisk(d)
	if path, err := planning.DiskPath(&p); err == nil && path == want {
		return true
	}
	// ata-MODEL_SERIAL, nvme-MODEL_SERIAL, scsi-SVENDOR_MODEL_SERIAL (60-persistent-storage.rules)
	return d.Serial != "" && strings.HasSuffix(id, "_"+strings.ReplaceAll(d.Serial, " ", "_"))
}

// bySize orders disks from the smallest, and those of one size always in the same way.
func bySize(a, b wire.Disk) int {
	return cmp.Or(cmp.Compare(a.SizeBytes, b.SizeBytes), strings.Compare(a.WWN+"/"+a.Serial, b.WWN+"/"+b.Serial), strings.Compare(a.Path, b.Path))
}
