package fleet

import (
	"errors"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// From LevelHosts on, a profile's templates can use the machine's record. Earlier levels refuse all these names, so no
// stored template changes its meaning. That is why a label is {{label:KEY}}: {{labels.KEY}} has always stayed as it is.

// recordVariables describes the variables that come from the machine's record.
func recordVariables() map[string]string {
	return map[string]string{
		"static_address": "the IPv4 address in the machine's record",
		"prefix":         "the prefix length of static_address, such as 24",
		"netmask":        "the netmask of static_address, such as 255.255.255.0",
		"gateway":        "the gateway in the machine's record",
		"dns":            "the DNS servers in the machine's record, separated by commas",
		"dns1":           "the first DNS server; also dns2 and dns3",
		"address6":       "the IPv6 address in the machine's record",
		"prefix6":        "the prefix length of address6",
		"gateway6":       "the IPv6 gateway in the machine's record",
		"label:KEY":      "the value of one of the machine's labels; in --args, it can be a URL with ? = & %",
	}
}

func isRecordVariable(name string) bool {
	key, isLabel := strings.CutPrefix(name, "label:")
	if isLabel {
		return key != ""
	}
	_, exists := new(planning.Machine).AddressValues()[name]
	return exists
}

// recorded returns a variable of the machine's record, as the plan has fixed it if there is one.
func (v Values) recorded(name string, m *Machine) string {
	key, isLabel := strings.CutPrefix(name, "label:")
	switch {
	case v.plan != nil:
		return v.plan.FirstBoot.Values[name]
	case isLabel:
		return m.Labels[key]
	}
	return m.ForPlanner().AddressValues()[name]
}

// recordValue returns the value of a variable of the machine's record, if it is set and safe in a script.
func recordValue(name, value string) (string, error) {
	words := strings.Split(value, ",")
	if strings.HasPrefix(name, "label:") {
		words = []string{value}
	}
	if value == "" {
		return "", errors.New("the value is not set in the machine record; set it with lpmos machine set")
	}
	for _, word := range words {
		if !plain.IsWord(word) {
			return "", fmt.Errorf("the value is %.80q, but only letters, digits and . : _ / - are allowed in a script", value)
		}
	}
	return value, nil
}
