package api

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/auth"
)

// maxDHCPChanges is enough to replace every option of a machine.
const maxDHCPChanges = 64

// operatorsOptions are the DHCP options that do not choose what a machine boots. The others are for
// admins: whatever another server boots can erase disks without an approval.
var operatorsOptions = []string{"domain", "search", "ntp", "routes", "mtu", "lease_time"}

// checkDHCPEdit refuses changes of DHCP options that no machine could take.
func (s *Server) checkDHCPEdit(changes map[string]string) (err error) {
	if len(changes) == 0 {
		return nil
	}
	if len(changes) > maxDHCPChanges {
		return fieldProblem("dhcp", fmt.Sprintf("%d DHCP options are given; one request can change %d", len(changes), maxDHCPChanges))
	}
	s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckLevel(fleet.LevelConsent, "set a machine's DHCP options") })
	return err
}

// objectToDHCP refuses an edit that leaves options which cannot be served, or that needs an admin.
func (s *Server) objectToDHCP(ctx context.Context, e fleet.MachineEdit, r fleet.EditResult) *fleet.Error {
	if len(e.DHCP) > 0 && s.cfg.CheckDHCP != nil {
		if err := s.cfg.CheckDHCP(r.After.DHCP); err != nil {
			return &fleet.Error{Code: fleet.Invalid, Field: "dhcp", Message: fmt.Sprintf("machine %s: %v", r.After.Name, err)}
		}
	}
	if auth.Admin.Met(auth.CallerOf(ctx)) {
		return nil
	}
	if keys := adminsOptions(e.DHCP); keys != "" {
		return &fleet.Error{Code: fleet.Forbidden, Field: "dhcp",
			Message: fmt.Sprintf("only an admin can change %s of machine %s: such DHCP options can choose what it boots", keys, r.After.Name)}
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
	keys = slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(operatorsOptions, key) })
	return clip(strings.Join(keys, ", "))
}

func changesIDs(r fleet.EditResult) bool {
	if r.Before == nil {
		return false
	}
	return r.Before.IDs.Serial != r.After.IDs.Serial || !slices.Equal(r.Before.IDs.MACs, r.After.IDs.MACs)
}
