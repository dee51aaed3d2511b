//go:build system

package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// buildClient compiles this program for another system, and checks that the boot image has stayed out.
func buildClient(t *testing.T, system, arch string) string {
	t.Helper()
	testkit.Need(t, "go")
	sources, err := os.ReadFile(testkit.Made(t, "images/bootimage/assets/SOURCES.json"))
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "lpmos.exe")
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
	return file
}

//tier:no-qemu
func TestTheClientForMacOSCompiles(t *testing.T) { buildClient(t, "darwin", "arm64") }

//tier:no-qemu
func TestTheClientForWindowsWorksWithANode(t *testing.T) {
	testkit.NeedRoot(t)
	testkit.Need(t, "mmdebstrap", "xorriso")
	wine := unpackWine(t)
	program := buildClient(t, "windows", "amd64")
	testscript.Run(t, testscript.Params{
		Dir: "testdata/windows",
		Setup: func(e *testscript.Env) error {
			e.Setenv("EXE", program)
			e.Setenv("PATH", wine+":"+e.Getenv("PATH"))
			return setUp(e)
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"up": up, "exits": exits, "disk": disk, "keep": keep, "start-wine": startWine,
		},
	})
}

// withDebian13 starts one of Wine's programs with the /usr that it was unpacked into.
const withDebian13 = `#!/bin/sh
unset TMPDIR # Debian's wineserver crashes on it
exec unshare --mount sh -ec 'mount --bind "${0%/*}/root/usr" /usr; exec "/usr/lib/wine/${0##*/}64" "$@"' "$0" "$@"
`

// unpackWine returns a folder with Debian 13's wine and wineserver. Debian 12's lacks bcryptprimitives.dll,
// which Go's runtime needs.
func unpackWine(t *testing.T) string {
	dir := t.TempDir()
	mkroot := testkit.Made(t, "build/tools/mkroot")
	out, err := exec.Command(mkroot, "trixie", filepath.Join(dir, "root"), "--variant=essential", "--include=wine,wine64", "--dpkgopt=force-unsafe-io").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range []string{"wine", "wineserver"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(withDebian13), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// startWine sets up a Windows of the script's own, whose drive C: is wine/drive_c.
func startWine(ts *testscript.TestScript, _ bool, _ []string) {
	ts.Setenv("WINEPREFIX", ts.MkAbs("wine"))
	ts.Setenv("WINEDEBUG", "-all")
	ts.Setenv("WINEDLLOVERRIDES", "mscoree,mshtml,winemenubuilder.exe=") // no .NET, browser or desktop menus
	ts.Setenv("LANG", "C.UTF-8")
	ts.Check(os.Mkdir(ts.MkAbs("wine"), 0o700))
	ts.Defer(func() { _ = ts.Exec("wineserver", "--kill") }) // only that of this prefix
	// Wine's services keep their output open, so that it must not be a pipe.
	if err := ts.Exec("sh", "-c", "exec >wine.log 2>&1; wineserver --persistent && wine wineboot --init"); err != nil {
		ts.Fatalf("start Wine: %v\n%s", err, ts.ReadFile("wine.log"))
	}
}
