package plain

import (
	"sort"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The standard library follows new versions of Unicode: Go 1.26 has version 15.0, and Go 1.27 has 17.0. The functions
// in this file stay at 15.0. Use them for free text that rules store or compare, or that agents and nodes both hash.

// IsPrint is unicode.IsPrint for Unicode 15.0.
func IsPrint(r rune) bool {
	if r < utf8.RuneSelf {
		return r >= ' ' && r <= '~'
	}
	boundsPassed := sort.Search(len(printableBounds), func(i int) bool { return printableBounds[i] > r })
	return boundsPassed%2 == 1
}

// Quote is strconv.Quote for Unicode 15.0.
func Quote(s string) string { return EscapeUnprintable(strconv.Quote(s)) }

// EscapeUnprintable takes the output of %q, and escapes the characters that are newer than Unicode 15.0.
func EscapeUnprintable(quoted string) string {
	var out strings.Builder
	for _, r := range quoted {
		if IsPrint(r) {
			out.WriteRune(r)
		} else {
			out.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return out.String()
}

// ToLower is strings.ToLower for Unicode 15.0.
func ToLower(s string) string {
	return strings.Map(func(r rune) rune {
		lower := unicode.ToLower(r)
		if IsPrint(r) && IsPrint(lower) {
			return lower
		}
		return r
	}, s)
}

// EqualFold is strings.EqualFold for Unicode 15.0.
func EqualFold(a, b string) bool {
	if !strings.EqualFold(a, b) {
		return false
	}
	others := []rune(b)
	for i, r := range []rune(a) {
		if r != others[i] && (neverFolds(r) || neverFolds(others[i])) {
			return false
		}
	}
	return true
}

func neverFolds(r rune) bool {
	const foldedLater = "\u1fd3\u1fe3\ufb05" // since Unicode 15.1
	return !IsPrint(r) || strings.ContainsRune(foldedLater, r)
}
