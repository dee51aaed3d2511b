package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// maxNamedNetworks limits the networks that one finding names.
const maxNamedNetworks = 10

// readNetworks gets the running node's view of its networks, on which the tree of checks depends.
func (h *Host) readNetworks() {
	if h.ConfigErr != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), nodePatience)
	defer cancel()
	c := client.AtTheNode(h.Config.DataDir)
	activity, err := c.Network(ctx)
	if err != nil {
		return // lookForNode says why
	}
	h.activity = activity
	if list, err := c.Subnets(ctx); err == nil {
		h.subnets = list.Networks
	}
	if stats, err := c.Stats(ctx); err == nil {
		h.stats = &stats
	}
}

// applyClusterSettings replaces the file's values with those that the cluster stores for each interface's own
// network.
func (h *Host) applyClusterSettings() {
	h.Config.Interfaces = slices.Clone(h.Config.Interfaces) // inside a node, the slice is the node's
	for i := range h.Config.Interfaces {
		in := &h.Config.Interfaces[i]
		own, err := netboot.InterfaceNetwork(in.Name)
		if err != nil {
			continue // the interface's checks say why
		}
		subnet := own.Masked().String()
		for _, n := range h.subnets {
			if n.Network == subnet {
				override(in, n.Settings)
			}
		}
	}
}

// override applies the stored settings that the checks read.
func override(in *config.Interface, settings []types.SubnetSetting) {
	for _, s := range settings {
		if s.Source == types.SourceCluster && s.Key == "range" {
			in.Range = s.Value
		}
	}
}

// routers warns about relayed networks whose machines get no route to the node. A network that only hands out
// addresses works without one, so the exit code does not change.
func (h *Host) routers(context.Context) Finding {
	missing := h.relayedWithoutRouter()
	if len(missing) == 0 {
		return ok("no relayed networks are missing a gateway")
	}
	names := strings.Join(missing[:min(len(missing), maxNamedNetworks)], ", ")
	if len(missing) > maxNamedNetworks {
		names += fmt.Sprintf(" and %d more", len(missing)-maxNamedNetworks)
	}
	found := warn("lpmos network set "+missing[0]+" --gateway IP, or set router in the configuration file",
		"no router is set for %s; machines behind a DHCP relay need a gateway to download boot files from the node", names)
	found.Advice = true
	return found
}

// relayedWithoutRouter reads the settings in effect or, without a running node, the file.
func (h *Host) relayedWithoutRouter() (subnets []string) {
	isRouter := func(s types.SubnetSetting) bool { return s.Key == "router" && s.Value != "" }
	for _, n := range h.subnets {
		if n.Relayed && n.Mode == string(netboot.ModeDHCP) && !slices.ContainsFunc(n.Settings, isRouter) {
			subnets = append(subnets, n.Network)
		}
	}
	if len(h.subnets) > 0 {
		return subnets
	}
	for _, configured := range h.Config.Interfaces {
		in, err := configured.Netboot()
		if err != nil || in.Mode != netboot.ModeDHCP {
			continue
		}
		networks, _ := netboot.ServedNetworks(in) // the interface's checks report errors
		for _, n := range networks {
			if !n.SeenClient && !n.Router.IsValid() {
				subnets = append(subnets, n.Prefix.String())
			}
		}
	}
	return subnets
}
