package planner

import (
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// cloud-init renders no template in a network file, so the planner fills in the variables. The plan carries the
// result: the approval covers it, and agents of every version can write it.

// maxFilledNetwork bounds a filled-in file in bytes, because the log stores one for each machine.
const maxFilledNetwork = 16 << 10

// NetworkTemplate is a network file, which may use a machine's variables.
type NetworkTemplate struct {
	// Variables are the variables that the file uses. Without any, even escaped, it is passed on byte for byte.
	Variables []string
	// Unknown are the other names between double braces.
	Unknown []string

	text        string
	onlyEscapes bool
}

// ReadNetworkTemplate finds the variables of a network file.
func ReadNetworkTemplate(file string) NetworkTemplate {
	t := NetworkTemplate{text: file}
	if !strings.Contains(file, "{{") {
		return t
	}
	prefixed := withPrefixes(file)
	filled := fillNetwork(prefixed, func(v wire.Variable) string {
		if v.Foreign || !IsVariable(v.Name) {
			t.Unknown = append(t.Unknown, v.Name)
		} else {
			t.Variables = append(t.Variables, v.Name)
		}
		return ""
	})
	t.onlyEscapes = len(t.Unknown) == 0 && len(t.Variables) == 0 && filled != prefixed
	slices.Sort(t.Variables)
	t.Variables = slices.Compact(t.Variables)
	if t.HasVariables() {
		t.text = prefixed
	}
	return t
}

// literalPrefix marks an escaped variable on its way through package wire.
const literalPrefix = "literal."

// fillNetwork fills in a text from withPrefixes.
func fillNetwork(text string, lookup wire.Lookup) string {
	return wire.FillYAML(text, func(v wire.Variable) string {
		name, isLiteral := strings.CutPrefix(v.Name, literalPrefix)
		if isLiteral {
			return "{{" + name + "}}"
		}
		return lookup(v)
	})
}

// withPrefixes turns {{dns}} into {{lpmos.dns}}, because package wire knows only the oldest variables without that.
func withPrefixes(file string) string {
	for _, name := range slices.Sorted(maps.Keys(emptyValues)) {
		for _, escape := range []string{`{{"{{"}}`, `{{'{{'}}`} {
			file = strings.ReplaceAll(file, escape+name+"}}", "{{lpmos."+literalPrefix+name+"}}")
		}
	}
	parts := strings.SplitAfter(file, "}}")
	for i, part := range parts {
		open := strings.LastIndex(part, "{{")
		if open < 0 || !strings.HasSuffix(part, "}}") {
			continue
		}
		name := strings.Trim(part[open+2:len(part)-2], " \t")
		_, isVariable := emptyValues[name]
		if isVariable {
			parts[i] = part[:open] + "{{lpmos." + name + "}}"
		}
	}
	return strings.Join(parts, "")
}

// HasVariables reports whether the file has to be filled in. An escaped variable counts.
func (t NetworkTemplate) HasVariables() bool { return len(t.Variables) > 0 || t.onlyEscapes }

// WithPlaceholders returns the file with the mark and the variable's name in place of each value.
func (t NetworkTemplate) WithPlaceholders(mark string) string {
	if !t.HasVariables() {
		return t.text
	}
	return fillNetwork(t.text, func(v wire.Variable) string { return mark + v.Name })
}

// For returns the file that the machine gets, or "" if it cannot be filled in; the plan then says why. hostname may be
// empty.
func (t NetworkTemplate) For(m *planning.Machine, hostname string) string {
	file, _, _ := t.fill(m, hostname)
	return file
}

// AddressesFor lists the static addresses that the machine gets through variables.
func (t NetworkTemplate) AddressesFor(m *planning.Machine, hostname string) (addresses []string) {
	if !t.HasVariables() {
		return nil
	}
	read := func(file string) SystemAddresses {
		return AddressesOf(&wire.Plan{FirstBoot: wire.FirstBoot{NetworkConfig: file}}, nil, "")
	}
	shared := read(t.WithPlaceholders("x")).Static
	for _, address := range read(t.For(m, hostname)).Static {
		if !slices.Contains(shared, address) {
			addresses = append(addresses, address.String())
		}
	}
	return addresses
}

// checkNetworkFile refuses a network file that needs a value which the machine's record lacks.
func checkNetworkFile(set settings.Settings, m *planning.Machine) error {
	t := ReadNetworkTemplate(set.NetworkConfig)
	if !t.HasVariables() || set.OnlyErases() {
		return nil
	}
	if m.Inventory == nil { // its first report may bring these
		t.Variables = slices.DeleteFunc(t.Variables, func(name string) bool {
			return name == "serial" || name == "uuid" || strings.HasPrefix(name, "mac")
		})
	}
	_, err := t.values(m, "")
	return err
}

// fill returns the machine's file and the values in it.
func (t NetworkTemplate) fill(m *planning.Machine, hostname string) (file string, used map[string]string, err error) {
	if !t.HasVariables() {
		return t.text, nil, nil
	}
	used, err = t.values(m, hostname)
	if err != nil {
		return "", nil, err
	}
	file = fillNetwork(t.text, func(v wire.Variable) string { return used[v.Name] })
	file = splitListItem(file, used["dns"])
	if len(file) > maxFilledNetwork {
		return "", nil, invalid("network_config", found("network_template_too_large", "bytes", len(file), "limit", maxFilledNetwork))
	}
	return file, used, nil
}

// values returns the machine's value of each variable in the file.
func (t NetworkTemplate) values(m *planning.Machine, hostname string) (map[string]string, error) {
	if len(t.Unknown) > 0 {
		return nil, invalid("network_config", found("network_variable_unknown", "variable", t.Unknown[0], "variables", VariableNames))
	}
	all := machineValues(m, spec{Hostname: hostname})
	all["address"] = all["static_address"] // an OS must not configure a DHCP lease as its static address
	used := map[string]string{}
	var missing []string
	for _, name := range t.Variables {
		value, _ := valueOfName(all, name)
		if strings.ContainsFunc(value, breaksLine) {
			return nil, conflict(found("variable_breaks_line", "variable", name, "machine", m.Name, "value", value))
		}
		if value == "" {
			missing = append(missing, name)
		}
		used[name] = value
	}
	if len(missing) == 0 {
		return used, nil
	}
	lacks := conflict(found("network_variables_missing", "machine", m.Name, "variables", listOf(missing)))
	flags := flagsThatSet(missing)
	if len(flags) > 0 {
		lacks.hint(found("set_variables", "machine", m.Name, "flags", strings.Join(flags, " ")))
	}
	return nil, lacks
}

// flagsThatSet returns the first few flags of lpmos machine set that give the variables a value.
func flagsThatSet(variables []string) (flags []string) {
	const most = 8
	for _, name := range variables {
		flag := ""
		switch name {
		case "address", "static_address", "prefix", "netmask":
			flag = "--address ADDRESS/PREFIX"
		case "address6", "prefix6":
			flag = "--address6 ADDRESS/PREFIX"
		case "gateway", "gateway6":
			flag = "--" + name + " ADDRESS"
		case "dns", "dns1", "dns2", "dns3":
			flag = "--dns ADDRESSES"
		}
		key, isLabel := strings.CutPrefix(name, labelPrefix)
		if isLabel {
			flag = "--label " + key + "=VALUE"
		}
		if flag != "" && len(flags) < most && !slices.Contains(flags, flag) {
			flags = append(flags, flag)
		}
	}
	return flags
}

// splitListItem turns each list item that consists of the comma-separated addresses into one item for each address.
func splitListItem(file, addresses string) string {
	if !strings.Contains(addresses, ",") {
		return file
	}
	quoted := `"` + addresses + `"`
	parts := strings.Split(strings.ReplaceAll(file, "'"+addresses+"'", quoted), quoted)
	for i, before := range parts[:len(parts)-1] {
		line := before[strings.LastIndexByte(before, '\n')+1:]
		trimmed := strings.TrimSpace(before)
		separator := ","
		switch {
		case strings.TrimSpace(line) == "-":
			separator = "\"\n" + line + `"`
		case strings.HasSuffix(trimmed, "["), strings.HasSuffix(trimmed, ","):
			separator = `", "`
		}
		parts[i] += strings.ReplaceAll(quoted, ",", separator)
	}
	return strings.Join(parts, "")
}

// planWithNetworkFile plans an install whose network comes from the settings' file, if there is one.
func planWithNetworkFile(m *planning.Machine, spec spec, img *planning.Image) (wire.Plan, error) {
	p, err := planDisks(m, spec, img)
	if err != nil {
		return p, err
	}
	file, used, err := ReadNetworkTemplate(spec.NetworkConfig).fill(m, spec.Hostname)
	if err != nil {
		return wire.Plan{}, err
	}
	p.FirstBoot.NetworkConfig = file
	if len(used) > 0 {
		note(&p, found("network_variables_filled_in", "values", valueList(used)))
	}
	return p, nil
}
