package operators

import (
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

// In these sequences, install --follow and erase --follow run while machines are plugged in, rebooted and changed.

const (
	blankWritten      milestone = "a blank machine was written unattended"
	confirmedWritten  milestone = "a machine with data was written after its name was typed"
	dataSkipped       milestone = "a machine with data was skipped for lack of a terminal"
	takenBesidePrompt milestone = "a blank machine was taken while a question was open"
	installedInAgent  milestone = "an installed server was in the agent while a command followed"
	changeRefused     milestone = "an approval was refused because the machine had changed since its review"
	followLimitMet    milestone = "a command took as many machines as it was allowed"
	erasedThenTaken   milestone = "an install took an erased machine"
	usedPCRequested   milestone = "a known machine with data booted the agent because a command followed"
)

func TestRandomFollowers(t *testing.T) { playFollowers(t, sequencesOf(t, usual/3)) }

func playFollowers(t *testing.T, sequences int) {
	playAll(t, sequences, usual/3, (*world).plugIn, map[milestone]int{blankWritten: 20, confirmedWritten: 10, dataSkipped: 10,
		takenBesidePrompt: 3, installedInAgent: 20, changeRefused: 10, followLimitMet: 10, erasedThenTaken: 2, usedPCRequested: 3})
}

// afternoon is a world in which commands follow.
type afternoon struct {
	*world
	followers []*follower
	approvals map[string]followerApproval // by task ID
}

func (w *world) plugIn() {
	w.hosts = []*host{w.newHost(1), w.newHost(2)}
	w.setUp()
	w.seeThrough(w.installPreset)
	if w.chance(50) { // or most approvals would only wait for a second person
		w.twoPeople = false
		w.must(anna, "PUT /policy", types.PolicyRequest{ApprovalCap: 10, ApprovalWindowMinutes: 1, SecondApprover: "cap"})
	}
	a := &afternoon{world: w, approvals: map[string]followerApproval{}}
	w.beforeWrite = a.judgeFollowedWrite
	w.beforeRequestedBoot = a.judgeRequestedBoot
	for range 3 + w.random.IntN(3) {
		w.hosts = append(w.hosts, w.newPC())
	}
	moves := []func(){a.powerOnPC, a.powerOnPC, a.powerOnPC, a.powerOnPC, a.rebootServer, a.rebootServer, a.claimOne, a.restartPC,
		w.pressButton, w.changeDisks, w.replaceSystem, w.protect, w.putBack, w.cancel, w.installBatch, w.approveBatch}
	moves = append(moves, pick(w, []func(){w.loseLeader, w.restore, w.changePreset, a.interrupt}))
	for step := range 30 {
		if step == 2 {
			a.startFollower(pick(w, []string{"erase", "erase", "install"}))
		}
		if step == 12 {
			a.startFollower("install")
		}
		pick(w, moves)()
		w.wait(w.between(time.Second, 20*time.Second))
		w.judgeViews()
		if w.failure != "" {
			return
		}
	}
	for _, f := range a.followers {
		f.stop()
	}
	w.wait(3 * time.Minute)
}

// newPC returns a machine that is off, and that LPMOS has never seen.
func (w *world) newPC() *host {
	h := w.newHost(len(w.hosts) + 1)
	h.netbootFirst = true
	if w.chance(45) {
		h.wipeAll()
	}
	return h
}

func (h *host) wipeAll() {
	for _, d := range h.disks {
		d.wipe()
	}
}

// reenterAgent is a reboot into the agent that is over before any command can notice.
func (h *host) reenterAgent() {
	h.boot++
	h.startedBy = nil
	h.startAgent()
}

func (a *afternoon) powerOnPC() {
	h := pick(a.world, a.hosts[2:])
	if h.stage == off {
		a.say("somebody plugs in %s", h.name)
		h.startedBy = nil
		h.start()
	}
}

func (a *afternoon) restartPC() {
	h := pick(a.world, a.hosts[2:])
	if h.stage == inSystem || h.stage == inAgent {
		a.say("somebody restarts %s", h.name)
		h.startedBy = nil
		h.start()
	}
}

// rebootServer has an installed server boot the agent. Its disks may even look blank, as behind a reset controller.
func (a *afternoon) rebootServer() {
	h := pick(a.world, a.hosts)
	if h.stage != inSystem || h.record().Installed == nil {
		return
	}
	if a.chance(50) {
		h.wipeAll()
	}
	a.say("the installed server %s reboots into the agent", h.name)
	h.reenterAgent()
	if slices.ContainsFunc(a.followers, func(f *follower) bool { return f.isRunning }) {
		a.count(installedInAgent)
	}
}

func (a *afternoon) claimOne() { a.claim(pick(a.world, a.hosts)) }

// claim adopts a machine or adds it to a pool.
func (a *afternoon) claim(h *host) {
	id := h.record().ID
	switch {
	case id == "":
	case a.chance(50):
		a.send(anna, "PUT /machines/"+id, types.MachineRecord{BootsBy: new("disk")}, nil)
	default:
		a.listPool([]*host{h})
	}
}

func (a *afternoon) interrupt() {
	if len(a.followers) > 0 {
		a.say("somebody presses Ctrl-C")
		pick(a.world, a.followers).stop()
	}
}

// disturb is what happens between a command's last look at a machine and its approval.
func (a *afternoon) disturb(h *host) {
	switch n := a.random.IntN(100); {
	case n < 15 && h.stage == inAgent:
		h.fillDisk()
		h.reenterAgent()
	case n < 25 && h.letsIn(): // LPMOS learns of this only after the approval
		h.fillDisk()
	case n < 33:
		a.claim(h)
	case n < 40:
		a.say("the approval is delayed on the network")
		delay := a.between(time.Second, 2*time.Minute)
		a.mu.Unlock()
		time.Sleep(delay)
		a.mu.Lock()
	}
}
