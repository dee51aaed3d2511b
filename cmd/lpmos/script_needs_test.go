package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/lpmos/lpmos/appliance/testkit"
)

var (
	execLine   = regexp.MustCompile(`^(?:! )?(?:exec|exits \d+) (?:timeout \S+ )?([a-z][\w.-]*)\s`)
	imageTools = []string{"mformat", "mcopy", "mke2fs"}

	// ownPrograms are the test binary under other names.
	ownPrograms = []string{"lpmos", "agent"}

	// commandNeeds lists the programs that our own script commands run.
	commandNeeds = map[string][]string{
		"simulate": {"ip"}, "dhcp": {"ip"}, "unprepared-image": imageTools,
		"ready-image": imageTools, "bare-image": imageTools, "cloud-image": imageTools, "encrypting-image": imageTools,
	}
)

// programsOf returns the programs that a script runs unconditionally. It does not look into shell commands, so a
// script that runs an optional program in one, or under a condition, leaves that out under [short].
func programsOf(text []byte) (programs []string) {
	script := txtar.Parse(text)
	for line := range strings.Lines(string(script.Comment)) {
		command, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		programs = append(programs, commandNeeds[command]...)
		if match := execLine.FindStringSubmatch(line); match != nil {
			programs = append(programs, match[1])
		}
	}
	programs = slices.DeleteFunc(programs, func(name string) bool { return slices.Contains(ownPrograms, name) })
	for _, own := range script.Files {
		programs = slices.DeleteFunc(programs, func(name string) bool { return own.Name == "bin/"+name })
	}
	return programs
}

// setUpOrSkip returns a setup function that skips a script in dir if one of its programs is missing.
func setUpOrSkip(dir string) func(*testscript.Env) error {
	return func(e *testscript.Env) error {
		t := e.T().(testing.TB)
		text, err := os.ReadFile(filepath.Join(dir, filepath.Base(t.Name())+".txtar"))
		if err != nil {
			return err
		}
		testkit.Need(t, programsOf(text)...)
		return setUp(e)
	}
}

func TestTheProgramsOfAScriptAreFound(t *testing.T) {
	t.Parallel()
	const script = "exec curl x\n! exec fsck.fat\nexits 1 gzip\n[exec:node] exec node\nsimulate 1\nexec ssh a\n-- bin/ssh --\nexec other\n"
	want := []string{"curl", "fsck.fat", "gzip", "ip"}
	if got := programsOf([]byte(script)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
