package fleet

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// NetworkSettings overrides the nodes' configuration files for one subnet. The values are opaque to the state
// machine: the proposing node validates them with the code that reads the file.
type NetworkSettings struct {
	Network string `json:"network"` // "10.9.0.0/24"
	// Via is set for a relayed network that is in no file. Each node with an interface in one of these subnets serves it.
	Via []string `json:"via,omitempty"`
	// Values has the keys of the configuration file. An empty value means none, and a missing key the file's value.
	Values   map[string]string `json:"values,omitempty"`
	Revision uint64            `json:"revision"`
	By       string            `json:"by,omitempty"`
	At       time.Time         `json:"at"`
}

// NetworkSettings returns the stored settings of a subnet in CIDR form, or nil.
func (s *State) NetworkSettings(subnet string) *NetworkSettings { return s.networkSettings[subnet] }

// AllNetworkSettings returns the stored settings, sorted by the text of their subnets.
func (s *State) AllNetworkSettings() []*NetworkSettings { return sorted(s.networkSettings) }

// SetNetwork replaces the settings of a subnet. Without Via and Values, it deletes them.
type SetNetwork struct {
	Network string
	Via     []string          `json:",omitempty"`
	Values  map[string]string `json:",omitempty"`
	// IfRevision refuses the command if the settings have changed. A subnet without settings has revision 0.
	IfRevision *uint64 `json:",omitempty"`
}

func parseSubnet(field, text string) (netip.Prefix, error) {
	subnet, err := netip.ParsePrefix(text)
	if err != nil || !subnet.Addr().Is4() || subnet != subnet.Masked() {
		return subnet, invalid(field, "%q is not an IPv4 network such as 10.0.0.0/24", text)
	}
	return subnet, nil
}

func (b SetNetwork) check() error {
	if len(b.Via) > maxNetworkItems || len(b.Values) > maxNetworkItems {
		return invalid("via", "a network can have at most %d settings and %d via subnets", maxNetworkItems, maxNetworkItems)
	}
	for _, via := range b.Via {
		if _, err := parseSubnet("via", via); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(b.Values)) {
		if len(b.Values[key]) > maxNetworkValue {
			return invalid(key, "%.40s is longer than %d characters", key, maxNetworkValue)
		}
	}
	return nil
}

func (b SetNetwork) apply(s *State, c Command) (any, error) {
	subnet, err := parseSubnet("network", b.Network)
	if err != nil {
		return nil, err
	}
	if err := b.check(); err != nil {
		return nil, err
	}
	old, exists := s.networkSettings[b.Network]
	if !exists {
		old = &NetworkSettings{}
	}
	switch {
	case b.IfRevision != nil && *b.IfRevision != old.Revision:
		return nil, refuse(Precondition, "the settings of network %s were changed in the meantime; review them and try again", b.Network)
	case slices.Equal(b.Via, old.Via) && maps.Equal(b.Values, old.Values):
		return nil, nil
	case !exists && len(s.networkSettings) >= maxNetworks:
		return nil, refuse(Conflict, "the limit of %d networks with stored settings has been reached; remove one first", maxNetworks)
	}

	// The index keeps a revision from being used again after a deletion.
	next := &NetworkSettings{Network: b.Network, Revision: max(old.Revision+1, s.index), By: c.Actor, At: c.At}
	if len(b.Via) > 0 {
		next.Via = slices.Clone(b.Via)
	}
	if len(b.Values) > 0 {
		next.Values = maps.Clone(b.Values)
	}
	s.networkSettings[b.Network] = next
	if next.Via == nil && next.Values == nil {
		delete(s.networkSettings, b.Network)
	}
	s.events = append(s.events, Event{Type: EventNetworkSettings, Name: b.Network})

	set, reset := next.changesSince(old)
	fact := audit.Fact{Kind: "cluster.network_changed", Args: audit.Args{"network": b.Network, "set": set, "reset": reset}}
	switch {
	case old.Via == nil && next.Via != nil:
		fact = audit.Fact{Kind: "cluster.network_added", Args: audit.Args{"network": b.Network, "set": set}}
		s.inheritBlocks(subnet)
	case old.Via != nil && next.Via == nil:
		fact = audit.Fact{Kind: "cluster.network_removed", Args: audit.Args{"network": b.Network}}
		s.retirePool(b.Network)
	}
	s.record(c, audit.Record{}, fact)
	return nil, nil
}

// changesSince lists the values that were set, and the keys that were reset.
func (n *NetworkSettings) changesSince(old *NetworkSettings) (set, reset []string) {
	if !slices.Equal(n.Via, old.Via) {
		set = append(set, "via="+strings.Join(n.Via, "+"))
	}
	for _, key := range slices.Sorted(maps.Keys(n.Values)) {
		before, wasSet := old.Values[key]
		if !wasSet || before != n.Values[key] {
			set = append(set, key+"="+n.Values[key])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(old.Values)) {
		if _, isSet := n.Values[key]; !isSet {
			reset = append(reset, key)
		}
	}
	return set, reset
}
