package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// carryOut takes the machine's request from its current step to the end.
func (j *job) carryOut(ctx context.Context) {
	outcome, err := j.run(ctx, *j.m.Power.Request)
	if bmc.IsBIOSJob(err) && j.m.Power.Request.IsForJob() {
		outcome, err = "not rebooted, because a POST has already started the BIOS job", nil
	}
	if bmc.IsBIOSJob(err) && j.m.Power.Request.For != "" {
		outcome, err = j.runAfterBIOSJob(ctx)
	}
	j.disconnect()
	if j.followSwap(ctx, err) { // the request goes on at the new address
		return
	}
	if ctx.Err() != nil || errors.Is(err, errOvertaken) { // a node that stops leaves the request to its successor
		_ = plain.Sleep(ctx, j.waits.status) // spare the BMC if the log takes no entries
		return
	}
	end := fleet.NotePower{Step: fleet.PowerDone, Problem: j.problemOf(err), Outcome: outcome}
	for j.note(ctx, end) != nil && plain.Sleep(ctx, j.waits.status) == nil { // starting over could repeat a refused password
	}
}

func (j *job) run(ctx context.Context, r fleet.PowerRequest) (outcome string, err error) {
	switch {
	case r.Switches() && j.yields():
		return "", errOvertaken
	case r.Step == fleet.PowerNetboot:
		j.reading = j.m.Power.PowerReading
		return j.awaitNetboot(ctx)
	case !j.method().Can.Read:
		return j.wakeUp(ctx, r)
	}
	if r.AgentLeft {
		j.awaitLastContact(ctx)
	}
	if err := j.reach(ctx); err != nil {
		return "", err
	}
	switch r.Action {
	case fleet.PowerStatus:
		return "", nil
	case fleet.PowerIdentify, fleet.PowerIdentifyOff:
		return "", j.driver.Identify(ctx, r.Action == fleet.PowerIdentify)
	case fleet.PowerOff:
		return "powered off", j.powerOff(ctx, r)
	}
	if r.Step == fleet.PowerCheck && !r.StuckSince.IsZero() && !j.isOn() {
		return "not rebooted, because the machine was powered off meanwhile", nil
	}
	j.hasPlace = r.Step > fleet.PowerCheck || j.m.Power.Shutdown != fleet.NoShutdown
	if r.Action == fleet.PowerOn && r.Step == fleet.PowerCheck {
		if err := j.awaitShutdown(ctx); err != nil {
			return "", err
		}
	}
	if r.Step == fleet.PowerCheck && j.isOn() {
		switch {
		case r.AgentLeft && !j.m.Protected && j.reading.Verified && j.heardFromAgent():
			r.Hard = true // only the agent ran, and it is restarting anyway
		case j.agentWillDo(ctx, r):
			return "", nil
		case r.Action == fleet.PowerOn:
			return "already powered on; not rebooted", nil
		default:
			if err := j.prepareRestart(ctx, r); err != nil {
				return "", err
			}
		}
	}
	if r.AgentLeft && r.Action == fleet.PowerOn && r.Step == fleet.PowerCut && j.isOn() {
		// The previous leader may have cut the power already, and somebody may have started the machine since.
		// Nobody has approved a shutdown, so the cut is not repeated.
		if _, err := j.awaitReading(ctx, j.waits.change, func() bool { return !j.isOn() }); err != nil {
			return "", err
		}
	} else if r.Step < fleet.PowerQueue {
		if err := j.powerOff(ctx, r); err != nil {
			return "", err
		}
	}
	if err := j.powerOn(ctx, r); err != nil || !r.Netboot {
		return "powered on", err
	}
	j.disconnect()
	return j.awaitNetboot(ctx)
}

func (j *job) heardFromAgent() bool { return j.since(j.Contact(j.m.ID)).Abs() < j.waits.agent }

// awaitLastContact waits for news of an agent that has just left. If it spoke to another node, the log brings its
// request sooner than that node's list of contacts.
func (j *job) awaitLastContact(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, j.waits.contact)
	defer cancel()
	for !j.heardFromAgent() {
		if plain.Sleep(ctx, j.waits.scan) != nil {
			return
		}
	}
}

// agentWillDo reports whether the network boot is wanted only to get the agent running, which it is.
func (j *job) agentWillDo(ctx context.Context, r fleet.PowerRequest) bool {
	if r.For == "" || !j.m.RunsAgent() {
		return false
	}
	return r.Action == fleet.PowerOn || j.agentAnswers(ctx)
}

// prepareRestart leaves a system running until it is known that the BMC takes the network boot, and it
// is nearly the machine's turn.
func (j *job) prepareRestart(ctx context.Context, r fleet.PowerRequest) error {
	if err := j.tryOverride(ctx, r); err != nil {
		return err
	}
	if j.hasPlace {
		return nil
	}
	select {
	case <-j.places:
	case <-time.After(j.waits.status):
		j.disconnect()
		if err := j.step(ctx, fleet.PowerCheck); err != nil { // shows that it waits
			return err
		}
		if err := j.await(ctx, j.places); err != nil {
			return err
		}
		if err := j.reach(ctx); err != nil {
			return err
		}
	}
	j.hasPlace = true
	return nil
}

// tryOverride returns the errors that would also come after the shutdown. Some BMCs take the override only while
// the machine is off, so others do not count.
func (j *job) tryOverride(ctx context.Context, r fleet.PowerRequest) error {
	limit := j.waits.trial
	if j.usesMedium(r) {
		limit = j.waits.persist // on a Dell it is a job
		err := j.keepTrying(ctx, limit, func() error { return j.insertMedium(ctx) })
		if err != nil && !r.NetbootOptional {
			return err
		}
	}
	trial, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := j.override(trial, r)
	if slices.Contains([]bmc.Kind{bmc.KindOverride, bmc.KindMedium, bmc.KindPassword}, bmc.KindOf(err)) {
		return err
	}
	return nil
}

// agentAnswers tells a waiting agent from one that has hung or was replaced by the machine's system.
func (j *job) agentAnswers(ctx context.Context) bool {
	last := j.Contact(j.m.ID)
	for end := time.Now().Add(j.waits.agent); time.Now().Before(end); {
		if plain.Sleep(ctx, j.waits.scan) != nil || j.Contact(j.m.ID).After(last) {
			return true
		}
	}
	return false
}

// powerOn sets the network boot before it waits for its turn, so that a BMC that ignores it is named at once.
func (j *job) powerOn(ctx context.Context, r fleet.PowerRequest) error {
	if j.isOn() { // by the previous leader, or by hand
		return nil
	}
	if err := j.step(ctx, max(r.Step, fleet.PowerQueue)); err != nil {
		return err
	}
	if r.Netboot && !j.usesMedium(r) {
		j.noteSecureBoot(ctx)
		j.readBootEntries(ctx)
	}
	if err := j.insistOnOverride(ctx, r); err != nil {
		return err
	}
	soon, cancel := context.WithTimeout(ctx, j.waits.override) // neither the session nor the override would last longer
	defer cancel()
	if j.awaitTurn(soon) != nil {
		j.disconnect()
		if err := j.awaitTurn(ctx); err != nil {
			return err
		}
		if err := j.reach(ctx); err != nil || j.isOn() {
			return err
		}
		if err := j.insistOnOverride(ctx, r); err != nil {
			return err
		}
	}
	if j.Booting != nil {
		j.Booting(j.m.ID)
	}
	return j.start(ctx, r)
}

func (j *job) start(ctx context.Context, r fleet.PowerRequest) error {
	if err := j.noteStep(ctx, fleet.NotePower{Step: fleet.PowerStart, BootEntries: j.bootEntries}); err != nil {
		return err
	}
	lapses := time.Now().Add(j.waits.override)
	repeated := false
	return j.keepTrying(ctx, j.waits.persist, func() error {
		if repeated && !j.isOn() && time.Now().After(lapses) {
			if err := j.insistOnOverride(ctx, r); err != nil {
				return err
			}
			lapses = time.Now().Add(j.waits.override)
		}
		repeated = true
		return j.change(ctx, bmc.On, j.waits.change)
	})
}

// insistOnOverride sets the network boot of a machine that is off.
func (j *job) insistOnOverride(ctx context.Context, r fleet.PowerRequest) error {
	err := j.keepTrying(ctx, j.waits.persist, func() error {
		if j.isOn() { // by hand
			return nil
		}
		return j.override(ctx, r)
	})
	onlyThatFails := bmc.MayPass(err) && j.reading.State == fleet.PowerOff
	if r.NetbootOptional && onlyThatFails {
		return nil
	}
	return err
}

// awaitTurn waits until the machine may be powered on.
func (j *job) awaitTurn(ctx context.Context) error {
	if !j.hasPlace {
		if err := j.await(ctx, j.places); err != nil {
			return err
		}
		j.hasPlace = true
	}
	return j.await(ctx, j.turns)
}

func (j *job) await(ctx context.Context, turns <-chan struct{}) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-turns:
		return nil
	}
}

func (j *job) override(ctx context.Context, r fleet.PowerRequest) error {
	if j.usesMedium(r) {
		return j.bootMediumOnce(ctx, r)
	}
	if !r.Netboot || !j.method().Can.Netboot {
		return nil
	}
	err := j.driver.NetbootOnce(ctx, bootModeOf(j.m))
	e, ok := errors.AsType[*bmc.Error](err)
	switch {
	case !ok || e.Kind != bmc.KindOverride:
		return err
	case r.NetbootOptional:
		return nil
	}
	action := fleet.PowerOn
	if j.isOn() {
		action = fleet.PowerCycle
	}
	return &bmc.Error{Kind: e.Kind, Text: e.Text, Hint: e.Hint + " To boot the machine anyway: lpmos machine power " + j.m.Name + " " + action}
}

// bootModeOf is what the machine has reported, or else what its label says.
func bootModeOf(m *fleet.Machine) bmc.BootMode {
	firmware := m.Labels["firmware"]
	if m.Inventory != nil {
		firmware = m.Inventory.Firmware.Mode
	}
	switch firmware {
	case "uefi":
		return bmc.ModeUEFI
	case "bios":
		return bmc.ModeBIOS
	}
	return bmc.ModeUnknown
}

// reach logs in if it has to, and reads the state.
func (j *job) reach(ctx context.Context) error {
	return j.keepTrying(ctx, j.waits.persist, func() error { return j.refresh(ctx) })
}

func (j *job) refresh(ctx context.Context) error {
	if j.driver == nil {
		return j.connect(ctx)
	}
	return j.read(ctx)
}

// keepTrying is the one place that repeats a step after an error that may pass. Before each repeat it reads
// the state, and so checks again whose BMC answers. It gives up no sooner than the limit, except that a
// request that has not begun to switch waits only for a BMC that says when to come back.
func (j *job) keepTrying(ctx context.Context, limit time.Duration, try func() error) error {
	start := time.Now()
	err := try()
	for pause := j.waits.status; bmc.MayPass(err); pause = min(2*pause, 5*j.waits.status) {
		asked, spent := bmc.RetryAfter(err), time.Since(start)
		invited := asked > 0 && spent+asked <= j.waits.invited
		if spent >= limit || (!j.hasBegunSwitching() && !invited) {
			return err
		}
		if plain.Sleep(ctx, min(max(pause, asked), limit-spent)) != nil {
			return ctx.Err()
		}
		err = j.refresh(ctx)
		if err == nil {
			err = try()
		}
	}
	return err
}

// hasBegunSwitching reports whether giving up could leave the machine down, or on its way there.
func (j *job) hasBegunSwitching() bool {
	r := j.m.Power.Request
	return r.Switches() && (r.Step > fleet.PowerCheck || j.m.Power.OwesStart())
}

// change is the only place that switches a BMC, and waits for the result. The step has to be in the log before.
func (j *job) change(ctx context.Context, action bmc.Action, limit time.Duration) error {
	err := j.driver.Power(ctx, action)
	doubt, _ := errors.AsType[*bmc.Error](err)
	if err != nil && (doubt == nil || !doubt.Toggled) {
		return err
	}
	done := func() bool { return j.isOn() == (action == bmc.On) }
	inTime, err := j.awaitReading(ctx, limit, func() bool { return done() || endsWait(action, j.status.Undone) })
	switch {
	case err != nil || done():
		return err
	case inTime:
		return j.status.Undone
	}
	still := fmt.Sprintf("the machine is still %s after %.0f s", j.reading.State, limit.Seconds())
	command := "command"
	if action == bmc.SoftOff {
		command = "shutdown"
	}
	doubt = cmp.Or(j.status.Undone, doubt)
	if doubt != nil {
		return &bmc.Error{Kind: fleet.ProblemTimeout, Text: doubt.Text + ", and " + still, Hint: doubt.Hint}
	}
	return &bmc.Error{Kind: fleet.ProblemTimeout, Text: "the BMC accepted the " + command + ", but " + still, Hint: "Check the machine's power supplies and the BMC log."}
}

// endsWait reports whether an action that the BMC has given up, if it has, is no longer worth waiting for.
// A system may still follow a shutdown that the BMC has lost patience with.
func endsWait(action bmc.Action, undone *bmc.Error) bool {
	if undone == nil || undone.Toggled {
		return false
	}
	return action != bmc.SoftOff || undone.Kind == bmc.KindNoShutdown || bmc.MayPass(undone)
}

// awaitReading reads the power until the condition holds, or the limit has passed.
func (j *job) awaitReading(ctx context.Context, limit time.Duration, holds func() bool) (inTime bool, err error) {
	end := time.Now().Add(limit)
	for pause := j.waits.scan; plain.Sleep(ctx, pause) == nil; pause = j.waits.status {
		if err := j.reach(ctx); err != nil {
			return false, err
		}
		if holds() {
			return true, nil
		}
		if time.Now().After(end) {
			return false, nil
		}
	}
	return false, ctx.Err()
}

// awaitNetboot waits for the only proof of a network boot: the machine's own request.
func (j *job) awaitNetboot(ctx context.Context) (outcome string, err error) {
	if err := j.step(ctx, fleet.PowerNetboot); err != nil {
		return "", err
	}
	since := j.m.Power.Request.StartedAt
	if j.m.BootsByVirtualMedia() && j.m.HasBMC() {
		return "", j.awaitMediumBoot(ctx, since)
	}
	for j.since(since) < j.waits.netboot && plain.Sleep(ctx, j.waits.status) == nil {
		fromDisk := false
		for _, mac := range j.m.IDs.MACs {
			firmware, system := j.Asked(mac, since)
			if firmware {
				return fleet.NetbootBegun, nil
			}
			fromDisk = fromDisk || system
		}
		if fromDisk {
			p := fleet.BootedFromDisk()
			return "", &bmc.Error{Kind: bmc.Kind(p.Kind), Text: p.Text, Hint: p.Hint}
		}
	}
	did, hint := "was powered on", "Check the console. Make sure that PXE boot is enabled on the NIC and that the cabling and VLAN are correct."
	if j.reading.Protocol == bmc.Redfish {
		hint = "Check the cabling and VLAN, and that PXE is enabled on the cabled NIC: lpmos machine bios " + j.m.Name +
			" pxe nicboot. To boot without PXE: lpmos machine set " + j.m.Name + " --boots-by virtual-media"
	}
	if !j.m.HasBMC() {
		did, hint = "was sent a Wake-on-LAN packet", "If the machine is running, reboot it. Otherwise, enable Wake-on-LAN in the firmware and put network boot first in the boot order."
	}
	return "", &bmc.Error{Kind: fleet.ProblemNetboot, Hint: hint,
		Text: fmt.Sprintf("the machine %s, but did not boot from the network within %.0f minutes", did, j.waits.netboot.Minutes())}
}
