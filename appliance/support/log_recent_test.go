package support

import (
	"fmt"
	"strings"
	"testing"
)

func TestRecentLogKeepsTheNewestWholeLines(t *testing.T) {
	t.Parallel()
	var log RecentLog
	for i := range 100_000 {
		_, _ = fmt.Fprintf(&log, "line %d\n", i)
	}
	got := string(log.Bytes())
	if len(got) > recentLogBytes || len(got) < recentLogBytes-20 {
		t.Fatalf("got %d bytes, want just under %d", len(got), recentLogBytes)
	}
	if !strings.HasPrefix(got, "line ") || !strings.HasSuffix(got, "line 99999\n") {
		t.Errorf("got %q … %q, want whole lines up to the last", got[:20], got[len(got)-20:])
	}
}
