package storage

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestTheScriptPassesShellcheck(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	(&machine{t: t}).tool("", "shellcheck", "lpmos-disks.sh")
}

func TestOnlyRootCanReadTheURLs(t *testing.T) {
	t.Parallel()
	for _, f := range Files(wire.Storage{}, []string{"http://node/up/secret-token"}, "") {
		if has := strings.Contains(f.Data, "secret-token"); has != (f.Mode == 0o600) {
			t.Errorf("%s has mode %o; has the URL: %v", f.Path, f.Mode, has)
		}
	}
}

func TestTextCannotBeginALineOfThePlan(t *testing.T) {
	t.Parallel()
	got := line("volume", "a b", "", "/x y\nhome http://elsewhere")
	if want := "volume a_b - /x y_home http://elsewhere\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
