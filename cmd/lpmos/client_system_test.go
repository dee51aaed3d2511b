//go:build system

package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// buildClient compiles this program for another system, and checks that the boot image has stayed out.
func buildClient(t *testing.T, system, arch string) {
	t.Helper()
	bootFile := filepath.Join(testkit.Repository(t), "images/bootimage/assets/SOURCES.json")
	testkit.Need(t, "go", bootFile)
	sources, err := os.ReadFile(bootFile)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "lpmos")
	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", file, ".")
	build.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
	out, err := build.CombinedOutput()
	if err != nil {
		t.Fatalf("build for %s: %v\n%s", system, err, out)
	}
	program, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(program, sources) {
		t.Errorf("the client for %s holds the boot image", system)
	}
}

func TestTheClientForMacOSCompiles(t *testing.T) { buildClient(t, "darwin", "arm64") }

// Debian 12's Wine cannot run it: Go's runtime needs bcryptprimitives.dll, which Wine 8.0 lacks.
func TestTheClientForWindowsCompiles(t *testing.T) { buildClient(t, "windows", "amd64") }
