package settings

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
)

func TestACopyNameHasItsSourceFlagsAndBuild(t *testing.T) {
	t.Parallel()
	build, newer := strings.Repeat("a", 64), strings.Repeat("b", 64)
	for _, source := range []string{"ubuntu-24.04", "os.metal", strings.Repeat("x", 37), strings.Repeat("x", 63)} {
		name := CopyName(source, build, []string{"--data", "--package NAME", "--mirror", "--for-metal", "--data"})
		if !plain.ValidName(name) || !slices.Equal(CopyFlags(name), []string{"--for-metal", "--mirror", "--data"}) {
			t.Errorf("got the name %q with flags %q, want a valid name with all three flags", name, CopyFlags(name))
		}
		if !IsCopyOf(name, source) || IsCopyOf(name, source+"y") || CopyFlags(source) != nil {
			t.Errorf("want %s to be a copy of only %s, which is no copy", name, source)
		}
		if IsOutdatedCopy(name, source, build) || !IsOutdatedCopy(name, source, newer) {
			t.Errorf("want %s to be outdated only by another build", name)
		}
	}
}
