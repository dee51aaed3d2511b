package filter

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ui/static/filter/explain.js gives the same explanations in the dashboard.

const (
	mostListed   = 8
	longestValue = 40
)

// Explain says why the filter matches none of the machines. It is empty if it matches one, or if there are none.
func (f Filter) Explain(all []Machine) string {
	if len(all) == 0 {
		return ""
	}
	for _, t := range f.terms {
		if !t.matchesAny(all) {
			return t.explain(all)
		}
	}
	left := all
	var before []string
	for _, t := range f.terms {
		next := t.among(left)
		if len(next) == 0 && len(left) == 1 {
			return fmt.Sprintf("1 machine matches %s, but it does not match %s", strings.Join(before, " "), t.lower())
		}
		if len(next) == 0 {
			return fmt.Sprintf("%d machines match %s, but none of them matches %s", len(left), strings.Join(before, " "), t.lower())
		}
		left, before = next, append(before, t.lower())
	}
	return ""
}

// ExplainUnknownKey names the first key that is neither a field nor a label of any machine, or returns "". Unlike
// Explain, it also works before there are any machines, and reads only their labels.
func (f Filter) ExplainUnknownKey(all []Machine) string {
	for _, t := range f.terms {
		if !t.hasKey() || t.isField() || len(t.valuesIn(all)) > 0 {
			continue
		}
		if t.misread != nil {
			return t.misread.Error()
		}
		return t.unknownLabel(all)
	}
	return ""
}

// hasKey reports whether the term compares the value of a field or label.
func (t term) hasKey() bool { return !slices.Contains([]string{"", "is", "needs", cableKey}, t.key) }

func (t term) isField() bool {
	return t.isHardware || slices.ContainsFunc(fields, func(f field) bool { return f.name == t.key })
}

func (t term) lower() string { return strings.ToLower(t.word) }

func (t term) matchesAny(all []Machine) bool {
	for i := range all {
		if t.matches(&all[i]) {
			return true
		}
	}
	return false
}

func (t term) among(all []Machine) (matching []Machine) {
	for i := range all {
		if t.matches(&all[i]) {
			matching = append(matching, all[i])
		}
	}
	return matching
}

// explain is for a term that matches no machine even on its own.
func (t term) explain(all []Machine) string {
	noMatch := "no machine matches " + t.lower()
	switch {
	case t.not:
		return t.lower() + " excludes every machine"
	case t.misread != nil:
		return t.misread.Error()
	case !t.hasKey():
		return noMatch
	}
	values := t.valuesIn(all)
	switch {
	case len(values) == 0 && !t.isField():
		return t.unknownLabel(all)
	case len(values) == 0:
		return noMatch + "; no machine has a value for " + t.key
	}
	_, isQuantity := quantities[t.key]
	if !isQuantity || !t.isHardware {
		// What is nearly the wanted value goes first, so that it is among those that are listed.
		_, wanted := t.split()
		isNear := func(value string) bool { return oneSlip(strings.ToLower(value), wanted) }
		isFar := func(value string) bool { return !isNear(value) }
		values = slices.Concat(slices.DeleteFunc(slices.Clone(values), isFar), slices.DeleteFunc(values, isNear))
	}
	return fmt.Sprintf("%s; existing values for %s: %s", noMatch, t.key, listed(values))
}

// split returns what follows the key: the first character of the sign, and the rest.
func (t term) split() (sign, rest string) {
	after := strings.TrimPrefix(t.lower(), t.key)
	return after[:1], after[1:]
}

// valuesIn returns what the machines have where the term looks, sorted.
func (t term) valuesIn(all []Machine) []string {
	found := map[string]bool{}
	for i := range all {
		for _, value := range t.valuesOf(&all[i]) {
			found[value] = true
		}
	}
	delete(found, "")
	return slices.Sorted(maps.Keys(found))
}

func (t term) valuesOf(m *Machine) (values []string) {
	q, isQuantity := quantities[t.key]
	if t.isHardware && isQuantity {
		if m.Hardware == nil {
			return nil
		}
		return []string{q.describe(m.Hardware)}
	}
	f := fieldNamed(t.key)
	if t.isHardware {
		return f.values(m)
	}
	if f.values != nil && !f.noLabel {
		values = slices.Clone(f.values(m))
		if f.choices != nil {
			return shownValues(t.key, values)
		}
	}
	for key, value := range m.Labels {
		if strings.ToLower(key) == t.key {
			values = append(values, value)
		}
	}
	return values
}

func (t term) unknownLabel(all []Machine) string {
	found := map[string]bool{}
	for _, m := range all {
		for key := range m.Labels {
			found[strings.ToLower(key)] = true
		}
	}
	keys := slices.Sorted(maps.Keys(found))
	text := fmt.Sprintf(`unknown field or label "%s"`, t.key)
	sign, rest := t.split()
	if bare := strings.TrimLeft(t.key, "–—−"); bare != t.key { // a word processor's minus
		return fmt.Sprintf("%s; did you mean -%s%s%s?", text, bare, sign, rest)
	}
	for _, name := range slices.Concat(keys, fieldNames()) {
		if len(t.key) > 2 && oneSlip(t.key, name) {
			return fmt.Sprintf("%s; did you mean %s%s%s?", text, name, sign, rest)
		}
	}
	if len(keys) == 0 {
		return text
	}
	return text + "; existing labels: " + listed(keys)
}

// listed names the first few values.
func listed(values []string) string {
	var shown []string
	for _, value := range values[:min(len(values), mostListed)] {
		if letters := []rune(value); len(letters) > longestValue {
			value = string(letters[:longestValue]) + "…"
		}
		if strings.ContainsAny(value, " ,") {
			value = `"` + value + `"`
		}
		shown = append(shown, value)
	}
	text := strings.Join(shown, ", ")
	if len(values) > mostListed {
		text += fmt.Sprintf(" and %d more", len(values)-mostListed)
	}
	return text
}
