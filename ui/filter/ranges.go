package filter

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/ui/namerange"
)

var (
	rangeValues = lazyregexp.New(`(?:"[^"]*"|'[^']*'|\[[\d,-]+\]|[^,])*,`)
	rangePieces = lazyregexp.New(`"[^"]*"|'[^']*'|\[[\d,-]+\]|[*\[]|[^"'*\[]+`)
)

// hasRange reports whether there is a range outside quotation marks.
func hasRange(text string) bool { return namerange.Contains(quoted.ReplaceAllString(text, `""`)) }

// rangeTerm reads what follows name= if it has a range, as in node[01-04,09],login.
func rangeTerm(rest string, not bool) (term, error) {
	t := term{key: "name", not: not}
	for _, text := range rangeValues.FindAllString(rest+",", -1) {
		text = strings.TrimSuffix(text, ",")
		if !hasRange(text) {
			single, err := parseTerm("name="+text, fields)
			if err != nil {
				return t, err
			}
			t.values = append(t.values, single.values...)
			continue
		}
		p, err := parseRangePattern(text)
		if err != nil {
			return t, err
		}
		t.values = append(t.values, value{text: "name=" + text, match: namedBy("name", fieldNamed("name"), p.match)})
	}
	return t, nil
}

// rangePattern has a test for each consecutive part of a name. It is not expanded, so its cost does not depend on
// the size of its ranges.
type rangePattern []func(part string) bool

func parseRangePattern(text string) (p rangePattern, _ error) {
	count := 1
	for _, piece := range rangePieces.FindAllString(text, -1) {
		switch {
		case piece == "*":
			p = append(p, func(string) bool { return true })
		case hasRange(piece):
			numbers, err := namerange.ParseNumbers(piece)
			if err != nil {
				return nil, err
			}
			count *= numbers.Count()
			if count > namerange.MaxNames {
				return nil, namerange.TooLarge(text)
			}
			p = append(p, numbers.Has)
		default:
			literal := patterns(piece)[0][0]
			p = append(p, func(part string) bool { return part == literal })
		}
	}
	return p, nil
}

func (p rangePattern) match(name string) bool {
	name = strings.ToLower(name)
	starts := []int{0} // where the next part can begin
	for _, fits := range p {
		var ends []int
		for end := range len(name) + 1 {
			if slices.ContainsFunc(starts, func(start int) bool { return start <= end && fits(name[start:end]) }) {
				ends = append(ends, end)
			}
		}
		if len(ends) == 0 {
			return false
		}
		starts = ends
	}
	return slices.Contains(starts, len(name))
}
