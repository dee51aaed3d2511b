package manual

import (
	"fmt"
	"html"
	"slices"
	"strings"
)

// frame is what stands around an article: the list of pages, the article's own headings, and the
// pages before and after it.
type frame struct {
	address  string
	version  string
	groups   []group
	headings []heading
	query    string // in the search field
	article  string // HTML
}

// theme.js is no module, so that it sets the theme before anything is painted.
const frameHTML = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>%s</title>
<link rel="icon" href="/icon.svg">
<link rel="stylesheet" href="/style.css">
<link rel="stylesheet" href="/manual/manual.css">
<script src="/manual/theme.js"></script>
</head>
<body class="manual">
<header class="manual-side">
<a class="skip" href="#manual-text">Skip to content</a>
<a class="brand" href="/manual/"><span class="mark" aria-hidden="true"></span>LPMOS <small>Manual</small></a>
<a class="manual-contents" href="/manual/">Contents</a>
<a class="manual-back" href="/">Dashboard</a>
<form role="search" action="/manual/search"><input type="search" name="q" value="%s" placeholder="Search the manual" aria-label="Search the manual"></form>
<nav aria-label="Pages">
%s</nav>
<p class="manual-version">%s</p>
</header>
<main id="manual-text" class="manual-main" tabindex="-1">
<article>
%s%s</article>
%s</main>
</body>
</html>
`

// contributorsGroup is the group of the index that only the contents page shows.
const contributorsGroup = "For contributors"

func (f frame) html() []byte {
	f.groups = slices.DeleteFunc(slices.Clone(f.groups), func(g group) bool { return g.title == contributorsGroup })
	title := "LPMOS manual"
	if f.address != Root && len(f.headings) > 0 {
		title = f.headings[0].words + " · " + title
	}
	version := ""
	if f.version != "" {
		version = "Version " + f.version
	}
	return fmt.Appendf(nil, frameHTML, html.EscapeString(title), html.EscapeString(f.query), f.pages(), html.EscapeString(version), f.article, f.neighbours(), f.outline())
}

func (f frame) isHere(e entry) bool { return e.address == f.address }

// pages lists the manual for users. The first group and that of this page are unfolded.
func (f frame) pages() string {
	var out strings.Builder
	for i, g := range f.groups {
		details := "<details>"
		if i == 0 || slices.ContainsFunc(g.entries, f.isHere) {
			details = "<details open>"
		}
		out.WriteString(details + "<summary>" + html.EscapeString(g.title) + "</summary><ul>\n")
		for _, e := range g.entries {
			current := ""
			if f.isHere(e) {
				current = ` aria-current="page"`
			}
			out.WriteString("<li>" + link(e.address, current, e.title) + "</li>\n")
		}
		out.WriteString("</ul></details>\n")
	}
	return out.String()
}

// neighbours links to the pages before and after this one in the index.
func (f frame) neighbours() string {
	var all []entry
	for _, g := range f.groups {
		all = append(all, g.entries...)
	}
	at := slices.IndexFunc(all, f.isHere)
	if at < 0 {
		return ""
	}
	links := ""
	if at > 0 {
		links += link(all[at-1].address, ` rel="prev"`, all[at-1].title)
	}
	if at+1 < len(all) {
		links += link(all[at+1].address, ` rel="next"`, all[at+1].title)
	}
	return `<nav class="manual-neighbours" aria-label="Previous and next page">` + links + "</nav>\n"
}

// outline lists the sections of this page, if it has several.
func (f frame) outline() string {
	var items []string
	for _, h := range f.headings {
		if h.level == 2 {
			items = append(items, "<li>"+link("#"+h.anchor, "", h.words)+"</li>\n")
		}
	}
	if len(items) < 2 {
		return ""
	}
	return `<nav class="manual-outline" aria-label="On this page"><p>On this page</p><ul>` + "\n" + strings.Join(items, "") + "</ul></nav>\n"
}

// link makes a link. attributes is HTML; the address and the words are text.
func link(address, attributes, words string) string {
	return `<a href="` + html.EscapeString(address) + `"` + attributes + ">" + html.EscapeString(words) + "</a>"
}
