package ui

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

var (
	descStorage       = describe("storage_machines", "Machines with a mirror or data disks, by storage state.", "state")
	descDiskLost      = describe("disk_lost", "1 for each disk that is missing from a machine's RAID arrays.", "machine_id", "machine", "serial")
	descStorageFaults = describe("storage_faults", "Number of a machine's arrays and mounts that differ from the plan. Omitted if zero.", "machine_id", "machine")
)

// collectStorage has series for single machines only while they are degraded, so a large fleet adds none.
func collectStorage(machines []*fleet.Machine, gauge func(*prometheus.Desc, float64, ...string)) {
	count := map[types.StorageState]int{}
	for _, m := range machines {
		h := view.StorageOf(m)
		if h == nil {
			continue
		}
		count[h.State]++
		named := map[string]bool{} // a series that appears twice would fail the whole scrape
		for _, disk := range h.Lost {
			if !named[disk.ID] {
				gauge(descDiskLost, 1, m.ID, m.Name, disk.ID)
			}
			named[disk.ID] = true
		}
		if len(h.Faults) > 0 {
			gauge(descStorageFaults, float64(len(h.Faults)), m.ID, m.Name)
		}
	}
	for _, state := range view.StorageStates {
		gauge(descStorage, float64(count[state]), string(state))
	}
}
