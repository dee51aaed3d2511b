package ui

import (
	"io/fs"
	"net/http"
	"strings"
	"testing"
	"testing/fstest"
)

// countedFS counts how often its files are opened.
type countedFS struct {
	files  fs.FS
	opened *int
}

func (c countedFS) Open(name string) (fs.File, error) {
	*c.opened++
	return c.files.Open(name)
}

func TestTheManualIsServedToAnyone(t *testing.T) {
	t.Parallel()
	opened := 0
	sources := countedFS{opened: &opened, files: fstest.MapFS{
		"docs/index.md":         {Data: []byte("# Contents\n## Try\n| page |\n|---|\n| [Rack](lab.md) |")},
		"docs/lab.md":           {Data: []byte("# The rack\n## BMCs\nThey switch power.")},
		"docs/examples/rack.sh": {Data: []byte("<script>")},
	}}
	_, u := newUI(t, func(c *Config) { c.Static, c.Manual = Static(), sources })
	if opened != 0 {
		t.Errorf("%d files of the manual were opened at the start", opened)
	}
	for _, c := range []struct {
		method, path string
		status       int
		kind, says   string
	}{
		{"GET", "/manual/", http.StatusOK, "text/html", "Contents</h1>"},
		{"GET", "/manual/lab", http.StatusOK, "text/html", "The rack</h1>"},
		{"GET", "/manual/lab.md", http.StatusFound, "text/html", `"/manual/lab"`},
		{"GET", "/manual/examples/rack.sh", http.StatusOK, "text/plain", "<script>"},
		{"GET", "/manual/manual.css", http.StatusOK, "text/css", ".manual-side"},
		{"GET", "/manual/nothing", http.StatusNotFound, "text/html", "Page not found</h1>"},
		{"GET", "/manual/search?q=power", http.StatusOK, "text/html", `href="/manual/lab#bmcs"`},
		{"POST", "/manual/lab", http.StatusMethodNotAllowed, "application/problem+json", "read-only"},
	} {
		res := get(u, c.method, c.path)
		said, kind := text(t, res), res.Header.Get("Content-Type")
		if res.StatusCode != c.status || !strings.HasPrefix(kind, c.kind) || !strings.Contains(said, c.says) {
			t.Errorf("%s %s answered %d, %s: %s", c.method, c.path, res.StatusCode, kind, said)
		}
		if res.Header.Get("Content-Security-Policy") != policy {
			t.Errorf("%s is served without the dashboard's policy", c.path)
		}
	}
}
