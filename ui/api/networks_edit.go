package api

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	// An edit that loses a race with another edit is made again on the new settings.
	subnetEditAttempts = 100
	subnetEditPause    = 20 * time.Millisecond // lets this node apply the other edit

	maxSettingLength = 1024
)

// putSubnet replaces all that the cluster stores for a network. Without via and values, it deletes the settings.
// It accepts a network that no node serves, because a site may be applied before its nodes have joined.
func (s *Server) putSubnet(ctx context.Context, nodes *networkNodes, network string, via []string, values map[string]string) (types.SubnetResult, error) {
	subnet, err := parseSubnet(network)
	if err != nil {
		return types.SubnetResult{}, fieldProblem("network", err.Error())
	}
	return s.editSubnet(ctx, nodes, subnet, false, func(entry *fleet.NetworkSettings) error {
		entry.Values = maps.Clone(values)
		entry.Via = nil
		for _, text := range via {
			attached, err := parseSubnet(text)
			if err != nil {
				return fieldProblem("via", "via: "+err.Error())
			}
			entry.Via = append(entry.Via, attached.String())
		}
		return nil
	})
}

// subnetEdit changes a copy of a network's stored settings. It may be called more than once.
type subnetEdit func(entry *fleet.NetworkSettings) error

// editSubnet validates, previews and stores an edit.
func (s *Server) editSubnet(ctx context.Context, nodes *networkNodes, subnet netip.Prefix, dryRun bool, edit subnetEdit) (types.SubnetResult, error) {
	if s.cfg.Networks == nil {
		return types.SubnetResult{}, types.NewProblem(http.StatusNotFound, "this node does not manage networks")
	}
	for attempt := 1; ; attempt++ {
		result, err := s.editSubnetOnce(ctx, nodes, subnet, dryRun, edit)
		var refusal *fleet.Error
		lostRace := errors.As(err, &refusal) && refusal.Code == fleet.Precondition
		if !lostRace || attempt == subnetEditAttempts {
			return result, err
		}
		select {
		case <-time.After(subnetEditPause):
		case <-ctx.Done():
			return result, ctx.Err()
		}
	}
}

func (s *Server) editSubnetOnce(ctx context.Context, nodes *networkNodes, subnet netip.Prefix, dryRun bool, edit subnetEdit) (result types.SubnetResult, err error) {
	old := s.storedNetwork(subnet)
	next := old
	next.Values = map[string]string{}
	maps.Copy(next.Values, old.Values)
	if err := edit(&next); err != nil {
		return result, err
	}
	next.Via = slices.Compact(slices.Sorted(slices.Values(next.Via)))
	if err := s.normalizeSettings(old, &next); err != nil {
		return result, err
	}
	if err := nodes.checkFit(old, next); err != nil {
		return result, err
	}
	result = s.previewSubnet(nodes, old, next)
	result.DryRun = dryRun
	if !result.Changed || dryRun {
		return result, nil
	}
	command := fleet.SetNetwork{Network: next.Network, Via: next.Via, Values: next.Values, IfRevision: &old.Revision}
	if _, err := s.cfg.Cluster.Propose(ctx, command); err != nil {
		return result, err
	}
	nodes.noteStored(next)
	// The revision of a later edit would let the caller overwrite settings that it has not seen.
	if stored := s.storedNetwork(subnet); sameNetworkSettings(stored, next) {
		result.Network.Revision = stored.Revision
		result.Network.ChangedBy = stored.By
		result.Network.ChangedAt = stored.At
	}
	return result, nil
}

func sameNetworkSettings(a, b fleet.NetworkSettings) bool {
	return slices.Equal(a.Via, b.Via) && maps.Equal(a.Values, b.Values)
}

// editedKeys returns the keys to which next gives a new value.
func editedKeys(old, next fleet.NetworkSettings) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(next.Values)), func(key string) bool {
		before, wasSet := old.Values[key]
		return wasSet && before == next.Values[key]
	})
}

// normalizeSettings validates the new values. Its error names every field at fault.
func (s *Server) normalizeSettings(old fleet.NetworkSettings, next *fleet.NetworkSettings) error {
	var faults []types.FieldError
	for _, key := range editedKeys(old, *next) {
		name := clip(key)
		var err error
		if len(next.Values[key]) > maxSettingLength {
			err = fmt.Errorf("%s exceeds the limit of %d characters", name, maxSettingLength)
		} else {
			next.Values[key], err = s.cfg.Networks.Normalize(storedSubnet(next.Network), name, next.Values[key])
		}
		if err != nil {
			faults = append(faults, types.FieldError{Location: "body.set." + name, Message: err.Error()})
		}
	}
	if len(faults) == 0 {
		return nil
	}
	p := types.NewProblem(http.StatusBadRequest, faults[0].Message)
	p.Errors = faults[:min(len(faults), maxErrors)]
	return p
}

// checkFit refuses settings that a node of the network could not use.
func (n *networkNodes) checkFit(old, next fleet.NetworkSettings) error {
	if len(old.Via) == 0 && len(next.Via) > 0 {
		if err := n.checkNewSubnet(storedSubnet(next.Network)); err != nil {
			return err
		}
	}
	before, services := n.services(old), n.services(next)
	for _, s := range services {
		// A problem that a changed file has caused on one node does not block edits for the other nodes.
		isOld := slices.ContainsFunc(before, func(b nodeService) bool { return b.node == s.node && b.Problem == s.Problem })
		if s.Problem == "" || isOld {
			continue
		}
		field := "network"
		if s.ProblemKey != "" {
			field = "set." + s.ProblemKey
		}
		return fieldProblem(field, fmt.Sprintf("network %s on node %s: %s", next.Network, s.node.Name, s.Problem))
	}
	if len(services) == 0 {
		return nil
	}
	for _, key := range editedKeys(old, next) {
		applies := slices.ContainsFunc(services, func(s nodeService) bool { return slices.Contains(s.Keys, key) })
		if applies || next.Values[key] == "" {
			continue
		}
		// The file accepts the other keys in every mode, so they only get a warning.
		switch key {
		case "relays":
			return fieldProblem("set.relays", "relays only applies to relayed networks in dhcp or proxy mode")
		case "range", "lease_time", "permanent_lease_time":
			return fieldProblem("set."+key, fmt.Sprintf("%s only applies in dhcp mode; interface %s on node %s is in %s mode, "+
				"which can only be changed in the node's configuration file", key, services[0].Interface, services[0].node.Name, services[0].Mode))
		}
	}
	return nil
}

func (n *networkNodes) checkNewSubnet(subnet netip.Prefix) error {
	if !subnet.Addr().IsGlobalUnicast() || subnet.Bits() < 8 || subnet.Bits() > 30 {
		return fieldProblem("network", fmt.Sprintf("network %s cannot be served; use a unicast network from /8 to /30", subnet))
	}
	if other, overlaps := n.served.Overlapping(subnet); overlaps {
		return fieldProblem("network", fmt.Sprintf("network %s overlaps network %s; check the prefix length", subnet, other))
	}
	return nil
}
