package manual

import (
	"errors"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"
)

func withPage(markdown string) Manual {
	return Manual{Version: "1<2", Sources: fstest.MapFS{
		"docs/index.md":        {Data: []byte("# Manual\n\n## Group\n\n| page | covers |\n|---|---|\n| [First](page.md) | a |\n| [Second](../SECURITY.md) | b |\n")},
		"docs/page.md":         {Data: []byte(markdown)},
		"docs/picture.png":     {},
		"docs/examples/run.sh": {},
		"SECURITY.md":          {Data: []byte("# Security\n")},
	}}
}

func TestMarkdownBecomesAPage(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ markdown, want string }{
		{"# A <b> & c", "<title>A  &amp; c · LPMOS manual</title>"},
		{"## What's `new_here`, in 2.0?", `<h2 id="whats-new_here-in-20">`},
		{"## Größe & [mehr](index.md)", `<h2 id="größe--mehr">`},
		{"## Same\n## Same\n## Same", `<h2 id="same-2">`},
		{"[a](index.md#group)", `<a href="/manual/#group">a</a>`},
		{"[a](../SECURITY.md#bmcs)", `<a href="/manual/project/SECURITY#bmcs">a</a>`},
		{"[a](examples/run.sh)", `<a href="/manual/examples/run.sh">a</a>`},
		{"[a](https://example.org/a.md)", `<a href="https://example.org/a.md">a</a>`},
		{"see [the *code*](../main.go) there", "<p>see the <em>code</em> there</p>"},
		{"[a](javascript:alert(1))", `<a href="">a</a>`},
		{"![a](picture.png)", `<img src="/manual/picture.png" alt="a">`},
		{"<script>alert(1)</script>", "<article>\n<!-- raw HTML omitted -->\n<nav"},
		{"| | n |\n|---|--:|\n| a | 1 |", `<thead><tr><td></td><th class="manual-right">n</th>`},
		{"| | |\n|---|---|\n| a | 1 |", "<thead hidden>"},
		{"```console\n$ echo \\\n  '<'\n<\n```", "$ </span><kbd>echo \\</kbd>\n<span class=\"manual-prompt\"></span><kbd>  &#39;&lt;&#39;</kbd>\n&lt;\n"},
		{"", `<a href="/manual/page" aria-current="page">First</a>`},
		{"", `<a href="/manual/project/SECURITY" rel="next">Second</a>`},
		{"", "Version 1&lt;2"},
	} {
		page, err := withPage(c.markdown).Read("/manual/page")
		if err != nil || !strings.Contains(string(page.Body), c.want) {
			t.Errorf("%q lacks %q (%v):\n%s", c.markdown, c.want, err, page.Body)
		}
	}
}

func TestOnlyFilesHaveAddresses(t *testing.T) {
	t.Parallel()
	m := withPage("")
	for path, want := range map[string]string{
		"/manual/": "/manual/", "/manual/index": "/manual/", "/manual/page.md": "/manual/page", "/manual/project/docs/page": "/manual/page",
		"/manual/examples": "", "/manual/page/": "", "/manual/project/": "", "/manual/../SECURITY.md": "", "/page": "",
	} {
		address, found := m.Find(path)
		if address != want || found != (want != "") {
			t.Errorf("%s is at %q (%v), want %q", path, address, found, want)
		}
		_, err := m.Read(path)
		if errors.Is(err, fs.ErrNotExist) == found {
			t.Errorf("reading %s: %v", path, err)
		}
	}
}
