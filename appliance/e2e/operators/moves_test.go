package operators

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// chooseMoves leaves some moves out of each sequence, so that the others meet more often.
func (w *world) chooseMoves() (moves []func(*world)) {
	for _, m := range []struct {
		weight int
		move   func(*world)
	}{
		{5, (*world).install}, {4, (*world).installBatch}, {6, (*world).approve}, {3, (*world).approveBatch},
		{3, (*world).cancel}, {1, (*world).cancelBatch}, {1, (*world).cancelSeveral}, {1, (*world).deleteTask},
		{2, (*world).retry}, {1, (*world).retrySeveral}, {2, (*world).scan}, {1, (*world).scanSeveral},
		{3, (*world).bootOnce}, {1, (*world).bootSeveral},
		{5, (*world).power}, {2, (*world).powerSeveral},
		{1, (*world).protect}, {1, (*world).takeOutOfService}, {2, (*world).putBack}, {1, (*world).forget}, {1, (*world).setUpBMC},
		{1, (*world).backUp}, {1, (*world).restore}, {1, (*world).loseLeader}, {1, (*world).loseLeaderAtNextStep},
		{2, (*world).breakBMC}, {2, (*world).mendBMCs}, {2, (*world).pressButton}, {1, (*world).replaceSystem},
		{1, (*world).stepIn}, {2, (*world).reinstall}, {1, (*world).changeDisks}, {1, (*world).changeRecords}, {1, (*world).fetchCertificate},
		{1, (*world).useDisks},
	} {
		if w.chance(80) {
			moves = append(moves, slices.Repeat([]func(*world){m.move}, m.weight)...)
		}
	}
	return moves
}

func (w *world) setPolicy() {
	life := 5 + w.random.IntN(6)
	policy := types.PolicyRequest{ApprovalCap: 2, ApprovalWindowMinutes: 10, SecondApprover: pick(w, []string{"never", "never", "cap", "always"}),
		ApprovalLifeMinutes: life, PowerGapSeconds: new(pick(w, []int{1, 10, 60})), SoftOffSeconds: new(pick(w, []int{0, 60, 120, 120}))}
	w.approvalLife, w.twoPeople = time.Duration(life)*time.Minute, policy.SecondApprover == "always"
	w.withScripts = w.chance(40)
	if !w.withScripts { // scripts are refused by default; under this policy they would shut machines down unasked
		policy.ConfirmShutdowns = shared.ConfirmInteractive
	}
	w.must(anna, "PUT /policy", policy)
}

func (w *world) declare(h *host) bool {
	return w.send(anna, "PUT /machines/"+h.mac, types.MachineRecord{Name: h.name, BMC: &h.bmcAddress}, nil)
}

// setUpBMC adds a forgotten machine again, and sets the password of its BMC.
func (w *world) setUpBMC() {
	h := pick(w, w.hosts)
	if w.declare(h) {
		w.send(anna, "PUT /machines/"+h.mac+"/bmc", types.BMCChange{Password: new("secret")}, nil)
	}
}

func (w *world) protect() { w.protectOne(anyMachine) }

func (w *world) protectOne(fits func(types.Machine) bool) {
	p := w.somebody()
	m, ok := w.choose(p, fits)
	approved := w.approvedTask(m)
	if ok && w.send(p, "POST /machines/"+m.ID+"/protect", nil, nil) && !m.Protected {
		w.hostOf[m.ID].protected(approved)
	}
}

func (w *world) takeOutOfService() { w.takeOneOutOfService(anyMachine) }

func (w *world) takeOneOutOfService(fits func(types.Machine) bool) {
	p := w.somebody()
	m, ok := w.choose(p, fits)
	approved := w.approvedTask(m)
	if ok && w.send(p, "PUT /machines/"+m.ID, types.MachineRecord{OutOfService: new("technician inside")}, nil) {
		w.hostOf[m.ID].outOfService(approved)
	}
}

// stepIn is somebody who sees a machine go down in a restart or an erase, and wants it left alone.
func (w *world) stepIn() {
	isDown := func(h *host) bool { return h.inCycle() || (h.begun != "" && (h.stage == off || h.stage == inFirmware)) }
	if !slices.ContainsFunc(w.hosts, isDown) {
		return
	}
	fits := func(m types.Machine) bool { return isDown(w.hostOf[m.ID]) }
	if w.chance(50) {
		w.protectOne(fits)
	} else {
		w.takeOneOutOfService(fits)
	}
}

func (w *world) putBack() {
	for _, m := range w.look(anna) {
		if m.Protected {
			w.send(anna, "POST /machines/"+m.ID+"/unprotect", nil, nil)
		}
		if m.OutOfService != "" {
			w.send(anna, "PUT /machines/"+m.ID, types.MachineRecord{OutOfService: new("")}, nil)
		}
	}
}

func (w *world) forget() {
	p := w.somebody()
	m, ok := w.choose(p, anyMachine)
	if !ok {
		return
	}
	h := w.hostOf[m.ID]
	named := w.needingAPerson()[h]
	if w.send(p, "DELETE /machines/"+m.ID, nil, nil) {
		h.forgotten(named)
	}
}

func (w *world) cancel() {
	w.cancelOne(func(m types.Machine) bool {
		return m.NextBoot != nil || (hasTask(m) && m.Phase != types.PhaseInstalled)
	})
}

func (w *world) cancelOne(fits func(types.Machine) bool) {
	p := w.somebody()
	m, ok := w.choose(p, fits)
	if !ok {
		return
	}
	request, subject := "POST /tasks/"+m.TaskID+"/cancel", m.TaskID
	if m.NextBoot != nil {
		request = "DELETE /machines/" + m.ID + "/boot"
		if m.NextBoot.Profile != installer {
			subject = oneTimeBoot
		}
	}
	w.click(func() {
		if w.send(p, request, nil, nil) {
			w.hostOf[m.ID].cancelled(subject)
		}
	})
}

func (w *world) cancelBatch() {
	p := w.somebody()
	id, ok := w.chooseBatch(p, "cancel")
	var b types.Batch
	if !ok || !w.send(p, "POST /batches/"+id+"/cancel", nil, &b) {
		return
	}
	for _, item := range b.Machines {
		if item.TaskID != "" {
			w.hostOf[item.MachineID].cancelled(item.TaskID)
		}
	}
}

func (w *world) cancelSeveral() {
	p := w.somebody()
	selection, ticked := w.several(p)
	changed := w.act(p, types.MachinesAction{Selection: selection, Action: "cancel"})
	for _, m := range ticked {
		if changed[m.ID] {
			w.hostOf[m.ID].cancelled(m.TaskID)
			w.hostOf[m.ID].end(oneTimeBoot)
		}
	}
}

func (w *world) deleteTask() {
	p := w.somebody()
	m, ok := w.choose(p, hasTask)
	if ok && w.send(p, "DELETE /tasks/"+m.TaskID, nil, nil) {
		w.hostOf[m.ID].cancelled(m.TaskID)
	}
}

// act does one thing to a selection, and returns the ids of the machines that it has changed.
func (w *world) act(p person, a types.MachinesAction) map[string]bool {
	var out types.Outcomes
	w.send(p, "POST /machines/actions", a, &out)
	changed := map[string]bool{}
	for _, o := range out.Machines {
		w.say("    %s: %s %s", o.Name, o.Result, o.Problem)
		changed[o.MachineID] = o.Result == "changed"
	}
	return changed
}
