package webhook

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestANewLeaderDeliversWhatTheReceiverRefused(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var key []byte
	var refusedID string
	var ids, types []string
	down := true
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		body, _ := io.ReadAll(r.Body)
		id, want := r.Header.Get("webhook-id"), hmac.New(sha256.New, key)
		want.Write([]byte(id + "." + r.Header.Get("webhook-timestamp") + "." + string(body)))
		var got struct{ Type string }
		if json.Unmarshal(body, &got) != nil || r.Header.Get("webhook-signature") != "v1,"+base64.StdEncoding.EncodeToString(want.Sum(nil)) {
			t.Errorf("%s does not verify with %v", body, r.Header)
		}
		if down {
			refusedID = id
			http.Redirect(w, r, "/elsewhere", http.StatusFound)
		} else if !slices.Contains(ids, id) {
			ids, types = append(ids, id), append(types, got.Type)
		}
	}))
	defer receiver.Close()

	c, secret := consensustest.NewCluster(t, 3, nil), trust.NewSecret()
	var senders sync.WaitGroup
	defer senders.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for _, n := range c.Nodes {
		senders.Go(func() {
			_ = (&Sender{Cluster: n, Secret: secret, Transport: receiver.Client().Transport, Log: slog.New(slog.DiscardHandler)}).Run(ctx)
		})
	}
	leader := c.Leader()
	n := c.Nodes[c.Others(leader)[0]]
	sealed, shown := (&Sender{Secret: secret}).Seal(receiver.URL)
	mu.Lock()
	key, _ = base64.StdEncoding.DecodeString(strings.TrimPrefix(shown, "whsec_"))
	mu.Unlock()
	do := func(b fleet.Body) any {
		result, err := n.Propose(ctx, b)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	do(fleet.RaiseLevel{Level: fleet.Level})
	do(fleet.PutWebhook{Name: "cmdb", Sealed: sealed})
	do(consensustest.Image())
	consensustest.Server(0, do)
	consensustest.Install(0, 0, do)
	until := func(problem string, waiting bool) {
		c.Until("the webhook's problem is "+problem, func() (is bool) {
			n.View(func(s *fleet.State) {
				w := s.Webhook("cmdb")
				is = w.Problem == problem && len(s.ChangesAfter(w.Delivered)) > 0 == waiting
			})
			return is
		})
	}
	until("it answered 302 Found", true)
	if err := c.Stop(leader); err != nil {
		t.Fatal(err)
	}
	mu.Lock()
	down = false
	mu.Unlock()
	until("", false)

	mu.Lock()
	defer mu.Unlock()
	want := []string{"image.changed", "task.created", "task.installing", "task.completed", "task.came_up"}
	if got := slices.DeleteFunc(types, func(s string) bool { return !slices.Contains(want, s) }); !slices.Equal(got, want) || ids[0] != refusedID {
		t.Errorf("received %q, beginning with %s; refused was %s", got, ids[0], refusedID)
	}
}

func TestProblemsDoNotShowTheURL(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer receiver.Close()
	s := &Sender{Secret: trust.NewSecret(), Transport: receiver.Client().Transport}
	sealed, _ := s.Seal(receiver.URL + "/hunter2")
	if err := s.send(t.Context(), sealed, &fleet.Change{}); err == nil || strings.Contains(err.Error()+string(sealed), "hunter2") {
		t.Errorf("got %v", err)
	}
}

func TestADeletedOrChangedWebhookGetsNoFurtherRequest(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]fleet.Body{
		"deleted": fleet.DeleteWebhook{Name: "cmdb"},
		"changed": fleet.PutWebhook{Name: "cmdb", Sealed: []byte("another URL and key")},
	} {
		t.Run(name, func(t *testing.T) {
			n := consensustest.Open(t, consensustest.Config(t.TempDir()))
			do := func(b fleet.Body) {
				if _, err := n.Propose(t.Context(), b); err != nil {
					t.Error(err)
				}
			}
			var requests atomic.Int32
			receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
				if requests.Add(1) == 1 {
					do(change)
				}
			}))
			defer receiver.Close()
			s := &Sender{Cluster: n, Secret: trust.NewSecret(), Transport: receiver.Client().Transport, Log: slog.New(slog.DiscardHandler)}
			sealed, _ := s.Seal(receiver.URL)
			do(fleet.RaiseLevel{Level: fleet.Level})
			for range 10 { // each is a change that waits
				do(fleet.PutWebhook{Name: "cmdb", Sealed: sealed})
			}
			s.drain(t.Context(), "cmdb", sealed)
			if got := requests.Load(); got != 1 {
				t.Errorf("the old URL got %d requests, want only the one that was under way", got)
			}
		})
	}
}
