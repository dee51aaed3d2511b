package fleet

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// setRecord copies the edit's fields, except name and ids, and checks the result.
func (m *Machine) setRecord(e MachineEdit) *Error {
	for _, f := range RecordFields {
		given := f.Given(&e)
		if given == nil {
			continue
		}
		if err := settings.CheckText(f.Key, *given, cmp.Or(f.limit, maxRecordText)); err != nil {
			return err
		}
		text := strings.TrimSpace(*given)
		if text != "" && f.Choices != nil && !slices.Contains(f.Choices, text) {
			return invalid(f.Key, "invalid %s %.60q; choose from %s", f.Key, text, strings.Join(f.Choices, ", "))
		}
		f.Set(m, text)
	}
	if e.DNS != nil {
		m.DNS = append([]string(nil), *e.DNS...)
	}
	if _, err := settings.ParseDiskRule(m.Disk); err != nil {
		return invalid("disk", "%v", err)
	}
	if m.Preset != "" && !plain.ValidName(m.Preset) {
		return invalid("preset", "invalid preset name %.70q; see lpmos preset list", m.Preset)
	}
	if strings.ContainsAny(m.BMC, "@ ") {
		return invalid("bmc", "the BMC address must be an IP address, hostname or URL, without a username or password")
	}
	return cmp.Or(m.setLabels(e.Labels), m.setDHCP(e.DHCP), m.checkNetwork())
}

func (r *Record) setLabels(changes map[string]string) *Error {
	labels := map[string]string{}
	maps.Copy(labels, r.Labels)
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		value := strings.TrimSpace(changes[key])
		if value == "" && len(key) <= settings.MaxLabelKey {
			delete(labels, key)
			continue
		}
		if err := cmp.Or(settings.CheckLabelName(key), settings.CheckText("labels", value, maxRecordText)); err != nil {
			return err
		}
		labels[key] = value
	}
	if len(labels) > maxLabels {
		return invalid("labels", "the machine would have %d labels; the limit is %d", len(labels), maxLabels)
	}
	r.Labels = nilIfEmpty(labels)
	return nil
}

func nilIfEmpty(m map[string]string) map[string]string {
	if len(m) == 0 {
		return nil
	}
	return m
}

func isHostAddress(text string) bool {
	addr, err := netip.ParseAddr(text)
	return err == nil && addr.Is4() && addr.IsGlobalUnicast()
}

func (r Record) checkNetwork() *Error {
	prefix, err := netip.ParsePrefix(r.Address)
	switch {
	case r.Address != "" && (!isHostAddress(r.IP()) || r.Address != r.IP() && err != nil):
		return invalid("address", "invalid IPv4 host address %.60q; use the form 10.0.0.5 or 10.0.0.5/24", r.Address)
	case err == nil && plain.IsNetworkEnd(r.Address, prefix.Addr()):
		return invalid("address", "%s is the network or broadcast address of %s", r.IP(), prefix.Masked())
	case r.Gateway != "" && !isHostAddress(r.Gateway):
		return invalid("gateway", "invalid IPv4 gateway %.60q; use the form 10.0.0.1", r.Gateway)
	case r.Gateway != "" && r.Gateway == r.IP():
		return invalid("gateway", "%s cannot be both the machine's address and its gateway", r.Gateway)
	case len(r.DNS) > maxNameServers:
		return invalid("dns", "too many DNS servers (%d); the limit is %d", len(r.DNS), maxNameServers)
	}
	for _, server := range r.DNS {
		if addr, err := netip.ParseAddr(server); err != nil || addr.Zone() != "" {
			return invalid("dns", "invalid DNS server %.60q; use an IP address such as 10.0.0.1", server)
		}
	}
	return nil
}

// recordChanges lists what an edit changes. It goes into the audit, so it leaves out the values
// that only admins may see. Their order is hashed.
func recordChanges(old, m *Machine) (changes []audit.Phrase) {
	compare := func(field, was, is string) {
		if was != is {
			changes = append(changes, audit.Phrase{Kind: "field_changed", Args: audit.Args{"field": field, "from": was, "to": is}})
		}
	}
	compare("name", old.Name, m.Name)
	compare("mac", strings.Join(old.IDs.MACs, " "), strings.Join(m.IDs.MACs, " "))
	compare("serial", old.IDs.Serial, m.IDs.Serial)
	compare("address", old.Address, m.Address)
	if old.Address != "" && m.Address != "" {
		compare("address_card", old.AddressCard(), m.AddressCard())
	}
	if old.isReserved(m.IP()) && !m.isReserved(m.IP()) {
		changes = append(changes, audit.Phrase{Kind: "address_adopted", Args: audit.Args{"address": m.IP()}})
	}
	compare("gateway", old.Gateway, m.Gateway)
	compare("dns", strings.Join(old.DNS, " "), strings.Join(m.DNS, " "))
	compare("disk", old.Disk, m.Disk)
	compare("out_of_service", old.OutOfService, m.OutOfService)
	compare("preset", old.Preset, m.Preset)
	for _, f := range FurtherRecordFields() {
		compare(f.Key, f.Get(&old.Record), f.Get(&m.Record))
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(old.Labels)), maps.Keys(m.Labels))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		if was, is := old.Labels[key], m.Labels[key]; was != is {
			changes = append(changes, audit.Phrase{Kind: "label_changed", Args: audit.Args{"key": key, "from": was, "to": is}})
		}
	}
	changes = append(changes, dhcpChanges(old.DHCP, m.DHCP)...)
	if m.Protected && !old.Protected {
		changes = append(changes, audit.Phrase{Kind: "now_protected"})
	}
	if old.Note != m.Note {
		changes = append(changes, audit.Phrase{Kind: "field_edited", Args: audit.Args{"field": "note"}})
	}
	if old.BMC != m.BMC || old.BMCUser != m.BMCUser {
		changes = append(changes, audit.Phrase{Kind: "field_edited", Args: audit.Args{"field": "bmc"}})
	}
	return changes
}

// checkNetworkChanges refuses a new gateway or DNS server that cannot work. Stored ones do not block other edits.
func (r Record) checkNetworkChanges(old Record) *Error {
	isNew := r.Gateway != old.Gateway || r.Address != old.Address
	subnet, _ := netip.ParsePrefix(r.Address)
	gateway, _ := netip.ParseAddr(r.Gateway)
	if isNew && subnet.Contains(gateway) && plain.IsNetworkEnd(r.Address, gateway) {
		return invalid("gateway", "gateway %s is the network or broadcast address of %s; use the router's address", gateway, subnet.Masked())
	}
	return settings.CheckNewDNS("dns", r.DNS, old.DNS)
}
