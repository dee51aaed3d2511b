package planner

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

// VariableNames lists the variables for messages, without labels.KEY.
const VariableNames = "name, serial, uuid, mac, mac1 to mac16, address, static_address, prefix, netmask, gateway, " +
	"dns, dns1 to dns3, address6, prefix6, gateway6"

// numberedNICs is how many NICs have a variable with their MAC.
const numberedNICs = 16

// emptyValues has every variable but the labels.
var emptyValues = machineValues(&planning.Machine{}, spec{})

// IsVariable reports whether user data and network files have a variable of that name.
func IsVariable(name string) bool {
	_, exists := emptyValues[name]
	return exists || strings.HasPrefix(name, labelPrefix)
}

// addressValues returns the addresses of the machine's record, completed from the network settings.
func addressValues(record planning.Machine, form *settings.NetworkForm) map[string]string {
	record.Gateway = cmp.Or(record.Gateway, form.Networks()[0].Gateway)
	if len(record.DNS) == 0 {
		record.DNS = settings.WithoutNone(form.DNS)
	}
	for _, n := range form.Networks() {
		if n.IPv6 == nil || n.IPv6.Label != "" {
			continue
		}
		record.Gateway6 = cmp.Or(record.Gateway6, n.IPv6.Gateway)
		address, err := address6Of(n.IPv6, &record)
		if err == nil {
			record.Address6 = address.String()
		}
	}
	values := record.AddressValues()
	if values["prefix"] == "" && form.Prefix > 0 {
		values["prefix"] = strconv.Itoa(form.Prefix)
		values["netmask"] = planning.Netmask(values["prefix"])
	}
	return values
}

// machineValues returns the variables of a machine. Those that it lacks are empty.
func machineValues(m *planning.Machine, spec spec) map[string]string {
	values := addressValues(*m, cmp.Or(spec.Network, &settings.NetworkForm{}))
	values["name"] = cmp.Or(spec.Hostname, m.Name)
	values["serial"] = m.Serial
	values["uuid"] = m.UUID
	values["mac"] = m.AddressCard
	values["address"] = cmp.Or(values["static_address"], m.Leased)
	var nics [numberedNICs]wire.NIC
	if m.Inventory != nil {
		copy(nics[:], CardsByPlace(m.Inventory))
	}
	for i, nic := range nics {
		values["mac"+strconv.Itoa(i+1)] = nic.MAC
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
		return found("unknown_variable", "variable", ref.name, "variables", VariableNames)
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
