package operators

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/types"
)

// routine has people finish one job after the other. In a rush, few machines live long enough to be installed,
// changed and installed again.
func (w *world) routine() {
	w.say("the routine begins")
	w.clearUp()
	w.seeThrough(w.installPreset)
	for range 3 {
		if w.failure != "" {
			return
		}
		for range w.random.IntN(2 * len(w.hosts)) {
			w.changeDisks()
		}
		w.useDisks()
		for range w.random.IntN(3) {
			pick(w, []func(){w.changeRecords, w.changeRecords, w.changeRecords, w.restore})()
			w.wait(w.between(time.Second, 5*time.Second))
		}
		w.fetchCertificate()
		w.seeThrough(pick(w, []func(){w.reinstall, w.reinstall, w.reinstall, w.erase}))
		w.fetchCertificate()
	}
}

func (w *world) erase() {
	p := w.human()
	request := types.BatchRequest{Restart: true}
	request.Selection, _ = w.several(p)
	request.Settings.Erase = wire.EraseClear
	w.sendBatch(p, request)
}

// seeThrough begins a job, and approves whatever it asks for until it is done or has taken too long.
func (w *world) seeThrough(begin func()) {
	if w.chance(15) {
		w.backUp()
	}
	begin()
	for range 7 {
		busy := w.busyMachines()
		if len(busy) == 0 {
			break
		}
		for _, m := range busy {
			if m.Phase == types.PhaseWaiting {
				w.decide(anna, m.TaskID, true, true)
				w.decide(bert, m.TaskID, true, true)
			}
		}
		w.wait(w.between(40*time.Second, 80*time.Second))
		if w.chance(20) {
			w.stepIn()
		}
	}
	w.clearUp()
	w.wait(w.between(time.Second, 2*time.Minute))
}

func (w *world) busyMachines() []types.Machine {
	busy := []types.Phase{types.PhaseWaiting, types.PhaseQueued, types.PhaseInstalling, types.PhaseErasing, types.PhaseLost}
	return slices.DeleteFunc(w.look(anna), func(m types.Machine) bool { return !hasTask(m) || !slices.Contains(busy, m.Phase) })
}

// clearUp frees the machines for the next job.
func (w *world) clearUp() {
	w.putBack()
	for _, m := range w.look(anna) {
		isFree := !hasTask(m) || slices.Contains(m.Actions, "install")
		if !isFree && w.send(anna, "POST /tasks/"+m.TaskID+"/cancel", nil, nil) {
			w.hostOf[m.ID].cancelled(m.TaskID)
		}
	}
}
