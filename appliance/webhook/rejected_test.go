package webhook

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestARejectedEventIsSkippedOnlyOnceALaterOneIsAccepted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status          int
		fails           func(event string, request int) bool
		accepted        []string
		missed, waiting int
	}{
		"one event":           {403, func(e string, _ int) bool { return e == "b" }, []string{"a", "c", "d"}, 1, 0},
		"two in a row":        {400, func(e string, _ int) bool { return e == "b" || e == "c" }, []string{"a", "d"}, 2, 0},
		"the last event":      {403, func(e string, _ int) bool { return e == "d" }, []string{"a", "b", "c"}, 0, 1},
		"every event":         {403, func(string, int) bool { return true }, nil, 0, 4},
		"a server error":      {503, func(e string, _ int) bool { return e == "b" }, []string{"a"}, 0, 3},
		"repaired in a pause": {403, func(_ string, n int) bool { return n <= maxRejections+3 }, []string{"a", "b", "c", "d"}, 0, 0},
		"repaired just then":  {403, func(_ string, n int) bool { return n <= maxRejections }, []string{"b", "a", "c", "d"}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			consensustest.Bubble(t, func(t *testing.T) {
				var accepted []string
				requests := 0
				receiver := consensustest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					var got struct{ Data fleet.Change }
					_ = json.NewDecoder(r.Body).Decode(&got) // what is unreadable has no name
					requests++
					if c.fails(got.Data.Name, requests) {
						w.WriteHeader(c.status)
						return
					}
					accepted = append(accepted, got.Data.Name)
				}))
				cluster := consensustest.NewCluster(t, 1, nil)
				n := cluster.Nodes[cluster.Leader()]
				s := &Sender{Cluster: n, Secret: trust.NewSecret(), Transport: receiver.Client().Transport, Log: slog.New(slog.DiscardHandler)}
				sealed, _ := s.Seal("http://localhost")
				commands := []fleet.Body{fleet.RaiseLevel{Level: fleet.Level},
					fleet.PutWebhook{Name: "chat", Sealed: sealed, Events: []string{"preset.changed"}}}
				for _, preset := range []string{"a", "b", "c", "d"} {
					commands = append(commands, fleet.PutPreset{Preset: fleet.Preset{Name: preset}})
				}
				for _, command := range commands {
					if _, err := n.Propose(t.Context(), command); err != nil {
						t.Fatal(err)
					}
				}
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute) // of the bubble's clock
				defer cancel()
				s.drain(ctx, "chat", sealed)

				n.View(func(st *fleet.State) {
					w, waiting := st.Webhook("chat"), 0
					for _, change := range st.ChangesAfter(w.Delivered) {
						if w.Choice().Wants(change) {
							waiting++
						}
					}
					if !slices.Equal(accepted, c.accepted) || int(w.Missed) != c.missed || waiting != c.waiting || (w.Problem != "") != (waiting > 0) {
						t.Errorf("accepted %q, missed %d, %d waiting, problem %q", accepted, w.Missed, waiting, w.Problem)
					}
				})
			})
		})
	}
}
