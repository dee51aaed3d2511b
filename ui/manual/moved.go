package manual

import (
	"cmp"
	_ "embed"
	"net/url"
	"strings"
)

//go:embed moved.txt
var movedTable string

// movedTo looks up a former page, or page#anchor, and returns its place below Root or "".
func movedTo(former string) string {
	for line := range strings.Lines(movedTable) {
		from, to, _ := strings.Cut(strings.TrimSpace(line), " ")
		if from == former && from != "#" {
			return to
		}
	}
	return ""
}

// nameOf returns the name by which moved.txt knows the page at a path.
func nameOf(urlPath string) string {
	name := strings.TrimPrefix(strings.TrimPrefix(urlPath, projectRoot+"docs/"), Root)
	return cmp.Or(strings.TrimSuffix(name, ".md"), "index")
}

func addressOf(name string) string { return Address("docs/" + name + ".md") }

// Moved returns where to send a browser that asks for a page which is gone. A node never sees the
// anchor of a link, so the address has none: the browser keeps its own, and moved.js asks for it by
// the former page's name.
func Moved(urlPath string) (address string, moved bool) {
	name := nameOf(urlPath)
	page, _, _ := strings.Cut(movedTo(name), "#")
	if page == "" {
		return "", false
	}
	return addressOf(page) + "?from=" + url.QueryEscape(name), true
}

// Locate returns today's address of a heading of a present or former page. That address has an anchor
// only if it exists, so moved.js does not ask twice.
func (x *Index) Locate(urlPath, anchor string) (address string, found bool) {
	name := nameOf(urlPath)
	whole := cmp.Or(movedTo(name), name)
	newPage, _, _ := strings.Cut(whole, "#")
	for _, place := range []string{name + "#" + anchor, movedTo(name + "#" + anchor), newPage + "#" + anchor, whole} {
		page, heading, hasHeading := strings.Cut(place, "#")
		address = addressOf(page)
		if hasHeading {
			address += "#" + heading
		}
		if page != "" && x.addresses[address] {
			return address, true
		}
	}
	return "", false
}
