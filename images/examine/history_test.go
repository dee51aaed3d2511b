package examine

import (
	"strings"
	"testing"
)

func TestHistoryKeepsTheLatestValidRuns(t *testing.T) {
	t.Parallel()
	runs := parseHistory(strings.Repeat(`{"options":["--data"]}`+"\n", 100) + "broken\n" + `{"options":["--var"]}`)
	if len(runs) != maxRuns-1 || runs[len(runs)-1].Options[0] != "--var" {
		t.Errorf("got %+v, want %d runs that end with --var", runs, maxRuns-1)
	}
}

func FuzzParseHistory(f *testing.F) {
	f.Add(`{"options":["\u001b[2J"],"script":"a\nb","script_sha256":"` + strings.Repeat("0", 64) + `"}`)
	f.Add(`{"options":["` + strings.Repeat("a", 70<<10) + `"],"script_sha256":"\n"}`)
	f.Fuzz(func(t *testing.T, text string) {
		shown := ""
		for _, run := range parseHistory(text) {
			shown += run.Script + run.ScriptSHA256 + strings.Join(run.Options, "")
		}
		if len(shown) > 64<<10 || strings.ContainsAny(shown, "\x1b\n\t") {
			t.Errorf("got %d bytes, want few and printable ones: %.200q", len(shown), shown)
		}
	})
}
