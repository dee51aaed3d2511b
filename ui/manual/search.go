package manual

import (
	"cmp"
	"fmt"
	"html"
	"maps"
	"math"
	"slices"
	"strings"
)

// SearchAddress takes the words to look for in the parameter q.
const SearchAddress = Root + "search"

// The search needs no sign-in, so the work for one request is bounded.
const (
	longestQuery = 200 // bytes
	mostResults  = 20
	excerptWords = 36
)

// Search returns the page of results for a query, which may be a whole question.
func (x *Index) Search(query string) Content {
	query = strings.TrimSpace(strings.ToValidUTF8(query[:min(len(query), longestQuery)], ""))
	terms := termsOf(query)
	found := x.find(terms)
	var article strings.Builder
	article.WriteString("<h1>Search</h1>\n")
	switch {
	case query == "":
		article.WriteString("<p>Search for a topic, a flag or an error message.</p>\n")
	case len(found) == 0:
		fmt.Fprintf(&article, "<p>No results for “%s”. Try different keywords, or browse the %s.</p>\n", html.EscapeString(query), link(Root, "", "contents"))
	default:
		article.WriteString(`<ol class="manual-results">` + "\n")
		for _, s := range found {
			fmt.Fprintf(&article, "<li><small>%s</small>%s<p>%s</p></li>\n", html.EscapeString(s.page), link(s.address, "", s.heading), x.excerpt(s.text, terms))
		}
		article.WriteString("</ol>\n")
	}
	f := frame{address: SearchAddress, version: x.version, groups: x.groups, headings: []heading{{level: 1, words: "Search"}}, query: query, article: article.String()}
	return Content{htmlType, f.html()}
}

// find returns the best sections first. One need not have every term, since people ask in their own words.
func (x *Index) find(terms []string) []section {
	scores := map[int]float64{}
	for _, term := range slices.Compact(slices.Sorted(slices.Values(withPairs(terms)))) {
		for _, p := range x.postings[term] {
			score := p.weight * x.rarity(term)
			if !x.sections[p.section].forOperators {
				score /= 2
			}
			scores[p.section] += score
		}
	}
	best := slices.SortedFunc(maps.Keys(scores), func(a, b int) int { return cmp.Or(cmp.Compare(scores[b], scores[a]), a-b) })
	var found []section
	for _, at := range best[:min(len(best), mostResults)] {
		found = append(found, x.sections[at])
	}
	return found
}

func (x *Index) rarity(term string) float64 {
	return math.Log(1 + float64(len(x.sections))/float64(1+len(x.postings[term])))
}

// excerpt returns, as HTML, the stretch of a text around the rarest of the terms, with all of them marked.
func (x *Index) excerpt(text string, terms []string) string {
	words := strings.Fields(text)
	rarities := make([]float64, len(words))
	for i, word := range words {
		for _, term := range termsOf(word) {
			if slices.Contains(terms, term) {
				rarities[i] = max(rarities[i], x.rarity(term))
			}
		}
	}
	start := max(0, slices.Index(rarities, slices.Max(rarities))-excerptWords/2)
	end := min(len(words), start+excerptWords)
	var shown []string
	if start > 0 {
		shown = append(shown, "…")
	}
	for i := start; i < end; i++ {
		word := html.EscapeString(words[i])
		if rarities[i] > 0 {
			word = "<mark>" + word + "</mark>"
		}
		shown = append(shown, word)
	}
	if end < len(words) {
		shown = append(shown, "…")
	}
	return strings.Join(shown, " ")
}
