package testkit

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyTheHostsLimitsExcuseAFailedTarget(t *testing.T) {
	Need(t, "make")
	for name, c := range map[string]struct {
		source, chroot string
		wantSkip       bool
	}{
		"on a host":            {"package a", "", true},
		"in the test chroot":   {"package a", "1", false},
		"with a compile error": {"package a; var _ = missing", "", false},
	} {
		t.Setenv(chrootVariable, c.chroot)
		top := t.TempDir()
		for file, text := range map[string]string{"Makefile": "image:; false\n", "go.mod": "module a\n", "a.go": c.source} {
			if err := os.WriteFile(filepath.Join(top, file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		err := runMake(t, top, "image")
		if err == nil || errors.Is(err, errHostCannotMake) != c.wantSkip {
			t.Errorf("%s: got %v, want an error that skips the test: %t", name, err, c.wantSkip)
		}
	}
}

// skipWatcher records whether a test was skipped.
type skipWatcher struct {
	testing.TB
	skipped bool
}

func (w *skipWatcher) Skipf(string, ...any) { w.skipped = true }

func TestTheQuickTierRunsNoOptionalProgramOfTheHost(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for name, want := range map[string]bool{"xorriso": testing.Short(), "sed": false} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o700); err != nil {
			t.Fatal(err)
		}
		watched := &skipWatcher{TB: t}
		Need(watched, name)
		if watched.skipped != want {
			t.Errorf("%s is installed: skipped is %t, want %t", name, watched.skipped, want)
		}
	}
}
