package operators

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	outageReported     milestone = "an outage reached the webhook"
	outageCleared      milestone = "an outage was cleared"
	outageInWorkflow   milestone = "a server with an open task had an outage"
	outageWhileOff     milestone = "an outage lasted although the BMC reported the power as off"
	outageBehindReuse  milestone = "a server had an outage while another host answered at its address"
	outageWhilePolled  milestone = "a server had an outage while a script read its power state"
	outageAcrossTerms  milestone = "an outage outlasted a leader"
	powerOffNoticed    milestone = "a power-off that LPMOS had not ordered was a notice"
	slowBootTolerated  milestone = "a routine boot took several minutes"
	secondApprovalTold milestone = "a server that waited for another approval reached the webhook"
	slowUserDataListed milestone = "user data that did not end was listed"
	rackLostPower      milestone = "a running server lost its power together with the nodes"
	nodeUnplugged      milestone = "the node's cable was out"
	pathBroken         milestone = "only the leader could not reach the servers or the receiver"
	probeLost          milestone = "a single probe was lost"
)

func TestRandomFaults(t *testing.T) { playFaults(t, sequencesOf(t, usual/5)) }

func playFaults(t *testing.T, sequences int) {
	playAll(t, sequences, usual/5, (*world).sufferFaults, map[milestone]int{
		outageReported: 70, outageCleared: 40, outageInWorkflow: 15, outageWhileOff: 20, outageBehindReuse: 10, outageWhilePolled: 10,
		outageAcrossTerms: 15, powerOffNoticed: 30, slowBootTolerated: 30, secondApprovalTold: 3, slowUserDataListed: 1,
		rackLostPower: 10, nodeUnplugged: 20, pathBroken: 15, probeLost: 30})
}

// sufferFaults starts with routine work, which must send no failure. Then servers fail while people go on working.
func (w *world) sufferFaults() {
	w.newRoll(3)
	m := w.startMonitoring()
	w.wait(detectionTime) // a shutdown before the first reading of its BMC counts as a power cut

	w.userDataOf = func(h *host) userData { return userData{result: fleet.UserDataOK, takes: h.between(0, 3*time.Minute)} }
	jobs := []func(*host){m.reinstallAndWait, m.rollOutAndWait, m.restartAndWait, m.shutDownOvernight, m.rejectPlan, m.killNode,
		m.shutDownAfterRestart}
	for range 2 {
		if w.chance(40) {
			pick(w, []func(*host){m.killNode, m.loseProbes, m.breakPath})(pick(w, w.hosts))
		}
		pick(w, jobs)(pick(w, w.hosts))
		m.awaitService()
	}
	m.inRoutine = false

	w.userDataOf = func(h *host) userData {
		if h.chance(30) {
			return userData{result: fleet.UserDataRunning}
		}
		return randomUserData(h)
	}
	w.disksFail = func(h *host) bool { return h.chance(10) }
	if w.chance(30) {
		w.must(anna, "PUT /machines/"+w.hosts[0].mac, types.MachineRecord{BMC: new("")})
		w.hosts[0].truth.bmcTroubleAt = never
	}
	faults := []func(*host){m.hang, m.hang, m.hang, m.cutPower, m.cutPower, m.cutPowerWithBMC, m.cutPowerWithBMC, m.breakOS, m.reboot,
		m.reuseAddress, m.reuseAddress, m.pollPower, m.fillDisks, m.failBMC, m.restartDetectors, m.changeLeader,
		m.cutRackPower, m.killNode, m.unplugNode, m.unplugNode, m.breakPath, m.loseProbes}
	work := []func(*host){m.reinstall, m.reinstall, m.reinstall, m.rollOut, m.planInstall, m.erase, m.bootRescue, m.usePool, m.decide, m.decide,
		m.switchPower, m.switchPower, m.pressPowerButton, m.toggleService, m.repair, m.repair}
	if w.chance(40) { // while most servers still run
		pick(w, []func(*host){m.cutRackPower, m.unplugNode})(nil)
		w.wait(w.between(0, 5*time.Minute))
	}
	for step := 0; step < 22 && w.failure == ""; step++ {
		pick(w, pick(w, [][]func(*host){faults, work}))(pick(w, w.hosts))
		w.wait(w.between(0, pick(w, []time.Duration{20 * time.Second, 2 * time.Minute, 5 * time.Minute})))
	}
	w.say("everybody leaves")
	w.wait(18 * time.Minute)
}

// run is a person who works on these machines, and confirms whatever is asked.
func (m *monitoring) run(line string, hosts ...*host) *run {
	touch := func() {
		for _, h := range hosts {
			h.truth.touchedAt = time.Now()
		}
	}
	touch()
	defer touch()
	return m.lpmosConfirming(anna, strings.Fields(line), nil)
}

// sometimes returns each of the flags at random.
func (m *monitoring) sometimes(flags ...string) string {
	return " " + strings.Join(slices.DeleteFunc(flags, func(string) bool { return m.chance(30) }), " ")
}

func (m *monitoring) awaitService() {
	isDown := func(h *host) bool { return h.stage != inSystem || !h.firstBoot.ended }
	for start := time.Now(); slices.ContainsFunc(m.hosts, isDown) && m.failure == ""; m.wait(20 * time.Second) {
		if time.Since(start) > 3*time.Minute {
			m.count(slowBootTolerated)
		}
		if time.Since(start) > time.Hour {
			m.fail("a routine job has not brought the servers back")
		}
	}
}

func (m *monitoring) awaitStage(h *host, wanted stage) {
	for start := time.Now(); h.stage != wanted && m.failure == ""; m.wait(10 * time.Second) {
		if time.Since(start) > time.Hour {
			m.fail("%s is %s after a routine job, want %s", h.name, h.stage, wanted)
		}
	}
}

func (m *monitoring) mustRun(line string) {
	if out := m.run(line); out.err != nil {
		m.fail("%s: %v", line, out.err)
	}
}

func (m *monitoring) reinstallAndWait(h *host) {
	m.mustRun("reinstall " + h.name + " --restart --erase-data --any-contents")
	m.awaitStage(h, writing)
}

func (m *monitoring) rollOutAndWait(*host) {
	m.mustRun("reinstall web-1 web-2 --restart --erase-data --any-contents --at-a-time 1")
	m.awaitStage(m.hosts[1], writing)
}

func (m *monitoring) restartAndWait(h *host) {
	if m.chance(50) {
		m.askPower(h, "cycle")
	} else {
		m.askPower(h, "off")
		m.awaitStage(h, off)
		m.wait(m.between(0, 5*time.Minute))
		m.askPower(h, "on")
	}
	m.awaitStage(h, inFirmware)
}

func (m *monitoring) shutDownOvernight(h *host) {
	m.wait(max(0, noticeTime-time.Since(h.truth.servingSince))) // otherwise, its next boot continues an unanswered one
	m.say("%s shuts itself down, and is powered on at its BMC later", h.name)
	h.stop()
	m.wait(m.between(3*time.Minute, 6*time.Minute))
	h.start()
	m.wait(detectionTime)
}

// rejectPlan has LPMOS reboot a server out of the agent.
func (m *monitoring) rejectPlan(h *host) {
	m.planInstall(h)
	m.askPower(h, "cycle")
	m.awaitStage(h, inAgent)
	m.wait(m.between(time.Minute, 11*time.Minute))
	m.mustRun("task reject " + h.name)
}

func (m *monitoring) hang(h *host) {
	if h.stage != off {
		h.boot++
		h.enter(hung)
	}
}

func (m *monitoring) breakOS(h *host) {
	m.say("the OS of %s will hang at every boot", h.name)
	h.truth.hangsAtBoot = true
}

func (m *monitoring) repair(h *host) {
	m.say("somebody repairs %s", h.name)
	h.truth.hangsAtBoot = false
	h.fault = healthy
	if h.stage == hung || h.stage == off {
		h.truth.touchedAt = time.Now()
		h.start()
	}
}

func (m *monitoring) reboot(h *host) {
	if h.stage == inSystem {
		m.say("%s reboots", h.name)
		h.start()
	}
}

func (m *monitoring) cutPower(h *host) {
	m.say("%s loses its power", h.name)
	h.stop()
}

func (m *monitoring) cutPowerWithBMC(h *host) {
	m.say("%s and its BMC lose their power", h.name)
	h.stop()
	h.fault = silent
	m.after(m.between(30*time.Second, 6*time.Minute), func() {
		m.say("the power of %s returns", h.name)
		h.fault = healthy
		if h.stage == off && h.chance(30) {
			h.start()
		}
	})
}

func (m *monitoring) failBMC(h *host) {
	h.fault = pick(m.world, faults)
	m.say("the BMC of %s %s", h.name, h.fault)
}

// reuseAddress is a router that gives the lease of a dead server to another host.
func (m *monitoring) reuseAddress(h *host) {
	if in := h.record().Installed; h.stage == inSystem && in != nil && in.Address != "" {
		m.hang(h)
		m.say("another host takes the address of %s", h.name)
		h.truth.addressReused = true
	}
}

func (m *monitoring) pollPower(h *host) {
	m.say("a script starts reading the power state of %s", h.name)
	end := time.Now().Add(8 * time.Minute)
	var poll func()
	poll = func() {
		h.truth.polledAt = time.Now()
		m.call(script, "POST /machines/"+h.mac+"/power", types.PowerRequest{Action: "status"}, nil)
		if time.Now().Before(end) {
			m.after(m.between(10*time.Second, 20*time.Second), poll)
		}
	}
	poll()
	if m.chance(50) {
		m.hang(h)
	}
}

// fillDisks makes a reinstall stop for another approval.
func (m *monitoring) fillDisks(h *host) {
	if h.stage == inSystem {
		h.addPartition()
		m.run("reinstall "+h.name+" --restart", h)
	}
}

func (m *monitoring) reinstall(h *host) {
	m.run("install "+h.name+" --image "+image+" --disk smallest --erase-data"+m.sometimes("--restart", "--any-contents", "--fast-boot"), h)
}

func (m *monitoring) rollOut(*host) {
	m.run("reinstall web-1 web-2 web-3 --restart --erase-data --any-contents --at-a-time 1", m.hosts...)
}

func (m *monitoring) planInstall(h *host) {
	m.run("task create --machine "+h.name+" --image "+image+" --disk smallest", h)
}

func (m *monitoring) erase(h *host) {
	if m.chance(40) {
		m.run("erase "+h.name+m.sometimes("--restart", "--any-contents"), h)
	}
}

func (m *monitoring) bootRescue(h *host) {
	h.truth.touchedAt = time.Now()
	m.send(anna, "POST /machines/"+h.mac+"/boot", types.BootRequest{Profile: string(fleet.ProfileMemtest), Restart: m.chance(60)}, nil)
}

// usePool takes a server through the erase of a pool, an allocation and its return.
func (m *monitoring) usePool(h *host) {
	member := h.record().Pool
	h.truth.touchedAt = time.Now()
	switch {
	case member == nil && m.chance(60):
	case member == nil || member.Unapproved:
		var review types.Review
		if m.listPool([]*host{h}) && m.read(anna, "GET /pools/lab/review", nil, &review) {
			m.send(anna, "POST /pools/lab/approve", types.ApprovalOf(review.Machines), nil)
		}
	case member.Held() == nil:
		m.run("machine allocate --pool lab --for tests --until 1d --image "+image+" --disk smallest", h)
	default:
		m.run("machine return "+h.name, h)
	}
}

func (m *monitoring) decide(h *host) {
	m.run(pick(m.world, []string{"task cancel", "task reject", "task retry", "batch approve --erase-data", "batch resume", "batch cancel"})+
		" "+h.name, m.hosts...)
}

func (m *monitoring) switchPower(h *host) {
	m.askPower(h, pick(m.world, []string{"on", "off", "cycle"}))
}

func (m *monitoring) askPower(h *host, action string) {
	if m.send(anna, "POST /machines/"+h.mac+"/power", types.PowerRequest{Action: action, Shutdowns: shutdownsOf(cuts(action))}, nil) {
		h.truth.touchedAt = time.Now()
		h.truth.askedFor, h.truth.askedOffAt = action, time.Time{}
		if action == "off" {
			h.truth.askedOffAt = time.Now()
		}
		h.truth.noteOrderedOff()
	}
}

func (m *monitoring) pressPowerButton(h *host) {
	m.say("somebody presses the power button of %s", h.name)
	h.truth.touchedAt = time.Now()
	h.start()
}

func (m *monitoring) toggleService(h *host) {
	reason := "technician inside"
	if h.truth.outOfService {
		reason = ""
	}
	if m.send(anna, "PUT /machines/"+h.mac, types.MachineRecord{OutOfService: &reason}, nil) {
		h.truth.outOfService = reason != ""
		h.truth.serviceChangedAt = time.Now()
		h.truth.parked = h.truth.parked || h.stage == off
		h.truth.dealtWith()
	}
}
