package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// settingDefaults are the values of the settings that have a value even if none is set.
var settingDefaults = map[string]string{"lease_time": "1h", "only_listed": "false"}

// view describes a network as it is, or would be, with these stored settings.
func (n *networkNodes) view(entry fleet.NetworkSettings) types.Subnet {
	services := n.services(entry)
	shown := NetworkService{Values: entry.Values, Relayed: len(entry.Via) > 0}
	if len(services) > 0 {
		shown = services[0].NetworkService
	}
	v := types.Subnet{
		Network: entry.Network, Mode: shown.Mode, Relayed: shown.Relayed, Via: entry.Via,
		Nodes: []types.SubnetNode{}, Settings: subnetSettings(entry, shown),
		Revision: entry.Revision, ChangedBy: entry.By, ChangedAt: entry.At,
	}
	if len(services) > 0 {
		v.Usage = n.usage(storedSubnet(entry.Network), shown.Values)
	}
	for _, s := range services {
		v.Nodes = append(v.Nodes, types.SubnetNode{Name: s.node.Name, Region: s.node.Region,
			Interface: s.Interface, Mode: s.Mode, Pending: !s.Running && s.Problem == "", Problem: s.Problem})
	}
	for _, node := range n.unreachable {
		if node.serves(entry) {
			v.Nodes = append(v.Nodes, types.SubnetNode{Name: node.Name, Region: node.RegionID, Unreachable: true})
		}
	}
	slices.SortStableFunc(v.Nodes, func(a, b types.SubnetNode) int { return cmp.Compare(a.Name, b.Name) })
	v.Warnings = slices.Concat(n.subnetWarnings(v, shown), fileDifferences(services))
	return v
}

func subnetSettings(entry fleet.NetworkSettings, shown NetworkService) []types.SubnetSetting {
	keys := slices.Clone(shown.Keys)
	for _, key := range slices.Sorted(maps.Keys(entry.Values)) {
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	settings := make([]types.SubnetSetting, len(keys))
	for i, key := range keys {
		fileValue := cmp.Or(shown.File[key], settingDefaults[key])
		stored, isStored := entry.Values[key]
		if key == "permanent_lease_time" && !isStored {
			fileValue = shown.Values[key] // its default depends on lease_time
		}
		setting := types.SubnetSetting{Key: key, Value: fileValue, Source: types.SourceDefault, FileValue: fileValue}
		switch {
		case isStored:
			setting.Value = cmp.Or(stored, settingDefaults[key])
			setting.Source = types.SourceCluster
		case shown.File[key] != "":
			setting.Source = types.SourceFile
		}
		settings[i] = setting
	}
	return settings
}

// subnetSetting returns a network's setting, or its default if the network does not list it.
func subnetSetting(v types.Subnet, key string) types.SubnetSetting {
	for _, setting := range v.Settings {
		if setting.Key == key {
			return setting
		}
	}
	return types.SubnetSetting{Key: key, Value: settingDefaults[key], Source: types.SourceDefault}
}

func (n *networkNodes) subnetWarnings(v types.Subnet, shown NetworkService) (warnings []string) {
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	if len(v.Nodes) == 0 {
		warn("no node serves this network, so its settings have no effect; configure an interface for it, or remove it")
	}
	if other, overlaps := n.served.Overlapping(storedSubnet(v.Network)); overlaps && len(v.Via) > 0 {
		warn("this network overlaps %s, and a node can serve only one of them; remove one of the networks", other)
	}
	for _, node := range v.Nodes {
		if node.Problem != "" {
			warn("node %s ignores the cluster's settings for this network: %s", node.Name, node.Problem)
		}
	}
	if v.Mode == "dhcp" && v.Relayed && subnetSetting(v, "router").Value == "" {
		warn("this relayed network has no router, so its machines cannot reach the node; set router to its gateway")
	}
	if v.Usage != nil && v.Usage.Free == 0 {
		warn("the DHCP range is full, so new machines cannot get an IP address; expand the range")
	}
	for _, setting := range v.Settings {
		if v.Mode != "" && !slices.Contains(shown.Keys, setting.Key) {
			warn("%s has no effect on this network in %s mode", setting.Key, v.Mode)
		}
	}
	return warnings
}

// fileDifferences warns about the settings on which the files of a network's nodes disagree.
func fileDifferences(services []nodeService) (warnings []string) {
	for _, other := range services {
		first := services[0]
		if first.Problem != "" || other.Problem != "" {
			continue
		}
		for _, key := range other.Keys {
			a := cmp.Or(first.Values[key], settingDefaults[key], "none")
			b := cmp.Or(other.Values[key], settingDefaults[key], "none")
			if a != b && slices.Contains(first.Keys, key) {
				warnings = append(warnings, fmt.Sprintf("the configuration files differ: %s is %s on node %s and %s on node %s; "+
					"a value set in the cluster applies to both", key, a, first.node.Name, b, other.node.Name))
			}
		}
	}
	return warnings
}
