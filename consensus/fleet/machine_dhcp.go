package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// The rules keep a machine's DHCP options as text, and only bound it. The node that takes a request
// checks what the text means, so a new option needs no level.

// setDHCP adds options to the record. An empty value removes one.
func (r *Record) setDHCP(changes map[string]string) *Error {
	options := map[string]string{}
	maps.Copy(options, r.DHCP)
	maps.Copy(options, changes)
	maps.DeleteFunc(options, func(_, value string) bool { return value == "" })
	if err := checkDHCP(options); err != nil {
		return err
	}
	r.DHCP = nilIfEmpty(options)
	return nil
}

func checkDHCP(options map[string]string) *Error {
	if len(options) > maxDHCPOptions {
		return invalid("dhcp", "the machine would have %d DHCP options; the limit is %d", len(options), maxDHCPOptions)
	}
	for _, key := range slices.Sorted(maps.Keys(options)) {
		if err := cmp.Or(settings.CheckText("dhcp", key, settings.MaxLabelKey), settings.CheckText("dhcp", options[key], maxDHCPValue)); err != nil {
			return err
		}
	}
	return nil
}

func dhcpChanges(was, is map[string]string) (changes []audit.Phrase) {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(is))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		if was[key] != is[key] {
			changes = append(changes, audit.Phrase{Kind: "dhcp_changed", Args: audit.Args{"key": key, "from": was[key], "to": is[key]}})
		}
	}
	return changes
}

// DHCPFor returns the DHCP options of one NIC. A key such as dns@MAC applies to that NIC and its bond, where it
// overrides dns. Variables are replaced, and an option whose variable is empty is left out. No rule calls this.
func (m *Machine) DHCPFor(mac string) map[string]string {
	if len(m.DHCP) == 0 {
		return nil
	}
	options := map[string]string{}
	for _, scope := range slices.Concat([]string{""}, m.BondOf(mac)) {
		for key := range m.DHCP {
			name, nic, _ := strings.Cut(key, "@")
			value := m.DHCPValue(key)
			if nic == scope && value != "" {
				options[name] = value
			}
		}
	}
	return options
}

// DHCPValue returns one of the record's DHCP options, with the value of the field that it refers to, if any.
func (m *Machine) DHCPValue(key string) string {
	name, _, _ := strings.Cut(key, "@")
	value := m.DHCP[key]
	switch {
	case name == "hostname" && value == "{name}":
		if LooksLikeAddress(m.Name) {
			return ""
		}
		return m.Name
	case name == "router" && value == "{gateway}":
		return m.Gateway
	case name == "dns" && value == "{dns}":
		isIPv6 := func(server string) bool { return strings.Contains(server, ":") }
		return strings.Join(slices.DeleteFunc(slices.Clone(m.DNS), isIPv6), "+")
	}
	return value
}
