package builder

import (
	"net/http"
	"net/http/httptest"
	"reflect"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/debian"
)

func TestAMirrorWithoutDebian13GivesTheOlderGRUBAndAWarning(t *testing.T) {
	testkit.Need(t, "apt-get")
	mirror := httptest.NewServer(http.NotFoundHandler())
	defer mirror.Close()
	t.Setenv("LPMOS_DEBIAN_MIRROR", mirror.URL+"/debian")
	t.Setenv("LPMOS_DEBIAN_SECURITY_MIRROR", mirror.URL+"/security")
	t.Setenv("no_proxy", "127.0.0.1")
	for _, a := range []arch{amd64, arm64} {
		warnings := 0
		b := &build{packages: debian.Cache{Dir: t.TempDir()}, log: func(string, ...any) { warnings++ }}
		for _, l := range a.loaders {
			got, want := b.packagesFor(t.Context(), a, l), a.from(b.packages)
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s comes from %+v, want %+v", l.name, got, want)
			}
		}
		if warnings != 1 {
			t.Errorf("%s: got %d warnings, want 1", a.debian, warnings)
		}
	}
}
