package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/agent/plain/prefixset"
)

// StoredNetwork is what the cluster stores for a subnet.
type StoredNetwork struct {
	Network string
	Via     []string          // for a relayed network that no file lists: the subnets of the interfaces that serve it
	Values  map[string]string // by the file's key; an empty value means none, and an absent key the file's value
}

// Effective returns a node's interfaces with the cluster's settings applied. own has the IPv4 addresses of each
// interface, the primary address first. Entries for other nodes' networks are ignored. An entry that does not fit
// this node is skipped, with a *NetworkError. The arguments are not changed.
func Effective(file []Interface, own map[string][]netip.Prefix, stored []StoredNetwork) ([]Interface, []error) {
	index := IndexNetworks(file, own)
	out := slices.Clone(file)
	for i := range out {
		out[i].Networks = slices.Clone(out[i].Networks)
	}
	var errs []error
	for _, entry := range stored {
		for _, served := range index.Resolve(entry) {
			if served.Err != nil {
				errs = append(errs, served.Err)
				continue
			}
			target := &out[served.at.iface]
			switch served.at.network {
			case primaryNetwork:
				target.setPrimary(served.Effective)
			case addedNetwork:
				target.Networks = append(target.Networks, served.Effective)
				index.subnets.Add(served.prefix)
			default:
				target.Networks[served.at.network] = served.Effective
			}
		}
	}
	for i := range out {
		out[i].inheritFrom(file[i])
	}
	return out, errs
}

func (i *Interface) setPrimary(n Network) {
	i.Range = n.Range
	i.Router = n.Router
	i.DNS = n.DNS
	i.NetworkOptions = n.NetworkOptions
	if n.OnlyListed != nil {
		i.OnlyListed = *n.OnlyListed
	}
	i.PermanentLeaseTime = n.PermanentLeaseTime
}

// inheritFrom keeps a change of the primary network from reaching the interface's other networks.
func (i *Interface) inheritFrom(file Interface) {
	for k := range i.Networks {
		n := &i.Networks[k]
		if i.OnlyListed != file.OnlyListed {
			n.OnlyListed = cmp.Or(n.OnlyListed, &file.OnlyListed)
		}
		if i.PermanentLeaseTime != file.PermanentLeaseTime {
			n.PermanentLeaseTime = cmp.Or(n.PermanentLeaseTime, file.PermanentLeaseTime, new(n.PermanentLease(i.Mode)))
		}
	}
}

// position is where a network is in a node's configuration.
type position struct {
	iface   int
	network int // an index of Interface.Networks, primaryNetwork or addedNetwork
}

const (
	primaryNetwork = -1
	addedNetwork   = -2
)

// NetworkIndex finds the networks of one node's configuration by subnet.
type NetworkIndex struct {
	file      []Interface
	own       map[string][]netip.Prefix
	positions map[netip.Prefix][]position
	subnets   prefixset.Set
}

// IndexNetworks indexes the interfaces on which a node answers machines. own is as for Effective.
func IndexNetworks(file []Interface, own map[string][]netip.Prefix) *NetworkIndex {
	x := &NetworkIndex{file: file, own: own, positions: map[netip.Prefix][]position{}}
	add := func(prefix netip.Prefix, at position) {
		x.positions[prefix] = append(x.positions[prefix], at)
		x.subnets.Add(prefix)
	}
	for i, iface := range file {
		if !iface.Answers() {
			continue
		}
		if len(own[iface.Name]) > 0 {
			add(own[iface.Name][0].Masked(), position{i, primaryNetwork})
		}
		for k, n := range iface.Networks {
			if prefix, err := parseNetwork(n.Network); err == nil {
				add(prefix, position{i, k})
			}
		}
	}
	return x
}

// Subnets returns the networks of the configuration, in no order.
func (x *NetworkIndex) Subnets() []netip.Prefix { return slices.Collect(maps.Keys(x.positions)) }

// ServedNetwork is a network as one interface serves it.
type ServedNetwork struct {
	Interface, Mode string
	Relayed         bool
	Keys            []string      // the stored settings that have an effect here
	File            Network       // with the values that it inherits from its interface
	Effective       Network       // equal to File if there is an error
	Err             *NetworkError // why the stored settings do not fit

	prefix netip.Prefix
	at     position
}

// IsPrimary reports whether this is the network of the interface's first address.
func (s ServedNetwork) IsPrimary() bool { return s.at.network == primaryNetwork }

// Resolve applies an entry on each interface that serves its network. An entry without values yields the file's.
func (x *NetworkIndex) Resolve(entry StoredNetwork) []ServedNetwork {
	prefix, err := parseNetwork(entry.Network)
	if err != nil {
		return nil
	}
	positions := x.positions[prefix]
	if len(positions) == 0 {
		positions = x.via(entry.Via)
	}
	var all []ServedNetwork
	for _, at := range positions {
		served := x.fromFile(prefix, at)
		served.Effective, served.Err = x.override(served, entry.Values)
		all = append(all, served)
	}
	return all
}

// via finds the interfaces in mode dhcp or proxy that are attached to one of the subnets.
func (x *NetworkIndex) via(subnets []string) (found []position) {
	for i, iface := range x.file {
		if iface.Mode != "dhcp" && iface.Mode != "proxy" {
			continue
		}
		isAttached := func(subnet string) bool {
			prefix, err := parseNetwork(subnet)
			return err == nil && hasAddressIn(x.own[iface.Name], prefix) &&
				slices.ContainsFunc(x.positions[prefix], func(at position) bool { return at.iface == i })
		}
		if slices.ContainsFunc(subnets, isAttached) {
			found = append(found, position{i, addedNetwork})
		}
	}
	return found
}

func hasAddressIn(own []netip.Prefix, network netip.Prefix) bool {
	return slices.ContainsFunc(own, func(p netip.Prefix) bool { return network.Contains(p.Addr()) })
}

func (x *NetworkIndex) fromFile(prefix netip.Prefix, at position) ServedNetwork {
	iface := x.file[at.iface]
	s := ServedNetwork{Interface: iface.Name, Mode: iface.Mode, prefix: prefix, at: at}
	switch at.network {
	case primaryNetwork:
		s.File = iface.primary()
	case addedNetwork:
		s.Relayed = true
	default:
		s.File = iface.Networks[at.network]
		s.Relayed = len(s.File.Relays) > 0 || !hasAddressIn(x.own[iface.Name], prefix)
	}
	s.File.Network = prefix.String()
	if iface.OnlyListed {
		s.File.OnlyListed = cmp.Or(s.File.OnlyListed, new(true))
	}
	s.File.PermanentLeaseTime = cmp.Or(s.File.PermanentLeaseTime, iface.PermanentLeaseTime)
	s.Keys = keysIn(s.Mode, s.Relayed)
	return s
}

func (x *NetworkIndex) override(s ServedNetwork, values map[string]string) (Network, *NetworkError) {
	refuse := func(key string, err error) (Network, *NetworkError) {
		return s.File, &NetworkError{Network: s.File.Network, Key: key, Err: err}
	}
	// Only the file may make a node answer broadcasts in another subnet.
	hasAddress := hasAddressIn(x.own[s.Interface], s.prefix)
	if s.at.network == addedNetwork {
		if other, overlaps := x.subnets.Overlapping(s.prefix); overlaps {
			return refuse("", fmt.Errorf("the subnet overlaps network %s", other))
		}
		if hasAddress {
			return refuse("", fmt.Errorf("this is not a relayed network, because interface %s has an address in it; "+
				"add it to the configuration file", s.Interface))
		}
	}
	n := s.File
	for _, key := range s.Keys {
		text, isSet := values[key]
		if !isSet {
			continue
		}
		var alone Network // so that an error is about this key
		if err := cmp.Or(alone.set(key, text), alone.checkIn(s.prefix), n.set(key, text)); err != nil {
			return refuse(key, err)
		}
	}
	// The interface's IPv6 networks share only_listed with its primary network.
	iface := x.file[s.at.iface]
	liftsOnlyListed := iface.OnlyListed && n.OnlyListed != nil && !*n.OnlyListed
	if s.IsPrimary() && liftsOnlyListed && len(allValues(iface.IPv6)) > 1 {
		return refuse("only_listed", fmt.Errorf("this would also let unlisted machines boot on the relayed IPv6 networks of %s; "+
			"make this change in the configuration file", iface.Name))
	}
	if s.Relayed && hasAddress && len(n.Relays) == 0 {
		return refuse("relays", errors.New("without relays, the node would serve this network directly, "+
			"because it has an address in the subnet; make this change in the configuration file"))
	}
	return n, nil
}

// Warnings lists settings that are valid, but probably not intended. own is as for Effective.
func (c Config) Warnings(own map[string][]netip.Prefix) (warnings []string) {
	for _, iface := range c.Interfaces {
		for _, n := range iface.Networks {
			prefix, err := parseNetwork(n.Network)
			if err != nil || iface.Mode != "dhcp" || n.Router != "" {
				continue
			}
			if len(n.Relays) > 0 || !hasAddressIn(own[iface.Name], prefix) {
				warnings = append(warnings, fmt.Sprintf("interface %s: relayed network %s has no router, so its machines "+
					"cannot reach this node; set router to the network's gateway", iface.Name, prefix))
			}
		}
	}
	return warnings
}
