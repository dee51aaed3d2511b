package webhook

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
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
	consensustest.Bubble(t, func(t *testing.T) {
		var mu sync.Mutex
		var key []byte
		var refusedID string
		var ids, types []string
		down := true
		receiver := consensustest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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
		sealed, shown := (&Sender{Secret: secret}).Seal("http://localhost")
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
		until("the receiver returned 302 Found", true)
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
	})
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

func TestOnlyTheChosenEventsAreSent(t *testing.T) {
	t.Parallel()
	n := consensustest.Open(t, consensustest.Config(t.TempDir()))
	do := func(b fleet.Body) any {
		result, err := n.Propose(t.Context(), b)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	received := make(chan string, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var got struct{ Data fleet.Change }
		_ = json.NewDecoder(r.Body).Decode(&got) // what is unreadable has no kind
		received <- got.Data.Kind
	}))
	defer receiver.Close()
	s := &Sender{Cluster: n, Secret: trust.NewSecret(), Transport: receiver.Client().Transport, Log: slog.New(slog.DiscardHandler)}
	sealed, _ := s.Seal(receiver.URL)
	do(fleet.RaiseLevel{Level: fleet.Level})
	do(fleet.PutWebhook{Name: "chat", Sealed: sealed, Events: []string{"failures", "finished"}})
	do(consensustest.Image())
	consensustest.Server(0, do)
	consensustest.Install(0, 0, do)
	s.drain(t.Context(), "chat", sealed)
	if len(received) != 1 || <-received != "task.installed" {
		t.Errorf("an install was not one request about its end; %d more were received", len(received))
	}
	n.View(func(st *fleet.State) {
		if left := st.ChangesAfter(st.Webhook("chat").Delivered); len(left) > 0 {
			t.Errorf("%d changes that were not chosen are kept", len(left))
		}
	})
}

func TestATestIsSignedAndTellsOnlyTheStatus(t *testing.T) {
	t.Parallel()
	for answer, want := range map[string]struct {
		status  int
		problem string
	}{
		"HTTP/1.1 202 Accepted\r\n\r\nprivate":             {202, "<nil>"},
		"HTTP/1.1 403 private\r\n\r\nprivate":              {403, "the receiver returned 403 Forbidden"},
		"private words\r\n":                                {0, "the receiver returned an invalid HTTP response"},
		"HTTP/1.1 302 Found\r\nLocation: :private\r\n\r\n": {0, "the receiver returned an invalid HTTP response"},
	} {
		signed := make(chan [2]string, 1)
		receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			signed <- [2]string{r.Header.Get("webhook-id") + "." + r.Header.Get("webhook-timestamp") + "." + string(body), r.Header.Get("webhook-signature")}
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = io.WriteString(conn, answer)
				_ = conn.Close()
			}
		}))
		s := &Sender{Secret: trust.NewSecret(), Transport: receiver.Client().Transport}
		sealed, secret := s.Seal(receiver.URL)
		status, err := s.Test(t.Context(), &fleet.Webhook{Name: "chat", Sealed: sealed}, "anna")
		receiver.Close()
		if status != want.status || fmt.Sprint(err) != want.problem {
			t.Fatalf("%q gives %d and %v, want %v", answer, status, err, want)
		}
		key, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
		got, mac := <-signed, hmac.New(sha256.New, key)
		mac.Write([]byte(got[0]))
		if got[1] != "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)) || !strings.Contains(got[0], `"type":"webhook.test"`) {
			t.Errorf("%q is no signed test", got)
		}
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

func TestADrainIsAskedUnderOneIDUntilItIsDone(t *testing.T) {
	t.Parallel()
	answers := make(chan int, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("webhook-id") != "drain_t-1" || r.Header.Get("webhook-signature") == "" {
			t.Errorf("its header is %v", r.Header)
		}
		w.WriteHeader(<-answers)
	}))
	defer receiver.Close()
	s := &Sender{Secret: trust.NewSecret(), Transport: receiver.Client().Transport}
	sealed, _ := s.Seal(receiver.URL)
	for status, agrees := range map[int]bool{200: true, 204: true, 202: false, 409: false, 500: false} {
		answers <- status
		err := s.Drain(t.Context(), &fleet.Webhook{Sealed: sealed}, &fleet.Change{Type: fleet.DrainEvent, TaskID: "t-1"})
		if (err == nil) != agrees {
			t.Errorf("%d: %v", status, err)
		}
	}
}
