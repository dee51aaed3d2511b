package textfile

import (
	"fmt"
	"unicode"
)

// Lookalike names a character that is invisible or only looks like a space or a quotation mark, as
// pasted from web pages and word processors. It is empty for all others.
func Lookalike(r rune) string {
	switch {
	case r == ' ' || r == '\t' || r == '\r' || r == '\n':
	case r == '\u200c' || r == '\u200d': // they join letters, and emoji
	case r == '\u00a0':
		return "a non-breaking space (U+00A0)"
	case r == '“' || r == '”' || r == '„':
		return fmt.Sprintf("a curly quote (%c)", r)
	case unicode.IsSpace(r) || unicode.Is(unicode.Cf, r):
		return fmt.Sprintf("an invisible character (%U)", r)
	}
	return ""
}
