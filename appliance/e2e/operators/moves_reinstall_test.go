package operators

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// installPreset gives machines something to lose.
func (w *world) installPreset() {
	request := types.BatchRequest{Preset: "files", Restart: true}
	if w.chance(25) {
		request.Preset = "web"
	}
	w.ask(request)
}

func (w *world) reinstall() {
	request := types.BatchRequest{Reinstall: true, Restart: !w.inRush || w.chance(70)}
	if w.chance(35) {
		request.Preset = pick(w, presets)
	}
	if w.chance(30) {
		request.Settings.EraseOthers = wire.EraseQuick
	}
	if w.chance(15) {
		request.Settings.OldData = pick(w, []fleet.OldData{fleet.KeepData, fleet.EraseData, fleet.EraseData})
	}
	w.ask(request)
}

// ask makes the request for all machines, or for one with a disk named, on the command line or through the API.
func (w *world) ask(request types.BatchRequest) {
	p := w.human()
	for _, m := range w.look(p) {
		request.Machines = append(request.Machines, m.ID)
	}
	if len(request.Machines) == 0 {
		return
	}
	if w.chance(20) {
		id := pick(w, request.Machines)
		request.Machines = []string{id}
		serial := pick(w, w.hostOf[id].disks).serial
		if w.chance(70) {
			request.Settings.Disk = serial
		} else {
			request.Settings.Data = []fleet.DataDisks{{Disks: serial, Mount: "/backup"}}
		}
	}
	w.maybeNextBoot(p, &request)
	if w.chance(40) {
		w.typeBatch(p, request)
	} else {
		w.sendBatch(p, request)
	}
}

// typeBatch is a tired person at the command line, who confirms whatever number a dry run has come to.
func (w *world) typeBatch(p person, request types.BatchRequest) {
	args := commandFor(request)
	anyContents := w.wantsAnyContents(p)
	if anyContents {
		args = append(args, "--any-contents")
	}
	var trial, review types.Review
	if !w.lpmos(p, "", append(args, "--dry-run")...).received("POST /batches/plan", &trial) {
		return
	}
	out := w.lpmos(p, "", append(args, fmt.Sprint("--confirm=", numberToConfirm(trial)))...)
	out.received("POST /batches/plan", &review)
	_, rows := w.tick(p, review, request.Restart)
	chooseAnyContents(rows, anyContents)
	w.noteNextBoot(request, rows)
	var b types.Batch
	if !out.received("POST /batches", &b) {
		return
	}
	w.allowBatch(p, b, request.Restart, rows)
	w.noteOrders(request, b)
	if request.Reinstall {
		w.count(reinstallTyped)
	}
}

func commandFor(request types.BatchRequest) []string {
	args := []string{"install", "--erase-data"}
	if request.Reinstall {
		args[0] = "reinstall"
	}
	if request.Restart {
		args = append(args, "--restart")
	}
	if request.NextBoot {
		args = append(args, "--next-boot", fmt.Sprintf("--within=%ds", request.WithinSeconds))
	}
	add := func(flag, value string) {
		if value != "" {
			args = append(args, flag+"="+value)
		}
	}
	add("--preset", request.Preset)
	add("--disk", request.Settings.Disk)
	add("--erase-others", string(request.Settings.EraseOthers))
	add("--old-data", string(request.Settings.OldData))
	for _, set := range request.Settings.Data {
		add("--data", "disks="+set.Disks+" mount="+set.Mount)
	}
	return append(args, request.Machines...)
}

// numberToConfirm counts the disks, and the machines that are shut down before their disks are known.
func numberToConfirm(review types.Review) (n int) {
	for _, row := range review.Machines {
		switch {
		case row.Problem != "":
		case row.PlanHash != "":
			n += len(disksOfRow(row))
		case row.Start.Change() == fleet.ChangeRestart:
			n++
		}
	}
	return n
}
