package ui

import (
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// firstLoadBytes limits the gzipped bodies that a browser loads before the fleet is on the screen.
const firstLoadBytes = 100_000

var (
	comments = regexp.MustCompile(`(?s)<!--.*?-->|/\*.*?\*/`)
	// A URL with no file, like the tab icon's, is not requested.
	assets = regexp.MustCompile(`<(?:link|script|img)\b[^>]*?\s(?:src|href)="([^"#:]+)"`)
	// Imports at the start of a line are fetched with their module; an
	// import() is not.
	imports = regexp.MustCompile(`(?m)^(?:import|export)\b(?:[^'";(]*\bfrom)?\s*['"]([^'"]+)['"]`)
	sheets  = regexp.MustCompile(`@import\s+(?:url\()?['"]?([^'")]+)|url\(['"]?([^'")]+)['"]?\)`)
)

// TestFirstLoadIsSmall walks from the page to everything that it and its modules
// name, as a browser does, and adds up what is sent.
func TestFirstLoadIsSmall(t *testing.T) {
	t.Parallel()
	_, u := newUI(t, func(c *Config) { c.Static = Static() })
	loaded := map[string]int{}
	load(t, u, "/", loaded)
	total := 0
	for name, n := range loaded {
		t.Logf("%6d  %s", n, name)
		total += n
	}
	t.Logf("%6d bytes in %d requests", total, len(loaded))
	for _, must := range []string{"/", "/main.js", "/style.css", "/client/feed.js"} {
		if loaded[must] == 0 {
			t.Errorf("the walk has not met %s, so it does not see what a browser loads", must)
		}
	}
	t.Run("budget", func(t *testing.T) {
		testkit.Budget(t)
		if total > firstLoadBytes {
			t.Errorf("the first load is %d bytes; at most %d", total, firstLoadBytes)
		}
	})
}

// load asks for a path and for all it names that a browser fetches with it.
func load(t *testing.T, u *UI, name string, loaded map[string]int) {
	t.Helper()
	if _, done := loaded[name]; done {
		return
	}
	loaded[name] = len(body(t, u, name, "gzip"))
	text := comments.ReplaceAllString(string(body(t, u, name, "identity")), "")
	find := imports
	switch path.Ext(name) {
	case "", ".html":
		find = assets
	case ".css":
		find = sheets
	}
	for _, found := range find.FindAllStringSubmatch(text, -1) {
		next := strings.Join(found[1:], "")
		if strings.Contains(next, "//") {
			t.Errorf("%s names %s on another host", name, next)
			continue
		}
		if !strings.HasPrefix(next, "data:") {
			load(t, u, path.Join("/", path.Dir(name), next), loaded)
		}
	}
}

func body(t *testing.T, u *UI, name, encoding string) []byte {
	t.Helper()
	res := get(u, "GET", name, "Accept-Encoding", encoding)
	b, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != 200 {
		t.Fatalf("%s answered %d (%v)", name, res.StatusCode, err)
	}
	return b
}

func TestPageBuildsNoMarkupFromStrings(t *testing.T) {
	t.Parallel()
	for name, text := range scripts(t) {
		for _, never := range []string{"innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "new Function", "createContextualFragment", "srcdoc"} {
			if strings.Contains(text, never) {
				t.Errorf("%s has %s", name, never)
			}
		}
	}
}

// The browser tests read the files from the disk, so they would not miss a folder that static.go forgets.
func TestEveryFileOfThePageIsEmbedded(t *testing.T) {
	t.Parallel()
	err := fs.WalkDir(os.DirFS("static"), ".", func(name string, _ fs.DirEntry, err error) error {
		if name == "test" {
			return fs.SkipDir
		}
		_, missing := fs.Stat(Static(), name)
		isForTools := name == "package.json" || strings.HasSuffix(name, ".ts")
		if missing != nil && !isForTools {
			t.Errorf("static/%s is not embedded: name it in static.go", name)
		}
		if missing == nil && isForTools {
			t.Errorf("static/%s is embedded, but no browser needs it", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
