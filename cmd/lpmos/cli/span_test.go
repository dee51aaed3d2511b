package cli

import (
	"testing"
	"time"
)

func TestSpan(t *testing.T) {
	for text, want := range map[string]time.Duration{"90m": 90 * time.Minute, "3d": 72 * time.Hour, "1d12h": 36 * time.Hour, "2w": 14 * day, "3": 0, "-1h": 0, "999w": 0, "": 0} {
		var s Span
		err := s.Set(text)
		if s.Duration != want || (err == nil) != (want > 0) {
			t.Errorf("%q is %s: %v", text, s.Duration, err)
		}
	}
}

func FuzzSpan(f *testing.F) {
	f.Add("1d12h")
	f.Add("500w1ns")
	f.Fuzz(func(t *testing.T, text string) {
		var read, again Span
		if read.Set(text) == nil && read.Duration != 0 && (again.Set(read.String()) != nil || again != read) {
			t.Errorf("%q is written as %q, which is %s", text, read.String(), again.Duration)
		}
	})
}
