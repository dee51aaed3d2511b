package api

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// relayTarget is an attached network of an interface that answers DHCP, and so can serve relayed networks.
type relayTarget struct {
	subnet netip.Prefix
	iface  string // empty unless the subnet is the interface's primary one
}

// relayTargets lists the subnets that a DHCP relay can forward to, on the nodes that reported their interfaces.
func (n *networkNodes) relayTargets() (targets []relayTarget) {
	for _, node := range n.responding {
		for _, subnet := range node.Subnets {
			if !slices.ContainsFunc(node.Addresses, subnet.Contains) {
				continue
			}
			for _, service := range node.Serve(fleet.NetworkSettings{Network: subnet.String()}) {
				switch {
				case service.Relayed, len(service.Keys) == 0:
				case service.Primary:
					targets = append(targets, relayTarget{subnet, service.Interface})
				default:
					targets = append(targets, relayTarget{subnet: subnet})
				}
			}
		}
	}
	return targets
}

func subnetsOfTargets(targets []relayTarget, matches func(relayTarget) bool) (subnets []string) {
	for _, target := range targets {
		if matches(target) {
			subnets = append(subnets, target.subnet.String())
		}
	}
	slices.Sort(subnets)
	return slices.Compact(subnets)
}

// resolveVia turns subnets, addresses and interface names into the subnets of interfaces. Without any, it returns
// the only subnet that is possible.
func (n *networkNodes) resolveVia(names []string) ([]string, error) {
	refuse := func(format string, args ...any) ([]string, error) {
		return nil, fieldProblem("via", "via: "+fmt.Sprintf(format, args...))
	}
	targets := n.relayTargets()
	choices := subnetsOfTargets(targets, func(t relayTarget) bool { return t.iface != "" })
	advice := "choose from " + clip(strings.Join(choices, ", "))
	if len(choices) == 0 {
		advice = "no reachable node has an interface in dhcp or proxy mode; add an interface to a configuration file first"
	}
	if len(names) == 0 {
		if len(choices) == 1 {
			return choices, nil
		}
		return refuse("specify the subnet of the interface that the relay forwards to; %s", advice)
	}
	var via []string
	for _, name := range names {
		found := subnetsOfTargets(targets, func(t relayTarget) bool {
			return (name != "" && t.iface == name) || t.subnet.String() == name || t.subnet.Contains(parsed(name))
		})
		switch {
		case len(found) == 1:
			via = append(via, found[0])
		case len(found) > 1:
			return refuse("%.60q is ambiguous; choose from %s", name, clip(strings.Join(found, ", ")))
		case slices.ContainsFunc(n.unreachable, func(u unreachableNode) bool { return u.networks[name] }):
			via = append(via, name)
		default:
			return refuse("%.60q does not match any interface in dhcp or proxy mode; %s", name, advice)
		}
	}
	return via, nil
}
