package api

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/auth"
)

// maxDHCPChanges is enough to replace every option of a machine.
const maxDHCPChanges = 64

// operatorsOptions are the DHCP options that do not choose what a machine boots. The others are for
// admins: whatever another server boots can erase disks without an approval.
var operatorsOptions = []string{"hostname", "domain", "search", "ntp", "routes", "mtu", "lease_time"}

// checkDHCPEdit refuses changes of DHCP options that no machine could take.
func (s *Server) checkDHCPEdit(changes map[string]string) error {
	if len(changes) > maxDHCPChanges {
		return fieldProblem("dhcp", fmt.Sprintf("too many DHCP options (%d); the limit is %d per request", len(changes), maxDHCPChanges))
	}
	return nil
}

// withStandardMACs rewrites the MACs in keys such as dns@MAC. checkDHCPOptions refuses those that are invalid.
func withStandardMACs(changes map[string]string) map[string]string {
	if len(changes) == 0 {
		return nil
	}
	out := map[string]string{}
	for _, typed := range slices.Sorted(maps.Keys(changes)) {
		key := typed
		name, nic, _ := strings.Cut(typed, "@")
		if mac, err := wire.ParseMAC(nic); err == nil {
			key = name + "@" + mac
		}
		out[key] = cmp.Or(changes[typed], out[key])
	}
	return out
}

// checkDHCPOptions says what is wrong with the options that any NIC would get after an edit.
func (s *Server) checkDHCPOptions(e fleet.MachineEdit, m *fleet.Machine) error {
	for _, key := range slices.Sorted(maps.Keys(e.DHCP)) {
		_, nic, isForNIC := strings.Cut(key, "@")
		if isForNIC && e.DHCP[key] != "" && !slices.Contains(m.IDs.MACs, nic) {
			return fmt.Errorf("%s: @ must be followed by one of the machine's MACs (%s)", key, strings.Join(m.IDs.MACs, ", "))
		}
	}
	mayChange := len(e.DHCP) > 0 || e.DNS != nil || e.BondMACs != nil
	if s.cfg.CheckDHCP == nil || len(m.DHCP) == 0 || !mayChange {
		return nil
	}
	for _, mac := range slices.Concat([]string{""}, m.IDs.MACs) {
		if err := s.cfg.CheckDHCP(m.DHCPFor(mac)); err != nil {
			return err
		}
	}
	return nil
}

// changedOptions returns the options whose values differ, also through a field that they refer to.
func changedOptions(old, m *fleet.Machine) map[string]string {
	changed := replacing(old.DHCP, m.DHCP)
	for key, value := range m.DHCP {
		if old.DHCPValue(key) != m.DHCPValue(key) {
			changed[key] = value
		}
	}
	return changed
}

// dhcpWarnings says where DHCP will not do what the author of an edit may expect.
func dhcpWarnings(st *fleet.State, r fleet.EditResult) (warnings []string) {
	old, m := cmp.Or(r.Before, fleet.NoMachine), r.After
	if m == nil || len(m.DHCP) == 0 {
		return nil
	}
	for _, f := range []struct{ key, field, was, is string }{
		{"hostname", "name", old.Name, m.Name},
		{"router", "gateway", old.Gateway, m.Gateway},
		{"dns", "dns", strings.Join(old.DNS, "+"), strings.Join(m.DNS, "+")},
	} {
		value := m.DHCP[f.key]
		staysFixed := value != "" && value == old.DHCP[f.key] && value == m.DHCPValue(f.key)
		if staysFixed && f.was != f.is && value != f.is {
			warnings = append(warnings, fmt.Sprintf("DHCP still sends the %s %s; to change that too, run lpmos machine set %s --dhcp '%[1]s={%[4]s}'",
				f.key, value, m.Name, f.field))
		}
	}
	if m.DHCP["option.12"] != "" && changedOptions(old, m)["hostname"] != "" {
		warnings = append(warnings, "DHCP option.12 overrides hostname on this machine; an admin can remove the option with --dhcp option.12=")
	}
	router := m.DHCPFor(m.AddressCard())["router"]
	if router == old.DHCPFor(old.AddressCard())["router"] && m.Address == old.Address {
		return warnings
	}
	first, _, _ := strings.Cut(strings.ReplaceAll(router, ",", "+"), "+")
	pools := st.PoolsAt(parsed(m.IP()))
	if parsed(first).IsValid() && len(pools) > 0 && !slices.Contains(st.PoolsAt(parsed(first)), pools[0]) {
		warnings = append(warnings, fmt.Sprintf("router %s is outside %s, so DHCP sends that network's router instead", first, pools[0].Network))
	}
	return warnings
}

// objectToDHCP refuses an edit that leaves options which cannot be served, or that needs an admin.
func (s *Server) objectToDHCP(ctx context.Context, e fleet.MachineEdit, r fleet.EditResult) *fleet.Error {
	if err := s.checkDHCPOptions(e, r.After); err != nil {
		return &fleet.Error{Code: fleet.Invalid, Field: "dhcp", Message: fmt.Sprintf("machine %s: %v", r.After.Name, err)}
	}
	if auth.Admin.Met(auth.CallerOf(ctx)) {
		return nil
	}
	if keys := adminsOptions(e.DHCP); keys != "" {
		return &fleet.Error{Code: fleet.Forbidden, Field: "dhcp",
			Message: fmt.Sprintf("only an admin can change %s on machine %s, because these DHCP options can control what it boots", keys, r.After.Name)}
	}
	if keys := adminsOptions(changedOptions(cmp.Or(r.Before, fleet.NoMachine), r.After)); keys != "" {
		return &fleet.Error{Code: fleet.Forbidden, Field: "dhcp",
			Message: fmt.Sprintf("only an admin can make this change to machine %s: it changes the %s that DHCP sends", r.After.Name, keys)}
	}
	// With other ids, the options would reach other hardware.
	if keys := adminsOptions(r.After.DHCP); keys != "" && changesIDs(r) {
		return &fleet.Error{Code: fleet.Forbidden, Field: "macs",
			Message: fmt.Sprintf("only an admin can change the MACs or serial of machine %s, because its record sets %s", r.After.Name, keys)}
	}
	return nil
}

// adminsOptions lists the keys that only admins may set, or is empty.
func adminsOptions(options map[string]string) string {
	keys := slices.Sorted(maps.Keys(options))
	keys = slices.DeleteFunc(keys, func(key string) bool {
		name, _, _ := strings.Cut(key, "@")
		return slices.Contains(operatorsOptions, name)
	})
	return clip(strings.Join(keys, ", "))
}

func changesIDs(r fleet.EditResult) bool {
	if r.Before == nil {
		return false
	}
	return r.Before.IDs.Serial != r.After.IDs.Serial || !slices.Equal(r.Before.IDs.MACs, r.After.IDs.MACs)
}
