package planner

import (
	"errors"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// withoutDriver returns a finding about the storage controllers and one about the network controllers that
// hide disks or ports from the agent.
func withoutDriver(m *planning.Machine, devices []wire.PCIDevice) (findings []*wire.Finding) {
	var storage, network []string
	for _, d := range devices {
		if d.Storage() {
			storage = append(storage, d.Name())
		} else {
			network = append(network, d.Name())
		}
	}
	if m.Inventory.HostStorage() != nil && len(devices) > 0 { // the boot image may well have their drivers
		return []*wire.Finding{found("unused_by_running_os", "controllers", strings.Join(slices.Concat(storage, network), ", "))}
	}
	if len(storage) > 0 {
		findings = append(findings, found("no_storage_driver", "controllers", strings.Join(storage, ", ")))
	}
	if len(network) > 0 {
		findings = append(findings, found("no_network_driver", "controllers", strings.Join(network, ", ")))
	}
	return findings
}

// withDriverHint explains why no disk was found, if a controller may hide the one that was meant.
func withDriverHint(err error, m *planning.Machine) error {
	r := asRefused(err)
	_, foundNoDisk := errors.AsType[*noDiskError](err)
	if foundNoDisk || slices.Contains([]string{"no_such_disk", "disk_choice_needed", "profile_lacks_disks"}, r.finding.Kind) {
		r.hint(hiddenDisks(m)...)
	}
	return err
}

// hiddenDisks says so if the machine has storage controllers that have no driver, or that hide their disks.
func hiddenDisks(m *planning.Machine) []*wire.Finding {
	driverless := withoutDriver(m, slices.DeleteFunc(m.Inventory.WithoutDriver(), wire.PCIDevice.Network))
	return append(driverless, hidingControllers(m.Inventory)...)
}
