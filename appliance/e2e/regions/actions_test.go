package regions

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const maxDevices = 8 // at a site, which keeps its range from running out

// act does some everyday things. Any request may be refused, unless the faults leave no excuse.
func (w *world) act(times int) {
	for range times {
		action := pick(w, []func(*site){w.plugInDevice, w.plugInDevice, w.rebootDevice, w.switchPower, w.switchPower, w.switchDeclared,
			w.reinstall, w.askWithoutApproving, w.lend, w.lend, func(*site) { w.skip(2 * jump) }})
		action(pick(w, w.sites))
		w.wait(w.between(0, 3*time.Second))
	}
}

func (w *world) addDevice(s *site) *device {
	if len(s.devices) >= maxDevices {
		w.say("%s is thrown away", s.devices[0].name)
		s.devices[0].turnOff()
		s.devices = s.devices[1:]
	}
	taken := pick(w, s.devices).address()
	d := w.newDevice(s)
	if w.chance(60) {
		d.hint = taken // as if it had been moved here from a site with the same subnet
	}
	w.say("%s is plugged in", d.name)
	d.plugIn()
	return d
}

func (w *world) plugInDevice(s *site) {
	d := w.addDevice(s)
	var sole *node
	w.locked(func() { sole = w.soleNode(s) })
	if sole == nil {
		return
	}
	w.await(fmt.Sprintf("%s, the only node of its LAN, to give %s an address", sole, d.name), lanSettles+20*time.Second, func() error {
		if !d.address().IsValid() {
			view, _ := sole.api.Cluster(w.ctx) // only for the message
			return fmt.Errorf("its alerts are %q", view.Alarms)
		}
		return nil
	})
	w.count(leasedBySoleNode)
}

// rebootDevice switches a device off, or on again. While it is off, only its lease protects its address.
func (w *world) rebootDevice(s *site) {
	i := slices.IndexFunc(s.devices, func(d *device) bool { return !d.isOn() })
	if i >= 0 {
		w.say("%s is switched on again", s.devices[i].name)
		s.devices[i].plugIn()
		return
	}
	d := pick(w, s.devices)
	w.say("%s is switched off", d.name)
	d.turnOff()
}

// emergency is a kind of action that root took at a node without quorum.
type emergency struct {
	nodeID, machineID string
}

// switchPower toggles a machine: through any node with quorum if its site is connected, else by emergency access.
func (w *world) switchPower(s *site) {
	w.awaitCalm()
	m := s.switched
	local := w.nodesWhere(func(n *node) bool { return n.site == s && isRunningMember(n) })
	usable := w.nodesWhere(func(n *node) bool { return w.shouldHaveQuorum(n) && n.skew.Load() == 0 })
	switch {
	case len(usable) > 0 && len(local) > 0 && !slices.ContainsFunc(local, func(n *node) bool { return !w.shouldHaveQuorum(n) }):
		w.toggle(m, pick(w, usable))
		w.count(powerWorked)
	case len(local) > 0 && !slices.ContainsFunc(local, w.shouldHaveQuorum):
		if len(usable) > 0 && w.chance(50) {
			w.tryPower(m, pick(w, usable), "status") // it must not go to another site instead
		}
		n := pick(w, local)
		w.toggle(m, n)
		w.emergencies[emergency{n.id, m.id}]++
		w.count(emergencyUsed)
	case len(usable) > 0:
		w.tryPower(m, pick(w, usable), "status")
		w.count(powerForLostSite)
	}
}

func (w *world) tryPower(m *machine, at *node, action string) bool {
	request := types.PowerRequest{Action: action}
	if action == "off" {
		request.Hard = true
		request.Shutdowns = new(1)
	}
	_, err := at.api.Power(w.ctx, m.id, request)
	w.say("root at %s asks for power %s of %s: %v", at, action, m.name, outcome(err))
	return err == nil
}

func outcome(err error) string {
	if err != nil {
		return err.Error()
	}
	return "accepted"
}

// toggle ends the story unless the machine changes its power.
func (w *world) toggle(m *machine, at *node) {
	want := onOff(!m.isOn())
	w.await(at.name+" to accept a power request", 30*time.Second, func() error {
		if !w.tryPower(m, at, want) {
			return errNotYet
		}
		return nil
	})
	w.await(fmt.Sprintf("%s to be switched %s", m.name, want), time.Minute, func() error {
		shown, err := at.api.Machine(w.ctx, m.id)
		if err != nil || onOff(m.isOn()) != want || shown.Power.Doing != "" {
			return errors.Join(err, fmt.Errorf("it is %s, and %s shows %+v", onOff(m.isOn()), at, shown.Power))
		}
		return nil
	})
}

// switchDeclared starts a machine that has never netbooted, so nothing but its record tells its site.
func (w *world) switchDeclared(s *site) {
	s.declared.turnOff()
	w.tryPower(s.declared, w.connectedMember(), "on")
}

// connectedMember is a node that probably has quorum. Other nodes would take a request as emergency access.
func (w *world) connectedMember() *node {
	w.awaitCalm()
	if len(w.nodesWhere(w.shouldHaveQuorum)) == 0 {
		w.clearFaults()
	}
	return pick(w, w.nodesWhere(w.shouldHaveQuorum))
}

// tidy cancels whatever an earlier fault has left of the machine's batches and tasks.
func (w *world) tidy(m *machine, at *node) {
	shown, err := at.api.Machine(w.ctx, m.id)
	if err != nil || shown.TaskID == "" {
		return
	}
	task, err := at.api.Task(w.ctx, shown.TaskID)
	if err != nil || !task.StartedAt.IsZero() || !task.FinishedAt.IsZero() {
		return
	}
	task, err = at.api.CancelTask(w.ctx, task.ID)
	w.say("root at %s cancels the task of %s: %s", at, m.name, outcome(err))
	if err == nil && task.StartedAt.IsZero() {
		w.locked(func() { m.approvals = nil })
		w.wait(2 * time.Second) // its agent may leave, and then a plan has to include the restart
	}
}

// reinstall approves a rollout of one machine, which ends with a health check.
func (w *world) reinstall(s *site) { _, _ = w.tryReinstall(s.server, w.someRunningMember()) }

func (w *world) tryReinstall(m *machine, at *node) (batch types.Batch, err error) {
	defer func() { w.say("root at %s reinstalls %s: %s", at, m.name, outcome(err)) }()
	w.tidy(m, at)
	settings := fleet.Settings{Image: imageName, Disk: "smallest"}
	roll := &types.Roll{AtATime: 1, Ready: readyURL, WithinSeconds: int(approvalLife.Seconds())}
	review, err := at.api.PlanBatch(w.ctx, types.BatchRequest{Selection: types.Selection{Machines: []string{m.id}}, Settings: settings, Restart: true, Roll: roll})
	if err != nil {
		return batch, err
	}
	if problem := review.Machines[0].Problem; problem != "" {
		return batch, errors.New(problem)
	}
	given := &approval{expires: w.now().Add(approvalLife)}
	w.locked(func() { m.approvals = append(m.approvals, given) })
	batch, err = at.api.CreateBatch(w.ctx, types.NewBatch{Settings: settings, Roll: review.Roll, BatchApproval: types.ApprovalOf(review.Machines)})
	w.locked(func() {
		switch {
		case err == nil:
			given.taskID = batch.Machines[0].TaskID
		case client.StatusOf(err)/100 == 4: // otherwise it may be in the log all the same
			given.expires = time.Time{}
		}
	})
	return batch, err
}

// askWithoutApproving leaves a machine in the agent with a plan that nobody approves.
func (w *world) askWithoutApproving(s *site) {
	m, at := s.server, w.someRunningMember()
	w.tidy(m, at)
	_, err := at.api.CreateTask(w.ctx, types.TaskRequest{MachineID: m.id, Settings: fleet.Settings{Image: imageName, Disk: "smallest"}})
	w.say("root at %s asks to install %s, and approves nothing: %s", at, m.name, outcome(err))
	if err == nil {
		m.turnOff()
		w.locked(func() { m.netbootNext = true })
		m.powerOn()
		w.count(leftUnapproved)
	}
}

// lend allocates the site's pooled machine, or returns it.
func (w *world) lend(s *site) {
	if w.now().After(s.pooled.heldUntil) {
		w.allocate(s, pick(w, []time.Duration{2 * time.Hour, 12 * time.Hour, 5 * 24 * time.Hour}))
		return
	}
	w.giveBack(s.pooled, w.someRunningMember())
}

func (w *world) allocate(s *site, length time.Duration) {
	m, at := s.pooled, w.someRunningMember()
	if w.now().Before(m.heldUntil) {
		return
	}
	asked := w.now()
	request := types.AllocationRequest{Count: 1, Purpose: "tests", Key: fmt.Sprint(asked.UnixNano())}
	request.Seconds = int(length.Seconds())
	got, err := at.api.Allocate(w.ctx, s.poolName(), request)
	w.say("root at %s allocates %s for %s: %s", at, m.name, length, outcome(err))
	if err != nil {
		return
	}
	until := got.Machines[0].Pool.Allocation.Until
	if until.Sub(asked.Add(length)).Abs() > 2*time.Minute {
		w.abort("the allocation ends at %s, want %s", w.clock(until), w.clock(asked.Add(length)))
	}
	w.locked(func() { m.heldUntil = until })
	w.count(allocated)
}

func (w *world) giveBack(m *machine, at *node) {
	w.locked(func() { m.heldUntil = time.Time{} }) // even a request that seems to fail may take effect
	_, err := at.api.Return(w.ctx, m.id, "")
	w.say("root at %s returns %s: %s", at, m.name, outcome(err))
}
