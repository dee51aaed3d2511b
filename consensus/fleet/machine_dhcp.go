package fleet

import (
	"cmp"
	"maps"
	"slices"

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
