package ui

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

func TestHealthIsTheSameEverywhere(t *testing.T) {
	t.Parallel()
	set := func(f func(*roster.Status)) func(*apitest.Membership) {
		return func(m *apitest.Membership) { m.Set(f) }
	}
	for name, c := range map[string]struct {
		change                  func(*apitest.Membership)
		code                    int
		status, public, problem string
	}{
		"healthy":     {func(*apitest.Membership) {}, 200, "ok", "", ""},
		"dead node":   {(*apitest.Membership).Silence, 200, "degraded", "n3 has been unreachable since 20", "another voter. Check that the node is running and its WAN link is up. If it is permanently offline, run lpmos node remove n3"},
		"no majority": {(*apitest.Membership).CutOff, 503, "no_majority", "disconnected (no quorum). Check the WAN link first", "n2 has been unreachable"},
		"lagging": {set(func(s *roster.Status) { s.Members[1].Lagging, s.Members[1].Problem = true, "it is lagging" }),
			200, "degraded", "Node n2 is lagging", "n2: it is lagging"},
		"election":    {set(func(s *roster.Status) { s.Quorum = false }), 503, "no_leader", "no leader", "no leader"},
		"removed":     {set(func(s *roster.Status) { s.Removed = true }), 503, "removed", "was removed", "was removed"},
		"clock":       {set(func(s *roster.Status) { s.Members[1].ClockOff = -600 }), 200, "degraded", "n2", "timedatectl"},
		"own problem": {set(func(s *roster.Status) { s.Problem = "10.77.9.1" }), 200, "degraded", "This node", "10.77.9.1"},
		"duplicate":   {set(func(s *roster.Status) { s.Members[1].Problem = "a copy at 10.77.9.1" }), 200, "degraded", "n2", "n2: a copy at"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node, u := newUI(t)
			c.change(node.Membership)
			w := httptest.NewRecorder() // from another host, under an unknown name, without TLS or token
			u.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://balancer.example/readyz", nil))
			status, why, _ := strings.Cut(w.Body.String(), "\n")
			if w.Code != c.code || status != c.status || !strings.Contains(why, c.public) || strings.Contains(why, "10.77.") {
				t.Errorf("/readyz answers %d %s", w.Code, w.Body)
			}
			if got := text(t, get(u, "GET", "/api/v1/health")); !strings.Contains(got, `"status":"`+c.status) || !strings.Contains(got, c.problem) {
				t.Errorf("/api/v1/health answers %s", got)
			}
			if got := strings.Join(u.api.Cluster().Problems, " "); !strings.Contains(got, c.problem) || c.problem == "" && got != "" {
				t.Errorf("the dashboard is told %q", got)
			}
			if got := get(u, "GET", "/healthz").StatusCode; got != http.StatusOK {
				t.Errorf("/healthz answers %d", got)
			}
		})
	}
}

func TestALaggingNodeSaysSoButNeedsNoRestart(t *testing.T) {
	t.Parallel()
	node, u := newUI(t)
	if got := text(t, get(u, "GET", "/healthz")); got != "ok\n" {
		t.Errorf("/healthz answers %q, want only ok", got)
	}
	node.Membership.Set(func(s *roster.Status) {
		s.Members[0].Lagging = true
		s.Problem = "It shows an older state."
	})
	for path, status := range map[string]string{"/healthz": "ok\n", "/readyz": "degraded\n"} {
		res := get(u, "GET", path)
		got := text(t, res)
		if res.StatusCode != http.StatusOK || !strings.HasPrefix(got, status) || !strings.Contains(got, "This node is lagging") {
			t.Errorf("%s answers %d %q, want 200, %q and the lag", path, res.StatusCode, got, status)
		}
	}
}

func TestAServiceThatIsDownShowsEverywhere(t *testing.T) {
	t.Parallel()
	_, u := newUI(t, func(c *Config) {
		c.API.Services = func() []service.Report {
			return []service.Report{
				{Service: service.Network, Subject: "eno1", State: service.OK},
				{Service: service.Network, Subject: "eno2", State: service.Down, Problem: "eno2 lacks 10.77.0.1", Fix: "add it"},
				{Service: service.Network, Subject: "eno2", State: service.Warning, Problem: "eno2 is slow"},
				{Service: service.Disk, State: service.Warning, Problem: "little space is left"},
			}
		}
	})
	res := get(u, "GET", "/readyz")
	want := "degraded\nService disk needs attention; see lpmos status.\nA network needs attention; see lpmos status.\n"
	if got := text(t, res); res.StatusCode != http.StatusOK || got != want {
		t.Errorf("/readyz answers %d %q, want 200 %q", res.StatusCode, got, want)
	}
	view := u.api.Cluster()
	if len(view.Alarms) != 3 || view.Alarms[0] != "eno2 lacks 10.77.0.1. Fix: add it" || len(view.Problems) > 0 {
		t.Errorf("got the alarms %q and the problems %q, want three alarms and no problem", view.Alarms, view.Problems)
	}
	all := scrape(t, u)
	for label, want := range map[string][2]float64{"subject=eno1": {1, 0}, "subject=eno2": {0, 1}, "service=disk": {1, 1}} {
		got := [2]float64{value(t, all, "lpmos_service_up", label), value(t, all, "lpmos_service_alarm", label)}
		if got != want {
			t.Errorf("%s: service_up and service_alarm are %v, want %v", label, got, want)
		}
	}
}

func TestAnotherNodesAlarmIsAnAlarmHere(t *testing.T) {
	t.Parallel()
	node, u := newUI(t)
	report := func(p roster.NodeProblem) {
		node.Membership.Set(func(s *roster.Status) {
			s.Members[1].Described.Problems = []roster.NodeProblem{p, {Kind: "of a later version"}}
			s.Members[2].Described.Problems = []roster.NodeProblem{p}
		})
	}
	report(roster.NodeProblem{Kind: "backup", Text: "failed"})
	if got := text(t, get(u, "GET", "/readyz")); got != "ok\n" {
		t.Errorf("with a failed backup, /readyz answers %q, want ok", got)
	}
	report(roster.NodeProblem{Kind: "alarm", Service: service.Network, Text: "eno2 lacks 10.77.0.1", Fix: "add it"})
	res := get(u, "GET", "/readyz")
	got := text(t, res)
	if res.StatusCode != http.StatusOK || !strings.HasPrefix(got, "degraded\nA service of node n2") || strings.Contains(got, "10.77.") {
		t.Errorf("/readyz answers %d %q, want 200, degraded and n2 without its address", res.StatusCode, got)
	}
	view := u.api.Cluster()
	if got, want := strings.Join(view.Alarms, "|"), "on n2, n3: eno2 lacks 10.77.0.1. Fix: add it"; got != want {
		t.Errorf("got the alarms %q, want %q", got, want)
	}
	if len(view.Problems)+len(view.Members[1].Warnings) > 0 {
		t.Errorf("got the problems %q and the warnings %q, want none", view.Problems, view.Members[1].Warnings)
	}
	if got := value(t, scrape(t, u), "lpmos_problems", "kind=alarm"); got != 2 {
		t.Errorf("the metrics count %v alarms, want 2", got)
	}
}
