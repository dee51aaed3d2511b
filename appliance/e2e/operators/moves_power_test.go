package operators

import (
	"cmp"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func cuts(action string) bool { return action == "off" || action == "cycle" }

func starts(action string) bool { return action == "on" || action == "cycle" }

func (w *world) power() {
	p := w.somebody()
	m, ok := w.choose(p, anyMachine)
	if !ok {
		return
	}
	request := types.PowerRequest{Action: pick(w, []string{"on", "off", "cycle", "cycle", "status"})}
	request.Hard = cuts(request.Action) && w.chance(25)
	request.Netboot = starts(request.Action) && w.chance(25)
	if !p.script {
		request.Shutdowns = shutdownsOf(cuts(request.Action))
	}
	if !p.script && starts(request.Action) {
		request.Erases = (&types.Effect{Install: m.ApprovedInstall}).ErasedPlan()
		request.CancelInstall = m.ApprovedInstall != nil && w.chance(30)
	}
	c := consent{by: p, action: request.Action, shutdown: cuts(request.Action) && !p.script,
		installShown: m.ApprovedInstall != nil && !request.CancelInstall}
	w.click(func() {
		approved := w.approvedInstalls()
		if !w.send(p, "POST /machines/"+m.ID+"/power", request, nil) || request.Action == "status" {
			return
		}
		if request.CancelInstall && approved[m.ID] != "" {
			w.hostOf[m.ID].cancelled(approved[m.ID])
		}
		c.installShown = c.installShown || p.hasJustRead(approved[m.ID]) || w.waitsForTurn(m.ID)
		w.hostOf[m.ID].allowRequest(c)
	})
}

func (w *world) powerSeveral() {
	p := w.somebody()
	selection, ticked := w.several(p)
	action := pick(w, []string{"on", "off", "cycle"})
	a := types.MachinesAction{Selection: selection, Action: "power_" + action}
	if !w.dryRun(p, &a) {
		return
	}
	a.CancelInstall = !p.script && starts(action) && w.chance(30)
	w.click(func() {
		approved := w.approvedInstalls()
		changed := w.act(p, a)
		for _, m := range ticked {
			if !changed[m.ID] {
				continue
			}
			if a.CancelInstall && approved[m.ID] != "" {
				w.hostOf[m.ID].cancelled(approved[m.ID])
			}
			effect := a.Shown[m.ID]
			installShown := effect.Install != nil && !a.CancelInstall
			w.hostOf[m.ID].allowRequest(consent{by: p, action: action, shutdown: effect.ShutsDown(),
				installShown: installShown || p.hasJustRead(approved[m.ID]) || w.waitsForTurn(m.ID)})
		}
	})
}

// approvedInstalls returns the task or one-time boot that a start would carry out, by machine id.
func (w *world) approvedInstalls() map[string]string {
	subjects := map[string]string{}
	for _, m := range w.look(anna) {
		if m.ApprovedInstall != nil {
			subjects[m.ID] = cmp.Or(m.ApprovedInstall.TaskID, oneTimeBoot)
		}
	}
	return subjects
}

// waitsForTurn reports whether only a rollout can start the machine's install. Its turn may come during a user's reboot.
func (w *world) waitsForTurn(id string) (waits bool) {
	w.leader().View(func(s *fleet.State) {
		t := s.Task(cmp.Or(s.Machine(id), fleet.NoMachine).TaskID)
		waits = t != nil && t.WaitsForTurn
	})
	return waits
}

// hasJustRead reports whether a script knows of an approved install. It cannot send back what it has seen,
// and a plain power-on is how it has always begun an install. So LPMOS cannot hold it to anything, and the
// scripts that are played here read the list right before they ask.
func (p person) hasJustRead(approvedInstall string) bool { return p.script && approvedInstall != "" }
