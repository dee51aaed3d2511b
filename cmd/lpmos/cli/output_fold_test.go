package cli

import (
	"strings"
	"testing"
)

func TestLinesAreFoldedBetweenWords(t *testing.T) {
	t.Parallel()
	hash := strings.Repeat("f", 36)
	for line, want := range map[string]string{
		"state    waits for somebody who approves its plan":        "state    waits for somebody who approves\n         its plan",
		"Type the serial number of the disk to erase: ":            "Type the serial number of the disk to\n  erase: ",
		"plan        " + hash:                                      "plan\n  " + hash,
		"hint: to see why, run lpmos watch web-1, and wait":        "hint: to see why, run lpmos watch web-1,\n  and wait",
		"hint: to try it again: lpmos task retry web-1":            "hint: to try it again:\n  lpmos task retry web-1",
		"hint: lpmos erase web-1 --method quick --disk 'ssd <1TB'": "hint:\n  lpmos erase web-1 --method quick \\\n      --disk 'ssd <1TB'",
		"hint: lpmos status shows which networks this node serves": "hint: lpmos status shows which networks\n  this node serves",
		"hint: to read its log, run journalctl -u lpmos":           "hint: to read its log, run\n  journalctl -u lpmos",
	} {
		got := fold(line, 40)
		if got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

func TestFoldingLosesNothingAtAnyWidth(t *testing.T) {
	t.Parallel()
	const line = "  what to do  it's 日本語; run lpmos erase 'a b' --disk x, then (sudo lpmos up) a=b,c=d lpmos  "
	letters := strings.NewReplacer(" ", "", "\n", "", `\`, "").Replace
	for width := 1; width < len(line); width++ {
		got := fold(line, width)
		if letters(got) != letters(line) {
			t.Errorf("at %d columns it became %q", width, got)
		}
	}
}
