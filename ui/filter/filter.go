// Package filter is the language that selects machines (docs/command-line.md#filters). ui/static/filter/filter.js is the
// same for the page, and testdata/cases.json holds both to the same answers.
//
// A filter chooses disks to erase, so a mistake is an error or matches nothing. It is never skipped.
package filter

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet/wwn"
)

const maxLength = 2000

// Filter is a parsed query. The zero Filter, which comes with an error, matches nothing.
type Filter struct {
	valid bool
	terms []term
}

// term is one word of a query.
type term struct {
	word   string // as it was written
	key    string
	not    bool
	values []value // any of them
	reads  Reads

	isHardware bool  // and not a label of that name
	readsOther bool  // one of its values stands for that of another field
	misread    error // why it was taken for a label, though no machine has that label
}

func (t term) matches(m *Machine) bool {
	return slices.ContainsFunc(t.values, func(v value) bool { return v.match(m) }) != t.not
}

// parser knows what key=value can mean.
type parser struct {
	isLabel  func(key string) bool // whether any machine has a label of this name
	noLabels bool
}

type value struct {
	text   string // with its key
	choice bool   // from a fixed set, so known to be spelled correctly
	match  func(*Machine) bool
	ranges rangePattern // if it has any
}

var (
	quoted   = lazyregexp.New(`"[^"]*"|'[^']*'`)
	words    = lazyregexp.New(`(?:"[^"]*"|'[^']*'|[^\s\p{Z}])+`)
	pieces   = lazyregexp.New(`"[^"]*"|'[^']*'|[,*]|[^"',*]+`)
	keyed    = lazyregexp.New(`^([^"'=:,*]+)([=:])`)
	macStart = lazyregexp.New(`^[0-9a-f]{0,4}:[0-9a-f:.,*-]*$`) // a MAC, not a field
	operator = lazyregexp.New(`^(and|or|not|[-&|:!]*)$|^(!|--)|^[^"']*!=`)

	// What is left of memory > 128G or ram>128G, which are read as plain text.
	comparison = lazyregexp.New(`^[<>]=?$|^[a-z]*[<>]=?\d`)
)

// Parse reads a query for a fleet, of which isLabel says whether any machine has a label with some name,
// in lower case. The empty query matches every machine.
func Parse(query string, isLabel func(key string) bool) (Filter, error) {
	return parse(query, parser{isLabel: isLabel})
}

func parse(query string, p parser) (Filter, error) {
	if utf8.RuneCountInString(query) > maxLength {
		return Filter{}, fmt.Errorf("a filter can have at most %d characters", maxLength)
	}
	query = strings.NewReplacer("“", `"`, "”", `"`, "„", `"`).Replace(query)
	if strings.ContainsAny(quoted.ReplaceAllString(query, ""), `"'`) {
		return Filter{}, errors.New("missing closing quote")
	}
	f := Filter{valid: true}
	for _, word := range words.FindAllString(query, -1) {
		t, err := p.term(strings.ToLower(word))
		if err != nil {
			return Filter{}, err
		}
		t.word = word
		t.reads = readsOf(t)
		f.terms = append(f.terms, t)
	}
	if query != "" && len(f.terms) == 0 { // such as "$ROLE $RACK" with neither set
		return Filter{}, errors.New("the filter is blank; use * for all machines")
	}
	f.terms = append(f.terms, cableTerms(f.terms)...)
	return f, nil
}

// term reads one word. Labels could have the names of the fields about hardware before those existed, and
// must go on selecting what they did. So key=value means the label if a machine has it, or if the field
// cannot have that value.
func (p parser) term(word string) (term, error) {
	m := compared.FindStringSubmatch(strings.TrimPrefix(word, "-"))
	if m == nil || !aboutHardware(m[1], m[2]) {
		t, err := parseTerm(word, fields)
		if err == nil && p.noLabels && !slices.Contains(expectable, t.key) {
			return t, errNoHardware(word)
		}
		return t, err
	}
	key, sign, rest := m[1], m[2], m[3]
	t, err := term{key: key, not: word[0] == '-'}, error(nil)
	if q, isQuantity := quantities[key]; isQuantity {
		t.values, err = q.parse(key, sign, rest)
	} else {
		t, err = parseTerm(word, hardwareFields)
	}
	mayBeLabel := sign == "=" && !p.noLabels
	if mayBeLabel && p.isLabel(key) {
		return parseTerm(word, fields)
	}
	if mayBeLabel && err != nil {
		label, labelErr := parseTerm(word, fields)
		label.misread = err
		return label, labelErr
	}
	t.isHardware = true
	return t, err
}

func aboutHardware(key, sign string) bool {
	if _, isQuantity := quantities[key]; isQuantity {
		return true
	}
	return (sign == "=" || sign == ":") && fieldNamed(key).noLabel
}

// parseTerm reads a word that names one of the known fields, a label, or nothing.
func parseTerm(word string, known []field) (t term, err error) {
	if operator.MatchString(word) {
		return t, fmt.Errorf(`invalid term "%s": use a space for AND, role=a,b for OR, and -role=a for NOT`, word)
	}
	var key, sign string
	word, t.not = strings.CutPrefix(word, "-")
	if m := keyed.FindStringSubmatch(word); m != nil && !macStart.MatchString(word) {
		key, sign = m[1], m[2]
	}
	rest := word[len(key+sign):]
	t.key = key
	var f field
	if i := slices.IndexFunc(known, func(f field) bool { return f.name == key }); i >= 0 {
		f = known[i]
	} else if sign == ":" {
		return t, unknownField(key, rest)
	}
	if key != "label" && strings.Contains(quoted.ReplaceAllString(rest, ""), "=") {
		return t, fmt.Errorf(`invalid term "%s": use terms like role=worker rack=r7`, word)
	}
	if key == "" && hasRange(rest) {
		return rangeTerm("name", "=", rest, t.not, known)
	}
	if f.choices == nil && hasRange(rest) {
		return rangeTerm(key, sign, rest, t.not, known)
	}
	for _, p := range patterns(rest) {
		text := strings.Join(p, "*")
		same, isSynonym := synonyms[key+":"+text]
		if isSynonym {
			t.readsOther = t.readsOther || same.field != key
			t.values = append(t.values, value{text: key + sign + text, choice: true, match: named(same.field, fieldNamed(same.field), pattern{same.value}, true)})
			continue
		}
		switch {
		case strings.TrimSpace(text) == "":
			return t, fmt.Errorf(`missing value in "%s"`, word)
		case f.choices != nil && !slices.ContainsFunc(f.choices, p.match):
			return t, fmt.Errorf(`invalid value in "%s"; use one of %s`, key+sign+text, strings.Join(shownValues(key, f.choices), ", "))
		}
		v := value{text: key + sign + text, choice: f.choices != nil}
		if key == "" {
			v.match = anywhere(p)
		} else {
			v.match = named(key, f, p, sign == "=" || f.whole)
		}
		if key == "" || key == "disk" {
			v.match = orWWN(text, v.match)
		}
		t.values = append(t.values, v)
	}
	return t, nil
}

func unknownField(key, rest string) error {
	for _, name := range fieldNames() {
		if len(key) > 2 && oneSlip(key, name) {
			return fmt.Errorf(`unknown field "%s"; did you mean %s:%s?`, key, name, rest)
		}
	}
	return fmt.Errorf(`unknown field "%s"; for a label, use %s=%s`, key, key, rest)
}

// oneSlip reports whether two words differ by one letter, or by two that are swapped.
func oneSlip(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && b == a[1:]+a[:1]
}

// named looks in the field and the label of a name. Either may not exist.
func named(key string, f field, p pattern, whole bool) func(*Machine) bool {
	return namedBy(key, f, p.within(key, whole).match)
}

func namedBy(key string, f field, match func(string) bool) func(*Machine) bool {
	return func(m *Machine) bool {
		if f.values != nil && slices.ContainsFunc(f.values(m), match) {
			return true
		}
		if f.later != nil && slices.ContainsFunc(f.later(m), match) {
			return true
		}
		for k, v := range m.Labels {
			if f.choices == nil && !f.noLabel && strings.ToLower(k) == key && match(v) {
				return true
			}
		}
		return false
	}
}

// orWWN widens a test to the machines that have a disk with this WWN, if the text is one. A part of a WWN does not
// count, or a few digits of a serial number would select other machines by chance.
func orWWN(text string, test func(*Machine) bool) func(*Machine) bool {
	digits := wwn.Digits(text)
	if digits == "" {
		return test
	}
	isMeant := func(reported string) bool { return wwn.Digits(reported) == digits }
	return func(m *Machine) bool { return test(m) || slices.ContainsFunc(m.WWNs, isMeant) }
}

// anywhere looks for a bare word. One with a star has to cover a whole value, as in a shell.
func anywhere(p pattern) func(*Machine) bool {
	var tests []func(*Machine) bool
	length := max(1, utf8.RuneCountInString(strings.Join(p, "")))
	for _, f := range fields {
		if f.bare > 0 && length >= f.bare {
			q := p.within(f.name, len(p) > 1 || f.choices != nil)
			tests = append(tests, func(m *Machine) bool { return slices.ContainsFunc(f.values(m), q.match) })
		}
	}
	return func(m *Machine) bool {
		return slices.ContainsFunc(tests, func(test func(*Machine) bool) bool { return test(m) })
	}
}

// Match reports whether the filter selects a machine.
func (f Filter) Match(m Machine) bool {
	for _, t := range f.terms {
		if !t.matches(&m) {
			return false
		}
	}
	return f.valid
}

// Check refuses an exclusion that applies to no machine of the whole fleet. Misspelled, it would
// select the very machines that it was meant to spare.
// It also refuses text that looks like a comparison and that no machine has, and a range with the wrong padding.
func (f Filter) Check(all []Machine) error {
	for _, t := range f.terms {
		if err := t.checkPadding(all); err != nil {
			return err
		}
		if t.isFailedComparison(all) {
			return fmt.Errorf(`invalid term "%s": compare without spaces, like memory>128G; numeric fields: %s`,
				strings.ToLower(t.word), strings.Join(slices.Sorted(maps.Keys(quantities)), ", "))
		}
		for _, v := range t.values {
			found := !t.not || v.choice || len(all) == 0
			for i := 0; !found && i < len(all); i++ {
				found = v.match(&all[i])
			}
			if !found {
				return fmt.Errorf(`"-%s" excludes no machines; fix or remove it`, v.text)
			}
		}
	}
	return nil
}

// NeedsCheck reports whether Check could refuse the filter, and so has to see the whole fleet.
func (f Filter) NeedsCheck() bool {
	isFreeText := func(v value) bool { return !v.choice }
	isRange := func(v value) bool { return v.ranges != nil }
	for _, t := range f.terms {
		excludesText := t.not && slices.ContainsFunc(t.values, isFreeText)
		if excludesText || t.resemblesComparison() || slices.ContainsFunc(t.values, isRange) {
			return true
		}
	}
	return false
}

func (t term) resemblesComparison() bool {
	_, isQuantity := quantities[t.key]
	return !isQuantity && comparison.MatchString(t.lower())
}

func (t term) isFailedComparison(all []Machine) bool {
	if len(all) == 0 || !t.resemblesComparison() {
		return false
	}
	return !t.matchesAny(all)
}
