package webhook

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// problemRig runs a reporter in simulated time. It is the reporter's cluster, with a webhook for failures.
type problemRig struct {
	t       *testing.T
	members *apitest.Membership
	fleet   *apitest.Cluster // whose problems are listed
	api     *api.Server
	stop    context.CancelFunc
	read    uint64 // Seq of the last event that the test has seen

	mu    sync.Mutex
	state *fleet.State
}

func withProblemRig(t *testing.T, test func(*problemRig)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node := apitest.NewNode()
		server, err := api.New(node.Config())
		if err != nil {
			t.Fatal(err)
		}
		defer server.Auth().Close()
		r := &problemRig{t: t, members: node.Membership, fleet: node.Cluster, api: server, state: fleet.NewState(), stop: func() {}}
		for _, body := range []fleet.Body{fleet.RaiseLevel{Level: fleet.Level}, fleet.PutWebhook{Name: "chat", Events: []string{"failures"}}} {
			if _, err := r.Propose(t.Context(), body); err != nil {
				t.Fatal(err)
			}
		}
		r.restart()
		test(r)
	})
}

func (r *problemRig) Leads() bool { return true }

func (r *problemRig) View(f func(*fleet.State)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.state)
}

func (r *problemRig) Propose(_ context.Context, body fleet.Body) (result any, err error) {
	r.View(func(s *fleet.State) { result, _, err = s.Apply(s.Index()+1, fleet.Command{At: time.Now(), Body: body}) })
	return result, err
}

// restart replaces the reporter, as a restart or an election does.
func (r *problemRig) restart() {
	r.stop()
	ctx, stop := context.WithCancel(r.t.Context())
	r.stop = stop
	reporter := ProblemReporter{Cluster: r, List: r.api.Problems, Now: time.Now, Log: slog.New(slog.DiscardHandler)}
	go func() { _ = reporter.Run(ctx) }()
}

// fail replaces the alarms of n2.
func (r *problemRig) fail(subjects ...string) {
	var problems []roster.NodeProblem
	for _, subject := range subjects {
		problems = append(problems, roster.NodeProblem{Kind: "alarm", Subject: subject, Text: subject + " is down"})
	}
	r.members.Set(func(s *roster.Status) { s.Members[1].Described.Problems = problems })
}

func (r *problemRig) setReachable(is bool) {
	r.members.Set(func(s *roster.Status) { s.Members[1].Reachable = is })
}

func (r *problemRig) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// eventsAfter waits, and returns the new events, each as "KIND COUNT".
func (r *problemRig) eventsAfter(d time.Duration) (events []string) {
	r.wait(d)
	r.View(func(s *fleet.State) {
		for _, c := range s.ChangesAfter(r.read) {
			r.read = c.Seq
			if s.Webhook("chat").Choice().Wants(c) {
				events = append(events, fmt.Sprint(c.Problem.Kind, " ", c.Problem.Count))
			}
		}
	})
	return events
}

func (r *problemRig) expect(d time.Duration, want string) {
	r.t.Helper()
	if got := strings.Join(r.eventsAfter(d), ", "); got != want {
		r.t.Fatalf("got the events %q, want %q", got, want)
	}
}

// promptly leaves a few of the promised 30 seconds for the delivery.
const promptly = 25 * time.Second

// The exceptions among the problems of machines are in TestOnlyFailuresWithAnEventSendNoOther.
func TestEveryKindOfProblemReachesAWebhook(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		notices := []types.ProblemKind{types.ProblemWaiting, types.ProblemPoweredOff, types.ProblemUnregistered, types.ProblemLostChanges,
			types.ProblemNotAdded}
		r.members.ReportEveryProblem()
		events := r.eventsAfter(promptly)
		for kind := range view.ProblemCounts(types.Stats{}) {
			if got, want := slices.Contains(events, string(kind)+" 1"), !slices.Contains(notices, kind); got != want {
				r.t.Errorf("%s: sent is %t, want %t", kind, got, want)
			}
		}
	})
}

func TestRelapseIsReportedIfTheLastEventOmittedIt(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		r.fail("a")
		r.expect(promptly, "alarm 1")
		r.fail("b")
		r.expect(promptly, "alarm 1")
		r.fail("a", "b")
		r.expect(promptly, "alarm 2")
	})
}

func TestAProblemAppearsSpreadsAndClears(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		r.fail("a")
		r.expect(promptly, "alarm 1")
		r.fail("a", "b")
		r.expect(promptly, "alarm 2")
		r.fail("a", "c") // the count is the same
		r.expect(promptly, "alarm 2")
		r.expect(10*time.Minute, "")
		r.fail("a", "b", "c")
		r.expect(promptly, "alarm 3")
		r.fail("a")
		r.expect(forgetTime+promptly, "alarm 1")
		r.fail()
		r.expect(promptly, "alarm 0")
		r.fail("d")
		r.expect(promptly, "alarm 1")
	})
}

func TestANewSubscriberHearsOfOpenProblems(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		r.fail("a")
		r.expect(promptly, "alarm 1")
		for _, step := range []struct{ events, want string }{{"finished", ""}, {"failures", "alarm 1"}} {
			if _, err := r.Propose(r.t.Context(), fleet.ChooseEvents{Name: "chat", Events: []string{step.events}}); err != nil {
				r.t.Fatal(err)
			}
			r.expect(promptly, step.want)
		}
	})
}

func TestFortyFailuresAreAFewEvents(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		var dead []string
		for i := range 40 { // as BMCs are polled
			dead = append(dead, fmt.Sprint(i))
			r.fail(dead...)
			r.wait(3 * time.Second)
			if i == 20 {
				r.restart()
			}
		}
		r.expect(2*time.Minute, "alarm 4, alarm 8, alarm 40")
		for i := range dead {
			r.fail(dead[i+1:]...)
			r.expect(3*time.Second, "")
		}
		r.expect(promptly, "alarm 0")
	})
}

func TestAFlappingLinkIsAFewEvents(t *testing.T) {
	for _, period := range []time.Duration{5 * time.Second, 40 * time.Second, 4 * time.Minute} {
		t.Run(period.String(), func(t *testing.T) {
			withProblemRig(t, func(r *problemRig) {
				for range 15 {
					r.fail("a")
					r.wait(period)
					r.fail()
					r.wait(period)
				}
				got := r.eventsAfter(11 * time.Minute)
				if len(got) < 2 || len(got) > 6 || got[len(got)-1] != "alarm 0" {
					r.t.Errorf("got the events %q, want 2 to 6, of which the last clears", got)
				}
			})
		})
	}
}

func TestAProblemThatCannotBeObservedIsNotResolved(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		r.fail("a")
		r.expect(promptly, "alarm 1")
		r.restart()
		r.fail()
		r.expect(100*time.Second, "")
		r.fail("a")
		r.expect(time.Minute, "")

		r.setReachable(false)
		r.expect(promptly, "node 1")
		r.expect(10*time.Minute, "")
		r.fail()
		r.setReachable(true)
		r.expect(promptly, "node 0")
		r.expect(redetectTime, "alarm 0")
	})
}

func TestARestartOfANodeIsNoEvent(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		for range 3 {
			r.setReachable(false)
			r.wait(17 * time.Second)
			r.setReachable(true)
			r.expect(time.Minute, "")
		}
	})
}

func TestAReplacedMachineIsNotReportedAsRecovered(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		do := func(body fleet.Body) {
			if _, err := r.Propose(r.t.Context(), body); err != nil {
				r.t.Fatal(err)
			}
		}
		r.stop()
		do(fleet.PutMachines{Edits: []fleet.MachineEdit{
			{NewID: "m1", Name: "web-01", MACs: []string{"52:54:00:00:00:01"}}, {NewID: "m2", MACs: []string{"52:54:00:00:00:02"}},
		}})
		do(fleet.ReportProblem{Problem: fleet.ReportedProblem{Keys: []string{"m1/"},
			Summary: fleet.ProblemSummary{Kind: "down", Title: "Down", Count: 1, Names: []string{"web-01"}}}})
		replace := fleet.ReplaceMachine{MachineID: "m1", SpareID: "m2"}
		plan, err := r.state.PlanReplacement(replace)
		if err != nil {
			r.t.Fatal(err)
		}
		replace.Hash = plan.Hash
		do(replace)
		r.restart()
		r.wait(redetectTime + promptly)
		r.View(func(s *fleet.State) {
			changes := s.ChangesAfter(0)
			last := changes[len(changes)-1]
			if last.Type != fleet.ProblemClearedEvent || !strings.Contains(last.Text, "web-01 did not recover") {
				r.t.Errorf("got the event %s %q, want the problem closed without a recovery", last.Type, last.Text)
			}
		})
	})
}
