package cli

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestHowLongASystemWasNotSeen(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for ago, want := range map[time.Duration]string{-time.Minute: "1 min", 12 * time.Minute: "12 min", 5 * time.Hour: "5 h", 80 * time.Hour: "3 days"} {
		if got := MachineDetail(types.Machine{Detail: "runs tiny", UnseenSince: now.Add(-ago)}, now); got != "runs tiny; not seen for "+want {
			t.Errorf("after %s: %q", ago, got)
		}
	}
}

func TestCellsCannotControlTheTerminal(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	Row(&out, "büro\x1b[2J", "a\tb\nc\u202e")
	if got, want := out.String(), "büro?[2J\ta b c?\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzLabels(f *testing.F) {
	for _, seed := range []string{"role=web,rack=r7", "owner=Lee, Kim", "spare=", "a=b=c,=d", "=", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, word string) {
		labels, err := ParseLabels([]string{word})
		if err != nil {
			return
		}
		if again, err := ParseLabels([]string{LabelText(labels)}); err != nil || !maps.Equal(labels, again) {
			t.Errorf("%q was printed and read back as %q (%v)", labels, again, err)
		}
	})
}
