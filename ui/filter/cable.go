package filter

import (
	"cmp"
	"slices"
	"strings"
)

// HardwareCable is the switch port that one NIC is connected to.
type HardwareCable struct {
	Switch   string `json:"switch"`
	Port     string `json:"port" doc:"ID of the switch port"`
	PortName string `json:"port_name,omitempty" doc:"Name of the switch port, if it differs from the ID"`
}

// cableKey is the key of the terms that cableTerms adds. No query can contain it.
const cableKey = "switch=port"

// cableTerms returns a term for each port, which requires it to be on its switch. Equally many switches and ports
// are paired in order. Otherwise, each port must be on one of the switches. Exclusions are not paired.
func cableTerms(terms []term) (cables []term) {
	termsOf := func(key string) []term {
		return slices.DeleteFunc(slices.Clone(terms), func(t term) bool { return t.key != key || !t.isHardware || t.not })
	}
	switches, ports := termsOf("switch"), termsOf("port")
	if len(switches) == 0 {
		return nil
	}
	for i, port := range ports {
		candidates := switches
		if len(switches) == len(ports) {
			candidates = switches[i : i+1]
		}
		cables = append(cables, cableTerm(candidates, port))
	}
	return cables
}

func cableTerm(switches []term, port term) term {
	hasBoth := func(m *Machine) bool {
		return port.matches(m) && slices.ContainsFunc(switches, func(t term) bool { return t.matches(m) })
	}
	match := func(m *Machine) bool {
		if !hasBoth(m) {
			return true // another term fails already, and an expectation reports each shortfall once
		}
		return slices.ContainsFunc(m.Hardware.Cables, func(c HardwareCable) bool {
			return hasBoth(&Machine{Hardware: &Hardware{Switches: []string{c.Switch}, Ports: []string{c.Port, c.PortName}}})
		})
	}
	var words []string
	for _, t := range switches {
		words = append(words, t.word)
	}
	return term{word: strings.Join(words, " or ") + " and " + port.word + " on the same cable", key: cableKey,
		values: []value{{match: match}}, reads: ReadsHardware, isHardware: true}
}

// describeCables sorts the cables, because an acceptance is bound to this text.
func describeCables(h *Hardware) string {
	var cables []string
	for _, c := range h.Cables {
		cables = append(cables, c.Switch+" "+cmp.Or(c.PortName, c.Port))
	}
	slices.Sort(cables)
	return listOrNone(cables)
}
