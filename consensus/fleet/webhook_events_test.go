package fleet

import (
	"slices"
	"strings"
	"testing"
)

func TestAChoiceOfEventsLastsUntilAnotherIsMade(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	chosen := func(want ...string) {
		t.Helper()
		if got := r.s.Webhook("chat").Events; !slices.Equal(got, want) {
			t.Fatalf("the choice is %q, want %q", got, want)
		}
	}
	failures := []string{"failures"}
	r.must(RaiseLevel{Level: LevelRacks}, PutWebhook{Name: "chat", Events: failures})
	chosen() // as on the nodes that do not know the field
	r.refused(Conflict, ChooseEvents{Name: "chat", Events: failures})

	r.must(RaiseLevel{Level: Level}, PutWebhook{Name: "chat", Events: failures}, PutWebhook{Name: "chat", Sealed: []byte("new")})
	chosen("failures")
	r.must(ChooseEvents{Name: "chat", Events: []string{"batches", "task.*"}})
	chosen("batches", "task.*")
	if got := r.s.Audit(1)[0].What; !strings.HasSuffix(got, "webhook chat to events: batches, task.*") || string(r.s.Webhook("chat").Sealed) != "new" {
		t.Errorf("the audit says %q of %+v", got, r.s.Webhook("chat"))
	}
	r.must(ChooseEvents{Name: "chat", Events: []string{AllEvents}})
	chosen()
	r.refused(NotFound, ChooseEvents{Name: "other", Events: failures})
}

func TestWhatAChoiceWants(t *testing.T) {
	t.Parallel()
	changes := []*Change{{Type: "task.failed"}, {Type: "audit", Kind: "task.failed"}, {Type: "audit", Kind: "task.installed"},
		{Type: "machine.changed"}, {Type: "audit", Kind: "machine.added"}, {Type: "audit"}}
	for words, want := range map[string]string{
		"":                  "xxxxxx",
		"failures":          ".x....",
		"failures finished": ".xx...",
		"task.*":            "x.....",
		"audit:task.*":      ".xx...",
		"audit":             ".xx.xx",
		"inventory":         "...x..",
		"of-a-later-build":  "......",
	} {
		got := []byte("......")
		for i, c := range changes {
			if choiceOf(strings.Fields(words)).Wants(c) {
				got[i] = 'x'
			}
		}
		if string(got) != want {
			t.Errorf("%q wants %s, not %s", words, got, want)
		}
	}
}

func TestAWordThatMatchesNothingIsRefused(t *testing.T) {
	t.Parallel()
	for _, group := range EventGroups() {
		if err := CheckEvents(append(group.Events, group.Name)); err != nil {
			t.Errorf("group %s: %v", group.Name, err)
		}
	}
	for words, want := range map[string]string{
		"":                  "specify 1 to",
		"failures failure":  `unknown event "failure"; use failures, finished`,
		"machine.disk_lost": "use audit:machine.disk_lost",
		"all failures":      "cannot be combined",
		"*":                 "unknown event",
		"audit:":            "unknown event",
		"audit:nothing.*":   "unknown event",
	} {
		if err := CheckEvents(strings.Fields(words)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", words, err, want)
		}
	}
}

func FuzzCheckEvents(f *testing.F) {
	for _, seed := range []string{"all", "failures,task.*", "audit:user.*,audit", ".*", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if CheckEvents(strings.Split(text, ",")) == nil && strings.Trim(text, "abcdefghijklmnopqrstuvwxyz_.:*,") != "" {
			t.Errorf("%q is accepted", text)
		}
	})
}
