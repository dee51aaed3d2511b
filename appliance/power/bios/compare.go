package bios

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const parallelReads = 32

// Compare lists what differs within each model. Secrets are compared only by whether they are set.
func (s *Service) Compare(ctx context.Context, machines []*fleet.Machine) types.BIOSComparison {
	return compare(machines, func(m *fleet.Machine) (types.BIOS, error) {
		return s.Read(ctx, m, false) // the registry marks passwords
	})
}

func compare(machines []*fleet.Machine, read func(*fleet.Machine) (types.BIOS, error)) types.BIOSComparison {
	settings, failures := make([]types.BIOS, len(machines)), make([]error, len(machines))
	var group errgroup.Group
	group.SetLimit(parallelReads)
	for i, m := range machines {
		group.Go(func() error {
			settings[i], failures[i] = read(m)
			return nil
		})
	}
	_ = group.Wait() // the errors are in failures

	comparison := types.BIOSComparison{Models: []types.BIOSModel{}}
	byModel := map[string][]types.BIOS{}
	for i, b := range settings {
		if failures[i] != nil {
			comparison.Failed = append(comparison.Failed, types.BIOSFailure{Name: machines[i].Name, Problem: failures[i].Error()})
			continue
		}
		byModel[b.Model] = append(byModel[b.Model], b)
	}
	for _, model := range slices.Sorted(maps.Keys(byModel)) {
		comparison.Models = append(comparison.Models, compareModel(byModel[model]))
	}
	return comparison
}

func compareModel(machines []types.BIOS) types.BIOSModel {
	model := types.BIOSModel{Model: machines[0].Model, Differences: []types.BIOSDifference{}}
	byName := map[string][]*types.BIOSSetting{} // in the order of machines
	for i, b := range machines {
		model.Machines = append(model.Machines, b.Name)
		for j, setting := range b.Settings {
			if byName[setting.Name] == nil {
				byName[setting.Name] = make([]*types.BIOSSetting, len(machines))
			}
			byName[setting.Name][i] = &b.Settings[j]
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		var values []types.BIOSDifference
		for i, setting := range byName[name] {
			value := types.BIOSDifference{Name: name, Missing: true}
			if setting != nil {
				value = types.BIOSDifference{Name: name, Value: setting.Value, Pending: setting.Pending}
			}
			at := slices.IndexFunc(values, func(other types.BIOSDifference) bool { return sameValue(value, other) })
			if at < 0 {
				at = len(values)
				values = append(values, value)
			}
			values[at].Machines = append(values[at].Machines, machines[i].Name)
		}
		if len(values) > 1 {
			model.Differences = append(model.Differences, values...)
		}
	}
	return model
}

func sameValue(a, b types.BIOSDifference) bool {
	if a.Value != b.Value || a.Missing != b.Missing {
		return false
	}
	if a.Pending == nil || b.Pending == nil {
		return a.Pending == b.Pending
	}
	return *a.Pending == *b.Pending
}
