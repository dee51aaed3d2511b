package webhook

import (
	"encoding/json"
	"log/slog"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func decodedBody(t *testing.T, url string, c fleet.Change) (body map[string]any) {
	t.Helper()
	raw, err := bodyOf(url, "id", &c)
	if err == nil {
		err = json.Unmarshal(raw, &body)
	}
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func TestChatServicesGetTheirFields(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"/lpmos":                               "data id text timestamp type",
		"/services/T01/B02/key":                "blocks data id mrkdwn text timestamp type",
		"/chat/hooks/key":                      "attachments data id text timestamp type",
		"/api/webhooks/12/key":                 "allowed_mentions content data id text timestamp type",
		"/api/v10/webhooks/12/key?thread_id=3": "allowed_mentions content data id text timestamp type",
	} {
		body := decodedBody(t, "https://chat.example"+path, fleet.Change{Type: "task.needs_review", Name: "web-1"})
		got := strings.Join(slices.Sorted(maps.Keys(body)), " ")
		if got != want || body["text"] != "LPMOS: task needs review: web-1" {
			t.Errorf("%s gets %v, want the fields %s", path, body, want)
		}
	}
}

func TestATeamsWorkflowGetsACard(t *testing.T) {
	t.Parallel()
	const url = "https://flow.example/workflows/01/triggers/manual/paths/invoke?api-version=1&sig=x"
	raw, err := bodyOf(url, "id", &fleet.Change{Type: "task.failed", Name: "web-1"})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"type":"message"`, `"type":"task.failed"`, `"type":"AdaptiveCard"`,
		`"contentType":"application/vnd.microsoft.card.adaptive"`, `{"text":"LPMOS: task failed: web-1","type":"TextBlock"`} {
		if !strings.Contains(string(raw), want) {
			t.Errorf("got %s, want it to contain %s", raw, want)
		}
	}
}

func TestOrdinaryTextIsUnchanged(t *testing.T) {
	t.Parallel()
	const text = "BMC problem (2): db-1.example.net, 52:54:00:ab:cd:01 in 10.0.0.0/24; see tls_cert in /etc/lpmos.yaml"
	if got := withoutMarkup(text); got != text {
		t.Errorf("got %q, want %q", got, text)
	}
}

func FuzzChatText(f *testing.F) {
	for _, seed := range []string{"@everyone <!channel> <@U1> &#64;all &commat;all ~town", "[a](https://b.example) WWW.b.example",
		"*a* _b_ c__d__e `f` ||g|| :smile:\n# h\u202e", "b.example/c mailto:a &www.b", strings.Repeat("é@", 3000), "\xff"} {
		f.Add(seed)
	}
	active := regexp.MustCompile("(?i)[][<>@#*~|`\n\u202e]|://|www\\.|mailto:|\\.example/|&[a-z]+;|__| _|_ | :smile:")
	f.Fuzz(func(t *testing.T, name string) {
		text, _ := decodedBody(t, "", fleet.Change{Type: "machine.changed", Name: name})["text"].(string)
		if active.MatchString(text) || utf8.RuneCountInString(text) > 2000 {
			t.Errorf("%q became %q", name, text)
		}
	})
}

func TestARateLimitIsNoFailure(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 1, nil)
		n := c.Nodes[c.Leader()]
		var opens atomic.Pointer[time.Time]
		var delivered atomic.Bool
		receiver := consensustest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if opens.CompareAndSwap(nil, new(time.Now().Add(7*time.Second))) {
				w.Header().Set("Retry-After", "7")
				w.WriteHeader(http.StatusTooManyRequests)
				return
			}
			delivered.Store(true)
			n.View(func(st *fleet.State) {
				if problem := st.Webhook("chat").Problem; problem != "" || time.Now().Before(*opens.Load()) {
					t.Errorf("retried %s early, with the problem %q", time.Until(*opens.Load()), problem)
				}
			})
		}))
		s := &Sender{Cluster: n, Secret: trust.NewSecret(), Transport: receiver.Client().Transport, Log: slog.New(slog.DiscardHandler)}
		sealed, _ := s.Seal("http://localhost")
		for _, b := range []fleet.Body{fleet.RaiseLevel{Level: fleet.Level}, fleet.PutWebhook{Name: "chat", Sealed: sealed}} {
			if _, err := n.Propose(t.Context(), b); err != nil {
				t.Fatal(err)
			}
		}
		s.drain(t.Context(), "chat", sealed)
		if !delivered.Load() {
			t.Error("nothing was delivered")
		}
	})
}
