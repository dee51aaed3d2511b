package manual

import (
	"slices"
	"strings"
	"unicode"
)

// fillers are the words of a question that say nothing about its subject.
const fillers = " a an and are as at be by can do does for from has have how i if in is it its me must my of on or our s should that the this to we what when where which with you your "

// termsOf reduces a text to what is compared: the stems of its words, in lower case. A key such as
// lease_time counts both whole and by its parts.
func termsOf(text string) []string {
	var terms []string
	parts := func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for word := range strings.FieldsFuncSeq(strings.ToLower(text), parts) {
		if strings.Contains(word, "_") {
			terms = append(terms, word)
		}
		for part := range strings.SplitSeq(word, "_") {
			if part != "" && !strings.Contains(fillers, " "+part+" ") {
				terms = append(terms, stem(part))
			}
		}
	}
	return terms
}

// withPairs adds a term for each two neighbours, so that a phrase counts for more than its words.
func withPairs(terms []string) []string {
	all := slices.Clone(terms)
	for i := 1; i < len(terms); i++ {
		all = append(all, terms[i-1]+" "+terms[i])
	}
	return all
}

// stem makes the usual forms of an English word equal, such as erase, erases, erased and erasing.
func stem(word string) string {
	const shortest = 3
	for _, ending := range []string{"s", "ing", "ed", "ion", "e", "y", "i"} {
		rest, found := strings.CutSuffix(word, ending)
		if found && len(rest) >= shortest {
			word = rest
		}
	}
	if last := len(word) - 1; last >= shortest && word[last] == word[last-1] && word[last] >= 'a' { // running, addresses
		return word[:last]
	}
	return word
}
