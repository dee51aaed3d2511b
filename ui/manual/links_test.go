package manual

import (
	"html"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lpmos/lpmos"
)

var (
	shipped    = Manual{Sources: lpmos.ManualSource}
	repository = os.DirFS("../..")
)

// servedPages renders every page that a node carries, by its address.
var servedPages = sync.OnceValues(func() (map[string]string, error) {
	pages := map[string]string{}
	err := fs.WalkDir(shipped.Sources, ".", func(source string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(source) != ".md" {
			return err
		}
		page, err := shipped.Read(Address(source))
		pages[Address(source)] = string(page.Body)
		return err
	})
	return pages, err
})

func allPages(t *testing.T) map[string]string {
	t.Helper()
	pages, err := servedPages()
	if err != nil || len(pages) < 40 {
		t.Fatalf("%d pages: %v", len(pages), err)
	}
	return pages
}

// checkTarget fails unless the node serves what a link leads to. from is the address of the linking page.
func checkTarget(t *testing.T, where, from, target string) {
	t.Helper()
	to, err := url.Parse(target)
	if err != nil || target == "" {
		t.Errorf("%s has the link %q: %v", where, target, err)
		return
	}
	if to.IsAbs() || to.Path == "/" {
		return
	}
	if to.Path == "" {
		to.Path = from
	}
	_, err = fs.Stat(repository, "ui/static"+to.Path)
	if err == nil {
		return
	}
	address, _ := shipped.Find(to.Path)
	switch {
	case address != to.Path:
		t.Errorf("%s links to %s, which the node does not serve", where, target)
	case to.Fragment != "" && !strings.Contains(allPages(t)[address], ` id="`+to.Fragment+`"`):
		t.Errorf("%s links to %s, but that page has no such heading", where, target)
	}
}

func TestEveryLinkOfTheManualResolves(t *testing.T) {
	t.Parallel()
	links := regexp.MustCompile(` (?:href|src)="([^"]*)"`)
	for address, page := range allPages(t) {
		for _, link := range links.FindAllStringSubmatch(page, -1) {
			checkTarget(t, address, address, html.UnescapeString(link[1]))
		}
		if strings.Contains(page, "raw HTML omitted") {
			t.Errorf("%s has raw HTML, which is left out; put <words> into backticks", address)
		}
	}
}

// A link to a file that the node does not carry is shown as its words, so a misspelt one would go unseen.
func TestLinksThatBecomeWordsLeadToSourceCode(t *testing.T) {
	t.Parallel()
	links := regexp.MustCompile(`\]\(([^)#:\s]+)[#)]`)
	for address := range allPages(t) {
		source, _ := shipped.sourceOf(address)
		for _, link := range links.FindAllStringSubmatch(read(t, source), -1) {
			file := path.Join(path.Dir(source), link[1])
			_, err := fs.Stat(repository, file)
			if err != nil || path.Ext(file) == ".md" && !shipped.has(file) {
				t.Errorf("%s links to %s, which is missing or not in manual_source.go", source, file)
			}
		}
	}
}

func TestEveryPageIsInTheIndex(t *testing.T) {
	t.Parallel()
	listed := []string{Root}
	for _, g := range shipped.parse(indexSource, []byte(read(t, indexSource))).groups() {
		for _, e := range g.entries {
			if slices.Contains(listed, e.address) {
				t.Errorf("%s lists %s twice", indexSource, e.address)
			}
			listed = append(listed, e.address)
		}
	}
	for address := range allPages(t) {
		if !slices.Contains(listed, address) {
			t.Errorf("%s has no row in %s", address, indexSource)
		}
	}
}

// The stylesheet is the dashboard's, whose ids must not style a heading that has the same.
func TestNoHeadingHasAnIDOfTheDashboard(t *testing.T) {
	t.Parallel()
	for _, id := range regexp.MustCompile(`(?m)^#([a-z][\w-]*) *[{,]`).FindAllStringSubmatch(read(t, "ui/static/style.css"), -1) {
		for address, page := range allPages(t) {
			if strings.Contains(page, ` id="`+id[1]+`"`) {
				t.Errorf("style.css styles #%s, which is a heading of %s", id[1], address)
			}
		}
	}
}

// The ways in which the dashboard and messages name a page. The groups are its name and its anchor.
var (
	namedInText   = regexp.MustCompile(`\bdocs/([a-z/-]+)\.md(#[\w-]+)?`)
	namedInScript = regexp.MustCompile("(?:\\bmanual\\(['`]|['\"`]/manual/)([a-z/-]*)(#[\\w-]+)?")
)

func TestTheProductNamesPagesThatExist(t *testing.T) {
	t.Parallel()
	named := 0
	err := fs.WalkDir(repository, ".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "bin", "build", "e2e", "node_modules", "test", "testdata"}, d.Name()):
			return fs.SkipDir
		case strings.HasSuffix(file, "_test.go") || path.Dir(file) == "ui/manual":
			return nil
		case !slices.Contains([]string{".go", ".js", ".html", ".sh", ".yaml"}, path.Ext(file)):
			return nil
		}
		text := read(t, file)
		var found [][]string
		if strings.Contains(text, "docs/") {
			found = namedInText.FindAllStringSubmatch(text, -1)
		}
		if strings.HasPrefix(file, "ui/static/") {
			found = append(found, namedInScript.FindAllStringSubmatch(text, -1)...)
		}
		for _, page := range found {
			named++
			checkTarget(t, file, "", Root+strings.TrimSuffix(page[1], "index")+page[2])
		}
		return nil
	})
	if err != nil || named < 10 {
		t.Fatalf("%d pages are named: %v", named, err)
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
