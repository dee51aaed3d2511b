package bios

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// FirmwareService implements the API's routes for firmware versions. It stores nothing.
type FirmwareService struct {
	Inventory func(ctx context.Context, m *fleet.Machine) (bmc.FirmwareInventory, error)
}

// Read lists each component name once, with its distinct versions. IDs would not do: HPE's are mere positions.
func (s FirmwareService) Read(ctx context.Context, m *fleet.Machine) (types.FirmwareInventory, error) {
	inventory, err := s.Inventory(ctx, m)
	if err != nil {
		return types.FirmwareInventory{}, asProblem(m, err)
	}
	versions := map[string][]string{}
	for _, c := range inventory.Components {
		versions[c.Name] = append(versions[c.Name], c.Version)
	}
	result := types.FirmwareInventory{MachineID: m.ID, Name: m.Name, Model: inventory.Model}
	for name, all := range versions {
		slices.Sort(all)
		result.Components = append(result.Components,
			types.FirmwareComponent{Name: name, Count: len(all), Versions: slices.Compact(all)})
	}
	slices.SortFunc(result.Components, func(a, b types.FirmwareComponent) int { return cmp.Compare(a.Name, b.Name) })
	return result, nil
}

// Compare treats each component as a setting, whose value is its versions.
func (s FirmwareService) Compare(ctx context.Context, machines []*fleet.Machine) types.BIOSComparison {
	return compare(machines, func(m *fleet.Machine) (types.BIOS, error) {
		inventory, err := s.Read(ctx, m)
		values := types.BIOS{Name: m.Name, Model: inventory.Model}
		for _, c := range inventory.Components {
			values.Settings = append(values.Settings, types.BIOSSetting{Name: c.Name, Value: strings.Join(c.Versions, ", ")})
		}
		return values, err
	})
}
