package fleet

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func oneOf[T any](t *rapid.T, label string, values ...T) T {
	return rapid.SampledFrom(values).Draw(t, label)
}

// rackStart leads to two machines that run the agent, of which one person may install one.
func rackStart() []Body {
	return []Body{debian(), RaiseLevel{Level: Level}, PutNode{Node{ID: "n1", Level: Level}}, claim("n1", "1", "4"), report("b1"), rackReport(2, sda()),
		PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Minute, SecondApprover: SecondOverCap}}
}

// anyStart begins most sequences at the newest level.
func anyStart(t *rapid.T) []Body {
	switched := append(rackStart(), PutBMC{MachineID: "m1", Address: new("10.0.9.1")}, LeaveAgent{SessionHash: "s-b1"})
	return oneOf(t, "start", rackStart(), []Body{debian()}, switched, rackStart()[:2])
}

// signed names the actor of the commands that store one, and have no field for it.
func signed(t *rapid.T, c Command) Command {
	switch c.Body.(type) {
	case CreateBatch, DecideBatch, ApproveRAID, RequestAgent:
		c.Actor, c.ActorRole = oneOf(t, "actor", "ann", "bob"), people.Admin
	}
	return c
}

// anyRackBody is anyBody for records, batches, presets and webhooks.
func anyRackBody(t *rapid.T, r *rig) Body {
	m, name := oneOf(t, "machine", append(r.s.Machines(), &Machine{})...), oneOf(t, "name", "a", "b")
	switch rapid.IntRange(0, 10).Draw(t, "rack kind") {
	case 10:
		return anyCheckBody(t, m, name)
	case 0, 4:
		return anyBatchBody(t, r)
	case 1, 5:
		return PutMachines{[]MachineEdit{anyEdit(t, m.ID, fmt.Sprint("d", r.index)), anyEdit(t, "", fmt.Sprint("e", r.index))}}
	case 2, 3:
		if rapid.IntRange(0, 3).Draw(t, "about an account") == 0 {
			return anyAccountBody(t, r, m)
		}
		return nextOfMachine(r, m)
	case 6:
		if rapid.Bool().Draw(t, "reserves") {
			entry := Reservation{MachineID: m.ID, MAC: oneOf(t, "card", mac1, mac2, m.AddressCard()), Address: oneOf(t, "reserved", "10.0.0.2", "10.0.0.200", "")}
			return PutReservations{NodeID: "n1", Changes: []Reservation{entry}}
		}
		return ServeAddresses{NodeID: oneOf(t, "node", "n1", "n2"), Addresses: []string{m.IP(), "10.0.0.2"}}
	case 7:
		return NotePresence{[]Presence{{MachineID: m.ID, TaskID: m.TaskID, UnseenSince: oneOf(t, "unseen", r.at, time.Time{}),
			OtherMAC: oneOf(t, "other MAC", false, true)}, {MachineID: m.ID, TaskID: m.TaskID, Outage: true, BootedAt: m.Monitoring.BootedAt}}}
	case 8:
		return oneOf[Body](t, "preset", PutPreset{Preset: Preset{Name: name}}, PutPreset{Preset: Preset{Name: name, Default: true}},
			PutPreset{Preset: Preset{Name: name}, DefaultAsGiven: true}, DeletePreset{name})
	}
	return oneOf[Body](t, "webhook", PutWebhook{Name: name}, DeleteWebhook{name}, ChooseEvents{name, []string{"failures"}},
		NoteDelivery{Name: name, Delivered: r.index, Skipped: oneOf[uint64](t, "skipped", 0, 1, 99)})
}

func anyEdit(t *rapid.T, machine, fresh string) MachineEdit {
	return MachineEdit{MachineID: machine, NewID: fresh,
		Name:         oneOf(t, "name", "", "", "web1", "web2"),
		Serial:       oneOf(t, "serial", "", "", "A", "B"),
		MACs:         oneOf(t, "macs", nil, nil, []string{mac2}, []string{nthMAC(3)}, []string{mac2, mac1}),
		Address:      oneOf(t, "address", nil, new("10.0.0.2"), new("10.0.0.200/24"), new("10.0.0.1"), new("")),
		DHCP:         oneOf(t, "dhcp", nil, nil, map[string]string{"mtu": "9000"}, map[string]string{"mtu": ""}),
		OutOfService: oneOf(t, "out of service", nil, new(""), nil, new("fan")),
		OnlyTheseIDs: oneOf(t, "only these ids", false, false, true),
		OnlyNew:      oneOf(t, "only new", false, false, true),
	}
}

// anyBatchBody approves what a review would show, so that most of it is accepted.
func anyBatchBody(t *rapid.T, r *rig) Body {
	b := CreateBatch{ID: fmt.Sprint("batch", r.index), Restart: rapid.Bool().Draw(t, "restart"), Settings: Settings{Image: "debian-12",
		Network: oneOf(t, "network", nil, &NetworkForm{}, &NetworkForm{Static: true, Prefix: 24})}}
	old := oneOf(t, "batch", append(r.s.Batches(), nil)...)
	if r.s.level >= LevelHistory && !b.Restart {
		b.NextBootLife = oneOf(t, "next boot", 0, MaxRollLife)
	}
	for _, m := range r.s.Machines() {
		id := b.ID + m.ID
		p := BatchPlan{MachineID: m.ID, TaskID: id, PhoneToken: id, HasData: true, Hostname: oneOf(t, "host name", "", "", "web2")}
		if r.s.level >= LevelHistory {
			p.Replaces = oneOf(t, "replaces", m.TaskID, "")
		}
		task, _, _ := r.s.Draft(b, p, r.at)
		if old != nil {
			if task = r.s.OpenTask(m); task == nil || task.BatchID != old.ID {
				continue
			}
		}
		if task != nil && task.PlanHash != "" {
			p.PlanHash = oneOf(t, "plan", task.PlanHash, task.PlanHash, "stale", task.PlanHash)
			b.Confirm++
		}
		b.Plans = append(b.Plans, p)
	}
	if old == nil {
		return b
	}
	return DecideBatch{ID: old.ID, Restart: b.Restart, Action: oneOf(t, "action", BatchApprove, BatchApprove, BatchCancel, batchGiveUp), Plans: b.Plans, Confirm: b.Confirm,
		SpareWriting: rapid.Bool().Draw(t, "spare writing"), Interrupt: oneOf(t, "interrupt", nil, []string{old.Items[0].TaskID})}
}

// nextOfMachine takes a machine one step further.
func nextOfMachine(r *rig, m *Machine) Body {
	switch t := r.s.Task(m.TaskID); {
	case m.IDConflict != "":
		return ResolveIDConflict{MachineID: m.ID, NewID: fmt.Sprint("r", r.index), Accept: r.index%2 == 0}
	case t == nil:
		return CreateTask{ID: fmt.Sprint("t", r.index), MachineID: m.ID, Spec: Spec{Settings: Settings{Image: "debian-12"}}}
	case t.Status == wire.StatusApproved:
		return r.start(t.ID)
	case t.Status == wire.StatusInstalling && t.Progress.Stage != wire.StageConfiguring:
		return r.advance(t.ID, wire.StageConfiguring, 95)
	case t.Status == wire.StatusInstalling:
		return r.finish(t.ID, nil)
	case t.Status == wire.StatusCompleted:
		return ReportUp{PhoneToken: t.PhoneToken}
	case !t.Open():
		return RetryTask{TaskID: t.ID}
	}
	boot, mac := fmt.Sprint("boot", r.index), cmp.Or(m.TargetMAC(), nthMAC(4))
	return ReportMachine{NewID: "m" + boot, BootID: boot, SessionHash: boot, MAC: mac, Inventory: inventory(m.IDs.UUID, m.IDs.Serial, []string{mac}, sda())}
}

func TestABatchApprovesOnlyWhatWasReviewedAndAllowed(t *testing.T) {
	t.Parallel()
	approved := 0
	rapid.Check(t, func(rt *rapid.T) {
		r := newRig(t)
		r.must(rackStart()...)
		for range 40 {
			c, before := signed(rt, r.command(anyRackBody(rt, r))), r.s.Clone()
			_, _, _ = r.apply(c) // a refusal is a step like another
			left, _ := before.Allowance(c.At)
			for _, task := range r.s.CurrentTasks() {
				was := cmp.Or(before.Task(task.ID), &Task{})
				if !task.underWay() || was.underWay() {
					continue
				}
				approved, left = approved+1, left-1
				if !strings.Contains(plain.JSON(c.Body), task.PlanHash) {
					rt.Fatalf("%s approved plan %s", plain.JSON(c.Body), task.PlanHash)
				}
				if first := was.FirstApproval; left < 0 && (first == nil || first.By == c.Actor || first.PlanHash != task.PlanHash) {
					rt.Fatalf("%s alone approved task %s beyond the cap", c.Actor, task.ID)
				}
			}
			checkBatches(rt, r.s)
		}
		checkInvariants(rt, r.s)
	})
	if approved == 0 && !testing.Short() { // -short tries too few sequences to be sure of one
		t.Error("nothing was approved, so this has shown nothing")
	}
}

// checkBatches compares each batch with its tasks.
func checkBatches(t *rapid.T, s *State) {
	for _, b := range s.Batches() {
		waits := b.Count(StepWritten) > 0
		for i, item := range b.Items {
			waits = waits || b.Roll != nil && b.Roll.Turns[i].Stage == TurnProbing
			task := s.Task(item.TaskID)
			if task == nil {
				continue
			}
			// In a rollout, a member is also up if its service answers, or if another task has repaired it.
			stepFits := b.stepOf(task) == b.Steps[i] || (b.Roll != nil && b.Steps[i] == StepUp && !task.Open())
			if task.BatchID != b.ID || task.BatchPlace != i || !stepFits {
				t.Fatalf("batch %s has step %c at place %d for %s", b.ID, b.Steps[i], i, plain.JSON(task))
			}
			waits = waits || task.Open() && !task.NotStarted
		}
		if waits != b.FinishedAt.IsZero() {
			t.Fatalf("batch %s with steps %s finished at %v", b.ID, b.Steps, b.FinishedAt)
		}
	}
}

// checkWebhooks: every change that a webhook has yet to receive is kept.
func checkWebhooks(t *rapid.T, s *State) {
	for _, w := range s.Webhooks() {
		if kept := len(s.ChangesAfter(w.Delivered)); w.Delivered+uint64(kept) != s.lastChange() {
			t.Fatalf("webhook %s is at change %d of %d, and %d are kept", w.Name, w.Delivered, s.lastChange(), kept)
		}
	}
}
