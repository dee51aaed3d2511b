//go:build system

package bootmenu

import (
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// showArgs stands in for linux, which the emulator lacks.
const showArgs = `set timeout=0
function linux {
	echo -n "<line"
	for arg in "$@"; do echo -n "[$arg]"; done
	echo ">"
}
`

//tier:no-qemu
func TestGRUBItselfAgreesOnItsLanguage(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "grub-emu")
	line, arg := regexp.MustCompile(`<line\[/k\](.*)>`), regexp.MustCompile(`\[(.*?)\]`)
	for name, c := range language {
		dir := t.TempDir()
		all := maps.Clone(besideMenu)
		all["grub.cfg"] = showArgs + c.menu + "\n"
		for name, text := range all {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
		emulator := exec.CommandContext(ctx, "grub-emu", "-d", dir, "-r", "host", "-m", os.DevNull)
		out := outputUntil(t, emulator, "Press any key", "Use the ")
		cancel()
		lines := line.FindAllStringSubmatch(out, -1)
		if len(lines) == 0 {
			t.Errorf("%s: GRUB starts nothing: %q", name, out)
			continue
		}
		var args []string
		for _, match := range arg.FindAllStringSubmatch(lines[len(lines)-1][1], -1) {
			if strings.Contains(match[1], " ") {
				match[1] = `"` + match[1] + `"`
			}
			args = append(args, match[1])
		}
		if got := strings.Join(args, " "); got != c.args {
			t.Errorf("%s: GRUB gives %s, the test wants %s", name, got, c.args)
		}
	}
}

// outputUntil runs a program until it has written one of the texts by which it waits for a key.
func outputUntil(t *testing.T, program *exec.Cmd, ends ...string) string {
	t.Helper()
	stdout, err := program.StdoutPipe()
	if err == nil {
		err = program.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = program.Process.Kill(), program.Wait() }()
	var out string
	b := make([]byte, 4096)
	for err == nil {
		var n int
		n, err = stdout.Read(b)
		out += string(b[:n])
		for _, end := range ends {
			if strings.Contains(out, end) {
				return out
			}
		}
	}
	return out
}
