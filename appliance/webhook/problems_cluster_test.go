package webhook

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

func TestARackDiesUnderOneLeaderAndReturnsUnderAnother(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, func(_ int, c *consensus.Config) { c.Heartbeat = time.Second })
		var reporters sync.WaitGroup
		defer reporters.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		for _, n := range c.Nodes {
			list := func() ([]types.ProblemGroup, map[string]bool) {
				var p *view.Picture
				n.View(func(s *fleet.State) { p = view.PictureOf(s) })
				return view.Presenter{Now: n.Now()}.Count(p).Problems, nil
			}
			reporter := ProblemReporter{Cluster: n, List: list, Now: n.Now, Log: slog.New(slog.DiscardHandler)}
			reporters.Go(func() { _ = reporter.Run(ctx) })
		}
		leader := c.Leader()
		n := c.Nodes[c.Others(leader)[0]]
		do := func(b fleet.Body) any {
			result, err := n.Propose(ctx, b)
			if err != nil {
				t.Fatal(err)
			}
			return result
		}
		do(fleet.RaiseLevel{Level: fleet.Level})
		do(fleet.PutWebhook{Name: "chat", Events: []string{"failures"}})
		do(consensustest.OneWord())
		do(consensustest.Image())
		install := func(b fleet.Body) any {
			if _, bootsAgent := b.(fleet.ReportMachine); bootsAgent { // the OS has to keep running
				return nil
			}
			return do(b)
		}
		for i := range 40 {
			consensustest.Server(i, do)
			consensustest.Install(i, 0, install)
		}
		var rack []*fleet.Machine
		n.View(func(s *fleet.State) { rack = s.Machines() })
		setUnseen := func(machines []*fleet.Machine, since time.Time) {
			for _, m := range machines {
				do(fleet.NotePresence{Systems: []fleet.Presence{{MachineID: m.ID, TaskID: m.Installed.TaskID, UnseenSince: since},
					{MachineID: m.ID, TaskID: m.Installed.TaskID, Outage: true}}})
			}
			time.Sleep(promptly) // simulated
		}

		setUnseen(rack[:25], n.Now())
		if err := c.Stop(leader); err != nil {
			t.Fatal(err)
		}
		c.Leader()
		time.Sleep(promptly)
		setUnseen(rack[25:], n.Now())
		setUnseen(rack, time.Time{})

		var got []string
		n.View(func(s *fleet.State) {
			for _, change := range s.ChangesAfter(0) {
				if s.Webhook("chat").Choice().Wants(change) {
					got = append(got, fmt.Sprint(change.Type, " ", change.Problem.Count))
				}
			}
		})
		if want := []string{"problem.raised 25", "problem.raised 40", "problem.cleared 0"}; !slices.Equal(got, want) {
			t.Errorf("got the events %q, want %q", got, want)
		}
	})
}
