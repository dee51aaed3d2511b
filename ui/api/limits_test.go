package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/hostlist"
)

func TestARefusalNamesTheLimitThatApplies(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	var labels []string
	for i := range 200 {
		labels = append(labels, fmt.Sprintf(`"l%d":"x"`, i))
	}
	large := `{"note":"` + strings.Repeat("a", 2<<20) + `"}`
	for _, c := range []struct{ method, path, body, want, not string }{
		{"POST", "/api/v1/machines/import", strings.Repeat("\n", hostlist.MaxBytes+1), "host list exceeds the limit of 8 MiB", "user data"},
		{"PUT", "/api/v1/machines/52:54:0:0:9:ad", large, "the limit of 1 MiB", "user data"},
		{"POST", "/api/v1/tasks", large, "1 MiB; user data", "host list"},
		{"PUT", "/api/v1/machines/52:54:0:0:9:ad", `{"labels":{` + strings.Join(labels, ",") + `}}`, "labels (200); a machine can have at most 32", "64"},
	} {
		got := call(s, c.method, c.path, c.body).Body.String()
		if !strings.Contains(got, c.want) || strings.Contains(got, c.not) {
			t.Errorf("%s %s: %s; want %q", c.method, c.path, got, c.want)
		}
	}
}
