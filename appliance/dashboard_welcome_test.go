package appliance

import (
	"context"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// welcomeReader stops a node once it has printed its welcome.
type welcomeReader struct {
	text string
	stop func()
}

func (w *welcomeReader) Write(p []byte) (int, error) {
	w.text += string(p)
	w.stop()
	return len(p), nil
}

func TestOnlyATerminalIsShownCodes(t *testing.T) {
	t.Parallel()
	code := regexp.MustCompile(`([0-9A-Z]{5}-){3}[0-9A-Z]{5}`)
	for terminal, want := range map[bool]int{true: 2, false: 0} { // the setup code and that of the link
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
		out := &welcomeReader{stop: cancel}
		cfg := config.Config{DataDir: t.TempDir(), Listen: "127.0.0.1:0", ClusterListen: "127.0.0.1:0", Name: "n1", Region: "dc1", BootPort: 80}
		if err := Run(ctx, cfg, "test", slog.New(slog.DiscardHandler), nil, Welcome{To: out, Person: terminal}); err != nil {
			t.Fatal(err)
		}
		if len(code.FindAllString(out.text, -1)) != want || !strings.Contains(out.text, "lpmos setup-code") {
			t.Errorf("terminal: %t; want %d codes and the command that prints one in:\n%s", terminal, want, out.text)
		}
	}
}
