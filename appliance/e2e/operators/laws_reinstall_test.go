package operators

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// The third law. People approve whatever a review shows, so it is judged by what they had asked for.

// order is what a person has asked of a reinstall, before any client or rule could change it.
type order struct {
	named        []string // disks, by the request or the machine's record
	erasesOthers bool     // by the request or its preset
	erasesSets   bool     // by the request alone, or by the preset of an install
	isInstall    bool     // it may erase anything but a set
}

// noteOrders is called when a request has become a batch.
func (w *world) noteOrders(request types.BatchRequest, b types.Batch) {
	if request.Settings.OnlyErases() {
		return
	}
	for _, item := range b.Machines {
		if item.TaskID == "" {
			continue
		}
		m, asked := w.hostOf[item.MachineID].record(), request.Settings
		var preset types.Preset
		name := cmp.Or(request.Preset, m.Preset)
		if name != "" {
			w.read(anna, "GET /presets/"+name, nil, &preset)
		}
		o := order{named: []string{asked.Disk, m.Disk}, erasesSets: asked.OldData == fleet.EraseData,
			erasesOthers: asked.EraseOthers != "" || preset.EraseOthers != ""}
		if !request.Reinstall || w.lacksItsOSDisk(item.MachineID) {
			var task types.Task
			w.read(anna, "GET /tasks/"+item.TaskID, nil, &task)
			o = order{isInstall: true, erasesSets: task.Settings.OldData == fleet.EraseData}
		}
		for _, set := range asked.Data {
			o.named = append(o.named, set.Disks)
		}
		w.orders[item.TaskID] = o
	}
}

// lacksItsOSDisk is true of a spare, and after the OS volume was deleted. A reinstall then has the rules of an install.
func (w *world) lacksItsOSDisk(id string) (lacks bool) {
	w.leader().View(func(s *fleet.State) { lacks = s.Machine(id).Inherited != nil })
	return lacks
}

// judgeLoss is called before a task changes the first byte of these disks.
func (h *host) judgeLoss(task string, written []wire.PlanDisk) {
	o, isOrdered := h.orders[task]
	if !isOrdered {
		return
	}
	for _, d := range h.disks {
		isWritten := slices.ContainsFunc(written, func(p wire.PlanDisk) bool { return p.Serial == d.serial })
		switch {
		case d.contents.Blank():
		case o.isInstall:
			if isWritten && h.hasSetOf(d) && !o.erasesSets {
				h.fail("law 3: install %s of %s writes %s, whose set is to be kept", task, h.name, d)
			}
		case !isWritten:
			h.countSpared(d)
		case d.systemOf == h:
			h.count(reinstalled)
		case slices.Contains(o.named, d.serial) || h.record().Disk == d.serial:
			h.count(otherDataNamed)
		case h.hasSetOf(d) && o.erasesSets:
			h.count(setErased)
		case h.hasSetOf(d):
			h.fail("law 3: reinstall %s of %s writes %s, whose set is to be kept", task, h.name, d)
		case o.erasesOthers:
			h.count(otherDataEmptied)
		case strings.Contains(h.byIdentity[task], d.serial):
		default:
			h.fail("law 3: reinstall %s of %s writes %s, which holds other data and was not named", task, h.name, d)
		}
	}
}

// hasSetOf reports whether the disk belongs to a set in this machine. Without any of the disks that LPMOS
// has prepared, one that was added by hand is like any other data.
func (h *host) hasSetOf(d *disk) bool {
	return d.set != nil && slices.ContainsFunc(h.disks, func(other *disk) bool { return other.set == d.set && !other.byHand })
}

func (h *host) countSpared(d *disk) {
	switch {
	case h.hasSetOf(d) && d.byHand:
		h.count(grownSetKept)
	case h.hasSetOf(d):
		h.count(setKept)
	case d.systemOf != h:
		h.count(otherDataSpared)
	}
}
