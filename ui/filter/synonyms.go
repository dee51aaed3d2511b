package filter

import (
	"slices"
	"strings"
)

// synonyms are the words that people see, with the terms that they stand for. They count only if they are
// written out, so that state=d* and the bare word "declared" select no more than scripts expect.
var synonyms = map[string]struct{ field, value string }{
	"state:declared":  {"state", "expected"},
	"state:degraded":  {"is", "degraded"},
	"needs:attention": {"needs", "you"},
}

// shownValues puts values of a field into the words that people see.
func shownValues(field string, values []string) []string {
	shown := slices.Clone(values)
	for term, same := range synonyms {
		word, isOfField := strings.CutPrefix(term, field+":")
		i := slices.Index(shown, same.value)
		if isOfField && same.field == field && i >= 0 {
			shown[i] = word
		}
	}
	return shown
}
