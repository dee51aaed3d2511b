package filter

import (
	"fmt"
	"maps"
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

// rangeTerm reads what follows a key and its sign if that has a range, as in node[01-04,09],login. A range always
// matches a whole value, or name:web-[1-2] would select web-10.
func rangeTerm(key, sign, rest string, not bool, known []field) (term, error) {
	t := term{key: key, not: not}
	var f field // none for a label
	if i := slices.IndexFunc(known, func(f field) bool { return f.name == key }); i >= 0 {
		f = known[i]
	}
	for _, text := range rangeValues.FindAllString(rest+",", -1) {
		text = strings.TrimSuffix(text, ",")
		if !hasRange(text) {
			single, err := parseTerm(key+sign+text, known)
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
		t.values = append(t.values, value{text: key + sign + text, match: namedBy(key, f, p.match), ranges: p})
	}
	return t, nil
}

// maxAmounts limits the ranges of a quantity, whose numbers are compared one by one.
const maxAmounts = 1000

// expandAmounts turns the ranges in the values of a quantity, such as [2-4]x960g, into a list.
func expandAmounts(rest string) (string, error) {
	amounts, err := namerange.Expand(rest)
	if err != nil {
		return "", err
	}
	if len(amounts) > maxAmounts {
		return "", fmt.Errorf(`the range "%s" has more than %d values; compare with >= and <= instead`, rest, maxAmounts)
	}
	return strings.Join(amounts, ","), nil
}

// rangePattern has a piece for each consecutive part of a name. It is not expanded, so its cost does not depend on
// the size of its ranges.
type rangePattern []rangePiece

type rangePiece struct {
	text    string
	fits    func(part string) bool
	numbers namerange.Numbers // if it is in brackets
}

func parseRangePattern(text string) (p rangePattern, _ error) {
	count := 1
	for _, piece := range rangePieces.FindAllString(text, -1) {
		switch {
		case piece == "*":
			p = append(p, rangePiece{text: piece, fits: func(string) bool { return true }})
		case hasRange(piece):
			numbers, err := namerange.ParseNumbers(piece)
			if err != nil {
				return nil, err
			}
			count *= numbers.Count()
			if count > namerange.MaxNames {
				return nil, namerange.TooLarge(text)
			}
			p = append(p, rangePiece{text: piece, fits: numbers.Has, numbers: numbers})
		default:
			literal := patterns(piece)[0][0]
			p = append(p, rangePiece{text: piece, fits: func(part string) bool { return part == literal }})
		}
	}
	return p, nil
}

func (p rangePattern) match(name string) bool { return p.spelledFor(name, false) != "" }

// spelledFor returns the pattern's text if it matches the name, or else "". With mayRepad, it changes the leading
// zeros of its ranges where that makes it match.
func (p rangePattern) spelledFor(name string, mayRepad bool) string {
	name = strings.ToLower(name)
	spelled := map[int]string{0: ""} // the pieces so far, by where in the name they end
	for _, piece := range p {
		next := map[int]string{}
		for _, start := range slices.Sorted(maps.Keys(spelled)) {
			for end := start; end <= len(name); end++ {
				switch {
				case next[end] != "":
				case piece.fits(name[start:end]):
					next[end] = spelled[start] + piece.text
				case mayRepad && piece.numbers != nil && isWholeNumber(name, start, end):
					if padded := piece.numbers.PaddedLike(name[start:end]); padded != "" {
						next[end] = spelled[start] + padded
					}
				}
			}
		}
		if len(next) == 0 {
			return ""
		}
		spelled = next
	}
	return spelled[len(name)]
}

// isWholeNumber reports whether a part of a name has only leading zeros before it, and no digit after it. The 01 of
// node101 is not a padded 1.
func isWholeNumber(name string, start, end int) bool {
	isDigit := func(text string, i int) bool { return 0 <= i && i < len(text) && '0' <= text[i] && text[i] <= '9' }
	before := strings.TrimRight(name[:start], "0")
	return !isDigit(before, len(before)-1) && !isDigit(name, end)
}

// checkPadding refuses a range that misses a machine only because of leading zeros.
func (t term) checkPadding(all []Machine) error {
	for _, v := range t.values {
		for i := 0; v.ranges != nil && i < len(all); i++ {
			m := &all[i]
			if slices.ContainsFunc(t.values, func(v value) bool { return v.match(m) }) {
				continue
			}
			for _, have := range t.valuesOf(m) {
				if meant := v.ranges.spelledFor(have, true); meant != "" {
					keyAndSign := v.text[:len(t.key)+1]
					return fmt.Errorf(`"%s" does not match %s, because leading zeros count; did you mean %s%s?`, v.text, have, keyAndSign, meant)
				}
			}
		}
	}
	return nil
}
