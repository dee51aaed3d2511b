package manual

import (
	"io/fs"
	"path"
	"strings"

	"github.com/yuin/goldmark/ast"
	tables "github.com/yuin/goldmark/extension/ast"
)

// Index knows every section of a manual, and its words. It never changes, so requests can share it.
type Index struct {
	version  string
	groups   []group
	sections []section
	postings map[string][]posting // by term
}

// section is a heading, and the text up to the next one.
type section struct {
	address       string
	page, heading string
	text          string
	forOperators  bool
}

// posting says how much one section is about a term.
type posting struct {
	section int
	weight  float64
}

// Index reads all pages that the contents list, which takes a moment.
func (m Manual) Index() (*Index, error) {
	markdown, err := fs.ReadFile(m.Sources, indexSource)
	if err != nil {
		return nil, err
	}
	contents := m.parse(indexSource, markdown)
	x := &Index{version: m.Version, groups: contents.groups(), postings: map[string][]posting{}}
	for _, g := range x.groups {
		for _, e := range g.entries {
			source, _ := m.sourceOf(e.address)
			markdown, err := fs.ReadFile(m.Sources, source)
			if err != nil {
				return nil, err
			}
			for _, s := range m.parse(source, markdown).sections(source) {
				x.add(s)
			}
		}
	}
	return x, nil
}

// The weights of a term. Its repeats in the text add up to less than 1, as in BM25.
const (
	headingWeight = 0.9
	titleWeight   = 0.2
	usualTerms    = 80 // in a section; a longer one needs more repeats for the same weight
)

func (x *Index) add(s section) {
	if s.text == "" {
		return
	}
	terms := termsOf(s.text)
	weights := map[string]float64{}
	for _, term := range withPairs(terms) {
		weights[term]++
	}
	for term, count := range weights {
		weights[term] = count / (count + 0.6 + 0.6*float64(len(terms))/usualTerms)
	}
	for _, term := range withPairs(termsOf(s.heading)) {
		weights[term] += headingWeight
	}
	for _, term := range termsOf(s.page) {
		weights[term] += titleWeight
	}
	for term, weight := range weights {
		x.postings[term] = append(x.postings[term], posting{len(x.sections), weight})
	}
	x.sections = append(x.sections, s)
}

// answersOperators says whether a page ranks high in a search. The command reference does not, because
// it mentions every subject many times.
func answersOperators(source string) bool {
	switch path.Dir(source) {
	case "docs":
		return true
	case "docs/reference":
		return path.Base(source) != "commands.md"
	}
	return source == "SECURITY.md"
}

func (d *document) sections(source string) []section {
	texts := make([]strings.Builder, len(d.headings)+1) // the first is what stands before any heading
	at := 0
	for _, node := range descendants(d.root) {
		switch node.Kind() {
		case ast.KindHeading:
			at++
		case ast.KindParagraph, ast.KindTextBlock:
			texts[at].WriteString(d.words(node) + " ")
		case tables.KindTableCell:
			if node.HasChildren() {
				texts[at].WriteString(d.words(node) + " · ")
			}
		case ast.KindFencedCodeBlock, ast.KindCodeBlock:
			texts[at].Write(node.Lines().Value(d.markdown))
		}
	}
	var all []section
	for i, h := range d.headings {
		s := section{address: Address(source), page: d.headings[0].words, heading: h.words}
		s.text = strings.Join(strings.Fields(texts[i+1].String()), " ")
		s.forOperators = answersOperators(source)
		if i > 0 {
			s.address += "#" + h.anchor
		}
		all = append(all, s)
	}
	return all
}
