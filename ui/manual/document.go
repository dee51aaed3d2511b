package manual

import (
	"net/url"
	"path"
	"strconv"
	"strings"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	tables "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"
)

// document is a parsed page whose headings have anchors and whose links lead to addresses of the manual.
type document struct {
	markdown []byte
	root     ast.Node
	headings []heading
}

type heading struct {
	level  int
	words  string
	anchor string
}

// longestUnbroken is how much code fits a phone's line. Shorter code is kept together, since a browser
// would break it between a flag's hyphens and its name.
const longestUnbroken = 28

func (m Manual) parse(source string, markdown []byte) *document {
	parser := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser()
	d := &document{markdown: markdown, root: parser.Parse(text.NewReader(markdown))}
	taken := map[string]int{}
	for _, node := range descendants(d.root) {
		switch node := node.(type) {
		case *ast.Heading:
			words := d.words(node)
			h := heading{level: node.Level, words: words, anchor: anchorOf(words, taken)}
			node.SetAttributeString("id", []byte(h.anchor))
			d.headings = append(d.headings, h)
		case *ast.CodeSpan:
			if len(d.words(node)) <= longestUnbroken {
				node.SetAttributeString("class", []byte("manual-unbroken"))
			}
		case *ast.Link:
			node.Destination = m.lead(node, source, node.Destination)
		case *ast.Image:
			node.Destination = m.lead(node, source, node.Destination)
		case *ast.HTMLBlock:
			if node.HTMLBlockType == ast.HTMLBlockType2 { // a comment
				node.Parent().RemoveChild(node.Parent(), node)
			}
		}
	}
	return d
}

// lead returns the address for a link's target. A link to a file that the node does not carry, such as
// source code, is replaced by its words.
func (m Manual) lead(link ast.Node, source string, target []byte) []byte {
	to, err := url.Parse(string(target))
	if err != nil || to.IsAbs() || to.Path == "" {
		return target
	}
	file := path.Join(path.Dir(source), to.Path)
	if m.has(file) {
		to.Path = Address(file)
		return []byte(to.String())
	}
	parent := link.Parent()
	for link.HasChildren() {
		parent.InsertBefore(parent, link, link.FirstChild())
	}
	parent.RemoveChild(parent, link)
	return nil
}

// anchorOf makes an anchor as GitHub does: lower case, a hyphen for each space, no punctuation, and a
// number for a repeat. taken counts the repeats of the page's anchors so far.
func anchorOf(words string, taken map[string]int) string {
	base := strings.Map(func(r rune) rune {
		switch {
		case r == ' ' || r == '-':
			return '-'
		case r == '_' || unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit):
			return unicode.ToLower(r)
		}
		return -1
	}, words)
	anchor := base
	for taken[anchor] > 0 {
		anchor = base + "-" + strconv.Itoa(taken[base])
		taken[base]++
	}
	taken[anchor] = 1
	return anchor
}

// words returns the text of a node without its markup.
func (d *document) words(node ast.Node) string {
	var all []byte
	for _, inner := range descendants(node) {
		piece, isText := inner.(*ast.Text)
		if !isText {
			continue
		}
		value := piece.Value(d.markdown)
		if !piece.IsRaw() {
			value = util.ResolveEntityNames(util.UnescapePunctuations(value))
		}
		all = append(all, value...)
		if piece.SoftLineBreak() {
			all = append(all, ' ')
		}
	}
	return string(all)
}

// descendants lists the nodes below one in the order of the text, so that the tree can be changed meanwhile.
func descendants(node ast.Node) []ast.Node {
	var all []ast.Node
	for child := node.FirstChild(); child != nil; child = child.NextSibling() {
		all = append(all, child)
		all = append(all, descendants(child)...)
	}
	return all
}

// group is a section of the index, and entry one of its pages.
type (
	group struct {
		title   string
		entries []entry
	}
	entry struct{ title, address string }
)

// groups reads the index: each second-level heading is a group, and each link that begins a row of a
// table below it is a page.
func (d *document) groups() []group {
	var all []group
	for _, node := range descendants(d.root) {
		switch node := node.(type) {
		case *ast.Heading:
			if node.Level == 2 {
				all = append(all, group{title: d.words(node)})
			}
		case *tables.TableRow:
			link, isLink := node.FirstChild().FirstChild().(*ast.Link)
			if isLink && len(all) > 0 {
				last := &all[len(all)-1]
				last.entries = append(last.entries, entry{d.words(link), string(link.Destination)})
			}
		}
	}
	return all
}
