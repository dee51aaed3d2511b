package filter

import (
	"fmt"
	"slices"
	"strings"
)

// ParseExpectation reads a filter that says what hardware a machine should have. It knows no labels, so
// that a misspelled field is an error and not a rack of refused machines.
func ParseExpectation(query string) (Filter, error) {
	f, err := parse(query, parser{noLabels: true})
	if err == nil && len(f.terms) == 0 {
		return Filter{}, fmt.Errorf("specify the expected hardware, such as %s", expectationExample)
	}
	return f, err
}

const expectationExample = "nvme=2 memory=256G links=2x25G"

// expectable are the fields other than quantities that say something about hardware.
var expectable = []string{"gpu", "arch", "health", "switch", "port", "vendor", "disk", "firmware"}

func errNoHardware(word string) error {
	return fmt.Errorf(`"%s" is not a hardware condition; use conditions like %s, with the fields memory, dimms, cores, threads, disks, nvme, ssd, hdd, links, speed, gpus, %s`,
		word, expectationExample, strings.Join(expectable, ", "))
}

// Unmet returns the terms of an expectation that a machine does not match, each with what it has instead.
func (f Filter) Unmet(m Machine) (unmet []string) {
	for _, t := range f.terms {
		if !t.matches(&m) {
			unmet = append(unmet, t.word+", but "+found(t.key, &m))
		}
	}
	return unmet
}

var storedPhrases = strings.NewReplacer(
	", but the machine has ", ", but it has ",
	", but the machine's health is ", ", but its health is ",
)

// StoredUnmet returns results of Unmet in the form that acceptances store. That form is permanent, so that an
// acceptance holds on nodes of every version.
func StoredUnmet(unmet []string) (stored []string) {
	for _, text := range unmet {
		stored = append(stored, storedPhrases.Replace(text))
	}
	return stored
}

func found(key string, m *Machine) string {
	if q, ok := quantities[key]; ok {
		return "the machine has " + q.describe(m.Hardware)
	}
	if key == cableKey {
		return "the machine has " + describeCables(m.Hardware)
	}
	if key == "health" {
		return "the machine's health is " + m.Health
	}
	values := slices.Clone(fieldNamed(key).values(m))
	slices.Sort(values) // an acceptance is bound to this text, and disks change their order
	return "the machine has " + listOrNone(slices.Compact(values))
}
