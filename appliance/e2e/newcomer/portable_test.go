package newcomer

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestTheHostsGoSettingsDoNotChangeAProgram(t *testing.T) {
	testkit.Slow(t)
	testkit.Need(t, "/bin/bash", "go")
	script := filepath.Join(testkit.Repository(t), "appliance/host/packaging/portable-go")
	testkit.Need(t, script) // also tells Go's test cache about the file
	settings := []string{"GOOS=freebsd", "GOARCH=arm64", "GOAMD64=v3", "GOFLAGS=-tags=host", "CGO_ENABLED=1", "GOFIPS140=latest"}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"main.go": "package main\nfunc main() {}\n",
		"go.env":  strings.Join(settings, "\n") + "\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	build := func(env ...string) []byte {
		file := filepath.Join(t.TempDir(), "program")
		cmd := exec.Command(script, "--agent", "linux/amd64", "build", "-C", dir, "-o", file, "main.go")
		cmd.Env = append(os.Environ(), env...)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("build with %q: %v\n%s", env, err, out)
		}
		program, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return program
	}
	plain := build()
	for _, env := range [][]string{settings, {"GOENV=" + filepath.Join(dir, "go.env")}} {
		if !bytes.Equal(build(env...), plain) {
			t.Errorf("the program built with %q differs from a plain build", env)
		}
	}
}
