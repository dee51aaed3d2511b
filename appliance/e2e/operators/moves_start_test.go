package operators

import (
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/ui/api/types"
)

// dryRun shows a person what an action would do, and puts that into the request. A script asks for none.
func (w *world) dryRun(p person, a *types.MachinesAction) (ok bool) {
	if p.script {
		return true
	}
	trial := *a
	trial.DryRun = true
	var out types.Outcomes
	if !w.read(p, "POST /machines/actions", trial, &out) {
		return false
	}
	a.Shown, a.Shutdowns = map[string]types.Effect{}, &out.Shutdowns
	for _, o := range out.Machines {
		if o.Effect != nil {
			a.Shown[o.MachineID] = *o.Effect
			w.say("%s is shown for %s: %s means %s; install %v", p.name, o.Name, a.Action, o.Effect.Power, o.Effect.Install)
		}
	}
	return len(a.Shown) > 0
}

// startConsent is what the dry run of a retry, a scan or a boot allows for one machine.
func startConsent(p person, a types.MachinesAction, machineID, subject string) consent {
	effect := a.Shown[machineID]
	return consent{by: p, subject: subject, shutdown: effect.ShutsDown(), askedRestart: a.Restart}
}

func (w *world) retry() {
	w.startTask("retry", func(m types.Machine) bool { return hasTask(m) && m.Phase != types.PhaseInstalled })
}

func (w *world) scan() {
	w.startTask("scan", func(m types.Machine) bool { return hasTask(m) && !slices.Contains(m.Actions, "install") })
}

// startTask retries or scans by the task's own route.
func (w *world) startTask(action string, fits func(types.Machine) bool) {
	p := w.somebody()
	m, ok := w.choose(p, fits)
	a := types.MachinesAction{Selection: types.Selection{Machines: []string{m.ID}}, Action: action, Restart: w.chance(60)}
	if !ok || !w.dryRun(p, &a) {
		return
	}
	request := fmt.Sprintf("POST /tasks/%s/%s?restart=%t", m.TaskID, action, a.Restart)
	if !p.script {
		request += fmt.Sprintf("&power=%s&shutdowns=%d", a.Shown[m.ID].Power, *a.Shutdowns)
	}
	w.click(func() {
		if w.send(p, request, nil, nil) {
			w.hostOf[m.ID].allow(startConsent(p, a, m.ID, m.TaskID))
		}
	})
}

func (w *world) retrySeveral() { w.startSeveral(types.MachinesAction{Action: "retry"}) }

func (w *world) scanSeveral() { w.startSeveral(types.MachinesAction{Action: "scan"}) }

func (w *world) bootSeveral() {
	w.startSeveral(types.MachinesAction{Action: "boot", Profile: pick(w, []string{"agent", "rescue"})})
}

func (w *world) startSeveral(a types.MachinesAction) {
	p := w.somebody()
	a.Selection, _ = w.several(p)
	a.Restart = w.chance(65)
	if !w.dryRun(p, &a) {
		return
	}
	w.click(func() {
		changed := w.act(p, a)
		for _, m := range w.look(p) {
			subject := m.TaskID
			if a.Action == "boot" {
				subject = oneTimeBoot
			}
			if changed[m.ID] {
				w.hostOf[m.ID].allow(startConsent(p, a, m.ID, subject))
			}
		}
	})
}
