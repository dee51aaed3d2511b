package oldplanner

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// A plan carries only the variables that its user data refers to, so that editing another label
// changes neither what is written nor the approval.

// labelPrefix begins the variable of a label: labels.rack.
const labelPrefix = "labels."

// machineValues returns the variables of a machine that has reported. Those that it lacks are empty.
func machineValues(m *planning.Machine, spec spec) map[string]string {
	form := cmp.Or(spec.Network, &settings.NetworkForm{})
	address, prefix, _ := strings.Cut(m.Address, "/")
	if prefix == "" && form.Prefix > 0 {
		prefix = strconv.Itoa(form.Prefix)
	}
	values := map[string]string{
		"name":    cmp.Or(spec.Hostname, m.Name),
		"serial":  m.Serial,
		"uuid":    m.UUID,
		"mac":     m.AddressCard,
		"address": cmp.Or(address, m.Leased),
		"prefix":  prefix,
		"gateway": cmp.Or(m.Gateway, form.Gateway),
	}
	for key, value := range m.Labels {
		values[labelPrefix+key] = value
	}
	return values
}

// valueOfName looks a variable up. As in cloud-init, an underscore also stands for a dash or a dot in
// the name of a label, which a template could not write after a dot.
func valueOfName(values map[string]string, name string) (value string, exists bool) {
	value, exists = values[name]
	wanted, isLabel := strings.CutPrefix(name, labelPrefix)
	if exists || !isLabel {
		return value, exists
	}
	underscores := strings.NewReplacer("-", "_", ".", "_")
	for _, other := range slices.Sorted(maps.Keys(values)) {
		key, isLabel := strings.CutPrefix(other, labelPrefix)
		if isLabel && underscores.Replace(key) == wanted {
			return values[other], true
		}
	}
	return "", true
}

// addValues gives the plan the variables that its user data refers to, and warns of those that are
// missing or might not stay text.
func addValues(p *wire.Plan, m *planning.Machine, spec spec) error {
	use := findValueUse(p.FirstBoot.UserData)
	if m.OldAgentWaits {
		if use.isSeen() {
			return errOldAgent(m, found("giving_variables"))
		}
		return nil
	}
	if !use.mayUseAny() {
		return nil
	}
	all, used := machineValues(m, spec), map[string]string{}
	for name, value := range all {
		if value != "" && use.takesInBulk(name) {
			used[name] = value
		}
	}
	for _, ref := range use.references {
		value, exists := valueOfName(all, ref.name)
		if value != "" {
			used[ref.name] = value
		}
		if warning := valueWarning(m, ref, value, exists); warning != nil {
			warnOnce(p, warning)
		}
	}
	p.FirstBoot.Values = nilIfEmpty(used)
	return nil
}

// valueWarning says what is wrong with one use of a variable, or nil.
func valueWarning(m *planning.Machine, ref valueReference, value string, exists bool) *wire.Finding {
	switch {
	case !exists:
		return found("template_variable_unknown", "variable", ref.name)
	case value == "" && !ref.optional:
		return found("template_variable_missing", "variable", ref.name, "machine", m.Name)
	case value != "" && ref.raw && !plain.IsWord(value):
		return found("template_variable_unquoted", "variable", ref.name, "machine", m.Name, "value", value)
	}
	return nil
}

func nilIfEmpty(m map[string]string) map[string]string {
	if len(m) == 0 {
		return nil
	}
	return m
}
