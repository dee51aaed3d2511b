package doctor

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/netcheck"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (h *Host) arpAndRoutes(context.Context) Finding {
	if h.node.runs || h.Inside {
		return skip("the running node checks ARP and routes itself; see the alarms check")
	}
	return CheckARPAndRoutes(h.Config.Interfaces)
}

// CheckARPAndRoutes looks for a second NIC that answers ARP for a boot address, and for relayed networks without a
// route.
func CheckARPAndRoutes(configured []config.Interface) Finding {
	var interfaces []netboot.Interface
	for _, c := range configured {
		if in, err := c.Netboot(); err == nil { // the configuration check reports errors
			interfaces = append(interfaces, in)
		}
	}
	reports, err := netcheck.Check(interfaces)
	var problems, fixes []string
	for _, r := range reports {
		if r.State == service.OK {
			continue
		}
		problems = append(problems, r.Problem)
		if !slices.Contains(fixes, r.Fix) {
			fixes = append(fixes, r.Fix)
		}
	}
	switch {
	case len(problems) > 0:
		return warn(strings.Join(fixes, "; "), "%s", strings.Join(problems, "; "))
	case errors.Is(err, os.ErrPermission):
		return skip("checking ARP responses requires root; run sudo lpmos doctor")
	case err != nil:
		return skip("%v", err)
	case len(reports) == 0:
		return skip("no interface in dhcp or proxy mode is up")
	case slices.ContainsFunc(interfaces, func(in netboot.Interface) bool { return in.NoProbe }):
		return ok("no relayed network in the configuration lacks a route; with no_probe, only a running node detects a second NIC")
	}
	return ok("no other NIC answers ARP for a boot address, and no relayed network in the configuration lacks a route")
}

// netbootAlarms leaves out the alarms that name an interface but have nothing to do with other DHCP servers.
func netbootAlarms(view *types.ClusterView) (alarms []string) {
	for _, s := range view.Services {
		if s.Service == service.Netboot && s.State != service.OK {
			alarms = append(alarms, s.Problem)
		}
	}
	return alarms
}
