package lazyregexp

import (
	"os"
	"testing"
)

func TestNewCompilesAtOnceOnlyInTests(t *testing.T) {
	panics := func(f func()) (panicked bool) {
		defer func() { panicked = recover() != nil }()
		f()
		return false
	}
	args := os.Args
	t.Cleanup(func() { os.Args = args })

	os.Args = []string{"hostlist.test"}
	if !panics(func() { New("(") }) {
		t.Error("a test binary accepted an invalid pattern")
	}
	os.Args = []string{"lpmos"}
	if panics(func() { New("(") }) {
		t.Error("the CLI compiled a pattern that it did not use")
	}
	if got := New(`\d+`).FindString("eth10"); got != "10" {
		t.Errorf("found %q, want 10", got)
	}
}
