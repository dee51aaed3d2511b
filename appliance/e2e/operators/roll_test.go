package operators

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// roll is running machines that are reinstalled a few at a time.
type roll struct {
	*world
	batch    types.Batch
	old      []string // the tasks that have installed their old systems
	mostDown int
}

func playRoll(t *testing.T, story func(*roll)) {
	s := newSite(t)
	for seed := range 3 {
		w := s.play(t, seed, func(w *world) {
			r := w.newRoll(20)
			if w.failure == "" {
				story(r)
			}
		})
		if w.failure != "" {
			t.Fatalf("seed %d: %s\n%s", seed, w.failure, strings.Join(w.story[max(0, len(w.story)-60):], "\n"))
		}
	}
}

// newRoll installs the old systems.
func (w *world) newRoll(machines int) *roll {
	w.hasSteward, w.disksFail = true, func(*host) bool { return false }
	w.userDataOf = quickUserData
	for n := range machines {
		w.hosts = append(w.hosts, w.newHost(n+1))
	}
	w.setUp()
	for _, name := range presets {
		w.must(anna, "DELETE /presets/"+name, nil)
	}
	w.must(anna, "PUT /policy", types.PolicyRequest{ApprovalCap: 100, ApprovalWindowMinutes: 10, SecondApprover: "cap", PowerGapSeconds: new(1)})
	w.twoPeople, w.approvalLife = false, 24*time.Hour
	for _, h := range w.hosts {
		h.boot++
		h.startAgent()
	}
	r := &roll{world: w}
	r.approve(nil)
	r.await("the first systems", r.isDone)
	r.old, r.mostDown = r.systems(), 0
	return r
}

func (r *roll) refresh() {
	id := r.batch.ID
	r.batch = types.Batch{}
	r.read(olga, "GET /batches/"+id, nil, &r.batch)
}

func (r *roll) approve(asked *types.Roll) {
	var review types.Review
	settings := fleet.Settings{Image: image, Disk: "smallest"}
	r.look(anna)
	r.send(olga, "POST /batches/plan", types.BatchRequest{Selection: types.Selection{Select: "*"}, Settings: settings, Restart: true, Roll: asked}, &review)
	if !r.send(olga, "POST /batches", types.NewBatch{Settings: settings, Roll: review.Roll, BatchApproval: types.ApprovalOf(review.Machines)}, &r.batch) {
		r.fail("the batch was refused")
		return
	}
	for _, row := range review.Machines {
		r.hostOf[row.MachineID].allow(consent{by: olga, erases: erasureOf([]wire.PlanDisk{*row.Erase}, image), shutdown: true, askedRestart: true})
	}
}

// systems names, for each machine that runs one, the task that has installed it.
func (r *roll) systems() []string {
	tasks := make([]string, len(r.hosts))
	for i, h := range r.hosts {
		if marker := h.disks[0].contents.Marker; marker != nil && h.stage == inSystem && h.stopping == nil {
			tasks[i] = marker.TaskID
		}
	}
	return tasks
}

// picture has a letter for each machine: it runs its old system, runs a new one, or is down.
func (r *roll) picture() (letters string) {
	for i, task := range r.systems() {
		switch {
		case task == "":
			letters += "-"
		case r.old != nil && task == r.old[i]:
			letters += "o"
		default:
			letters += "N"
		}
	}
	return letters
}

func (r *roll) await(what string, holds func() bool) {
	for end := time.Now().Add(6 * time.Hour); r.failure == ""; r.wait(10 * time.Second) {
		r.mostDown = max(r.mostDown, strings.Count(r.picture(), "-"))
		r.refresh()
		if holds() {
			return
		}
		if time.Now().After(end) {
			r.fail("no end of waiting for %s: %s %s", what, r.picture(), r.batch.Text)
		}
	}
}

func (r *roll) isDone() bool   { return r.batch.State == "done" }
func (r *roll) isPaused() bool { return r.batch.Roll.Paused }

func (r *roll) steer(action string) bool {
	return r.send(olga, "POST /batches/"+r.batch.ID+"/"+action, nil, nil)
}

// expect looks at the machines when they have had time to do anything that they should not.
func (r *roll) expect(picture string, mostDown int) {
	end := time.Now().Add(15 * time.Minute)
	r.await("a quarter of an hour", func() bool { return time.Now().After(end) })
	if r.picture() != picture || r.mostDown != mostDown {
		r.fail("the machines are %s, and %d were down together; want %s and %d (%s)", r.picture(), r.mostDown, picture, mostDown, r.batch.Text)
	}
}

func TestARollOutlivesItsLeadersAndAPause(t *testing.T) {
	playRoll(t, func(r *roll) {
		r.approve(&types.Roll{AtATime: 2})
		r.await("the second round", func() bool { return r.picture()[2] == '-' })
		r.steer("pause")
		r.expect("NNNNoooooooooooooooo", 2)
		last := r.hosts[19]
		last.netbootFirst = true
		last.start()
		r.expect("NNNNoooooooooooooooo", 2)
		r.steer("resume")
		r.await("the end", func() bool {
			if r.chance(3) {
				r.leader().lost.Store(true)
				r.leader().stop()
				r.electFrom(r.snapshot())
			}
			return r.isDone()
		})
		r.expect("NNNNNNNNNNNNNNNNNNNN", 2)
		if r.term < 3 || r.batch.Up != 20 {
			r.fail("after %d leaders: %s", r.term, r.batch.Text)
		}
	})
}

func TestAFailureAtTheSeventhLeavesTheRestRunning(t *testing.T) {
	playRoll(t, func(r *roll) {
		r.disksFail = func(h *host) bool { return h == r.hosts[6] }
		r.approve(&types.Roll{AtATime: 2})
		r.await("the stop", r.isPaused)
		if r.steer("resume") || !strings.HasPrefix(r.batch.Roll.Failure, "web-7:") {
			r.fail("it goes on, or blames another machine: %+v", r.batch.Roll)
		}
		r.expect("NNNNNN-Noooooooooooo", 2)
		r.steer("skip")
		r.await("the end", r.isDone)
		r.expect("NNNNNN-NNNNNNNNNNNNN", 3)
	})
}

func TestARollWaitsForTheDrainAndForTheService(t *testing.T) {
	playRoll(t, func(r *roll) {
		r.mustPropose(fleet.PutWebhook{Name: "k8s", Events: []string{fleet.DrainEvent}})
		r.undrained, r.unready = "web-3", "web-6"
		r.approve(&types.Roll{AtATime: 2, Drain: "k8s", Ready: "443"})
		r.await("the stop at the drain", r.isPaused)
		r.undrained = ""
		r.expect("NNoNoooooooooooooooo", 2)
		r.steer("resume")
		r.await("the stop at the service", r.isPaused)
		r.expect("NNNNNNoooooooooooooo", 2)
		if !strings.Contains(r.batch.Text, "stopped at web-6: its new OS is not ready") {
			r.fail("the batch says: %s", r.batch.Text)
		}
		r.steer("cancel")
		r.expect("NNNNNNoooooooooooooo", 2)
		r.await("the end", r.isDone)
	})
}

func TestARollBeginsNoRoundWhileItsImageIsCopied(t *testing.T) {
	playRoll(t, func(r *roll) {
		r.uncopied = "image"
		r.approve(&types.Roll{AtATime: 10})
		r.expect(strings.Repeat("o", 20), 0)
		r.uncopied = ""
		r.await("the end", r.isDone)
		r.expect(strings.Repeat("N", 20), 10)
	})
}

func TestARollShutsNothingDownThatItsApprovalWouldNotOutlast(t *testing.T) {
	playRoll(t, func(r *roll) {
		r.approve(&types.Roll{AtATime: 2, WithinSeconds: 1800})
		r.await("the approval to expire", func() bool { return r.batch.Waiting > 0 })
		r.expect(strings.Repeat("N", 20-r.batch.Waiting)+strings.Repeat("o", r.batch.Waiting), 2)
	})
}
