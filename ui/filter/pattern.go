package filter

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// pattern is lower-case text, split at its stars.
type pattern []string

// patterns splits a value at the commas and stars outside quotation marks.
func patterns(value string) []pattern {
	var all []pattern
	p := pattern{""}
	for _, piece := range pieces.FindAllString(value, -1) {
		switch piece[0] {
		case ',':
			all, p = append(all, p), pattern{""}
		case '*':
			p = append(p, "")
		case '"', '\'':
			p[len(p)-1] += piece[1 : len(piece)-1]
		default:
			p[len(p)-1] += piece
		}
	}
	return append(all, p)
}

// within adapts a pattern to the notation of a field and, unless whole is set, lets it match any part.
func (p pattern) within(field string, whole bool) pattern {
	p = slices.Clone(p)
	for i, part := range p {
		switch {
		case field == "mac":
			p[i] = withColons(part)
		case field == "code" && splitCode.MatchString(part):
			p[i] = part[:3] + part[4:]
		}
	}
	if whole {
		return p
	}
	return slices.Concat(pattern{""}, p, pattern{""})
}

// match never accepts an empty value, so key=* means that there is one.
func (p pattern) match(s string) bool {
	rest, ok := strings.CutPrefix(strings.ToLower(s), p[0])
	if s == "" || !ok {
		return false
	}
	if len(p) == 1 {
		return rest == ""
	}
	for _, part := range p[1 : len(p)-1] {
		if _, rest, ok = strings.Cut(rest, part); !ok {
			return false
		}
	}
	return strings.HasSuffix(rest, p[len(p)-1])
}

var (
	splitCode = lazyregexp.New(`^\w{3}[- ]\w{3}$`)
	hexPair   = lazyregexp.New(`[0-9a-f]{1,2}`)
	sixBytes  = lazyregexp.New(`^([0-9a-f]{1,2}[-:. ]){5}[0-9a-f]{1,2}$`)
	// A name such as db-01 and an IPv4 address are not parts of a MAC.
	someBytes = lazyregexp.New(`^(([0-9a-f]{2}[- ]){2,}|([0-9a-f]{4}[-.:])+|[0-9a-f]{6}[-:])?[0-9a-f]*$`)
)

// withColons rewrites a MAC, or a part of one, from any usual notation.
func withColons(s string) string {
	pairs := hexPair.FindAllString(s, -1)
	if sixBytes.MatchString(s) {
		for i, pair := range pairs {
			pairs[i] = strings.Repeat("0", 2-len(pair)) + pair
		}
	} else if !someBytes.MatchString(s) {
		return s
	}
	return strings.Join(pairs, ":")
}
