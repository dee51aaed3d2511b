package settings

import (
	"slices"
	"strings"
)

// ParseDiskRule is a rule of the log, so it cannot learn new ways to write a size. This file translates them into
// the ways that it knows. It serves the API and the planner, and nothing that the log stores may depend on it.

// AsDiskRule spells a text for ParseDiskRule: "<= 1 TB" becomes "<=1TB", and "480 GB" becomes "480GB-480GB".
// A name that cannot be read as a rule stays as it is. The caller has to know that no disk is named.
func AsDiskRule(text string) string {
	rule, err := ParseDiskRule(text)
	if rule != nil || isListOfSizes(text) {
		return text
	}
	terms := DiskRuleTerms(text)
	for i, term := range terms {
		terms[i] = exactAsRange(term)
	}
	spelled := strings.Join(terms, " ")
	isStillRefused := err != nil && CheckDisk(spelled) != nil // now for its real mistake
	if spelled == "" || !IsDiskRule(spelled) && !isStillRefused {
		return text
	}
	return spelled
}

// isListOfSizes recognises "100G,200G". No disk has two sizes, so these are serial numbers.
func isListOfSizes(text string) bool {
	names := DiskNames(text)
	return len(names) > 1 && !slices.ContainsFunc(names, func(name string) bool { return !isBareSize(name) })
}

// DiskRuleTerms takes a rule apart into terms that can be joined with spaces again. It closes the gaps within a
// term about size. There are none if a quotation mark is missing.
func DiskRuleTerms(text string) (terms []string) {
	words, _ := ruleWords(text)
	for _, word := range words {
		last := len(terms) - 1
		switch {
		case last >= 0 && continuesSize(strings.ToLower(terms[last]), strings.ToLower(word)):
			terms[last] += word
		case needsQuotes(word):
			key, value, _ := strings.Cut(word, "=")
			terms = append(terms, key+`="`+value+`"`)
		default:
			terms = append(terms, word)
		}
	}
	return terms
}

func needsQuotes(word string) bool {
	_, value, _ := strings.Cut(word, "=")
	return strings.ContainsAny(value, " ,<>")
}

// continuesSize reports whether the word is the next part of a term about size. Both are in lower case.
func continuesSize(term, word string) bool {
	if term == "size" {
		return strings.ContainsAny(word[:1], "<>=")
	}
	value := strings.TrimLeft(strings.TrimPrefix(term, "size"), "<>=")
	from, upTo, isRange := strings.Cut(value, "-")
	if isRange && isSize(from) {
		value = upTo
	}
	switch {
	case value == "": // after a sign or a dash
		return isDigit(word[0])
	case isSize(value):
		return word[0] == '-'
	}
	unit, _, _ := strings.Cut(word, "-")
	return word[0] >= 'a' && isSize(value+unit)
}

// exactAsRange turns a term that is one size into a range, and returns any other as it is.
func exactAsRange(term string) string {
	if isBareSize(term) {
		return term + "-" + term
	}
	key, size, _ := strings.Cut(strings.Replace(term, "==", "=", 1), "=")
	if strings.EqualFold(key, "size") && isSize(size) {
		return "size=" + size + "-" + size
	}
	return term
}

// isBareSize is stricter than isSize, which serial numbers such as 0480G and 21474836B would pass.
func isBareSize(word string) bool {
	digits := len(word) - len(strings.TrimLeft(word, "0123456789"))
	return isSize(word) && digits <= 4 && word[0] != '0' && strings.ContainsAny(word, "mgtMGT")
}

func isSize(word string) bool {
	_, ok := ParseSize(strings.ToLower(word))
	return ok
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// TidyDisk respells a rule that the log would refuse. A text such as "480GB" passes as a name and is left to the
// planner, which knows whether a disk has that serial number.
func TidyDisk(text string) string {
	if CheckDisk(text) == nil {
		return text
	}
	return AsDiskRule(text)
}

// WithTidyDisks is TidyDisk for all rules of the settings. It also respells those that the log would take for the
// wrong number of names, such as "4TB" for the disks of an array.
func (set Settings) WithTidyDisks() Settings {
	set.EraseDisks = slices.Clone(set.EraseDisks)
	for i, text := range set.EraseDisks {
		set.EraseDisks[i] = TidyDisk(text)
	}
	if CheckPair(set.Disk) != nil {
		set.Disk = AsDiskRule(set.Disk)
	}
	set.Data = slices.Clone(set.Data)
	for i, entry := range set.Data {
		if entry.check() != nil {
			set.Data[i].Disks = AsDiskRule(entry.Disks)
		}
	}
	return set
}
