package operators

import (
	"fmt"
	"reflect"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// agent stands for the agent together with the node that answers it. It asks to install whenever its
// task is approved, and leaves it to the rules to refuse.
type agent struct {
	session  string
	reported time.Time // zero if a report is due
	left     time.Time // when it last restarted the machine for a one-time boot
}

// idleTime is how long a machine without a task stays in the agent.
const idleTime = 5 * time.Minute

func (h *host) startAgent() {
	h.enter(inAgent)
	h.agent = agent{session: fmt.Sprintf("%064x", h.serials.Add(1))}
	h.poll()
}

func (h *host) report() {
	result, err := h.propose(fleet.ReportMachine{NewID: h.newID("m"), RegionID: "dc1", BootID: h.agent.session[32:],
		SessionHash: h.agent.session, MAC: h.mac, BootMAC: h.mac, Inventory: h.inventory()})
	if err != nil {
		return
	}
	h.say("%s reports", h.name)
	h.agent.reported = time.Now()
	h.contact.Heard(result.(*fleet.Machine).ID, time.Now())
}

func (h *host) poll() {
	h.next(time.Second, 25*time.Second, func() {
		if h.stage == inAgent {
			h.poll()
		}
	})
	var m *fleet.Machine
	var t *fleet.Task
	var boot fleet.BootDecision
	h.leader().View(func(s *fleet.State) {
		m, boot = s.MachineBySession(h.agent.session), s.BootAt(h.mac, time.Now())
		if m != nil {
			t = s.Task(m.TaskID)
		}
	})
	if m == nil || h.agent.reported.IsZero() {
		h.report()
		return
	}
	h.contact.Heard(m.ID, time.Now())
	idle := m.Installed != nil || t != nil || time.Since(h.agent.reported) > idleTime
	switch {
	case t != nil && t.Open():
		h.follow(t)
	case boot.Action == fleet.BootOnce:
		h.agent.left = time.Now()
		h.leaveAgent()
	case boot.Action == fleet.BootAgent && m.NextBoot != nil && m.NextBoot.WantsBoot():
		h.report()
	case boot.Action == fleet.BootLocal && idle:
		h.leaveAgent()
	}
}

func (h *host) leaveAgent() {
	if _, err := h.propose(fleet.LeaveAgent{SessionHash: h.agent.session}); err == nil {
		h.start()
	}
}

func (h *host) follow(t *fleet.Task) {
	if t.InAdvance {
		h.report()
		return
	}
	if t.Status != wire.StatusApproved {
		return
	}
	d := h.disk(t.Plan.Erase.Serial)
	if d == nil || !reflect.DeepEqual(d.Contents, t.Plan.Erase.Contents) {
		h.finish(t, &wire.TaskError{Code: wire.CodePlanMismatch, Message: "the disk is not as planned"})
		return
	}
	if _, err := h.propose(fleet.StartInstall{TaskID: t.ID, Generation: t.Generation, PlanHash: t.PlanHash, SessionHash: h.agent.session}); err != nil {
		return
	}
	h.enter(writing)
	h.judgeWrite(d, t.Plan.Image.Name)
	d.Contents = wire.Contents{}
	h.contact.Heard(t.MachineID, time.Now())
	h.next(26*time.Second, 35*time.Second, func() { h.endWrite(t, d) })
}

func (h *host) endWrite(t *fleet.Task, d *wire.Disk) {
	h.contact.Heard(t.MachineID, time.Now())
	if h.chance(10) {
		h.finish(t, &wire.TaskError{Code: "write_failed", Message: "the disk reported an error"})
	} else {
		marker := &wire.Marker{MachineID: t.MachineID, TaskID: t.ID, Generation: t.Generation, Image: t.Plan.Image.Digest}
		d.Contents = wire.Contents{Table: "gpt", OS: "Debian 12", Partitions: partitions(), Marker: marker}
		h.phone = t.PhoneToken
		if h.finish(t, nil) {
			h.count(installed)
			h.start()
			return
		}
	}
	h.enter(inAgent)
	h.agent.reported = time.Time{}
	h.poll()
}

// finish reports whether the result was accepted.
func (h *host) finish(t *fleet.Task, failure *wire.TaskError) bool {
	h.agent.reported = time.Time{}
	if failure == nil {
		last := fleet.AdvanceItem{TaskID: t.ID, Generation: t.Generation, Progress: wire.Progress{Stage: wire.StageConfiguring, Percentage: 95}}
		_, _ = h.propose(fleet.Advance{Items: []fleet.AdvanceItem{last}}) // if this fails, so does the next
	}
	_, err := h.propose(fleet.FinishInstall{TaskID: t.ID, Generation: t.Generation, SessionHash: h.agent.session, Error: failure})
	return err == nil
}
