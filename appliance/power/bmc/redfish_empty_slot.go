package bmc

import (
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/agent/quirks"
)

// A chassis may list its empty slots, and answer 404 for them. Such a slot may be the machine's own, as when its
// blade was pulled. So no system is chosen for being the only one left, or by an ID that the blades may share.

func isEmptySlot(err error) bool {
	return httpStatus(err) == http.StatusNotFound || httpStatus(err) == http.StatusGone
}

// withoutEmptySlots returns the systems as if the empty slots were not listed.
func (all systems) withoutEmptySlots() systems {
	all.failed = slices.DeleteFunc(slices.Clone(all.failed), func(path string) bool {
		return slices.Contains(all.empty, path)
	})
	return all
}

// haveOwnSerials reports whether the chassis has shown that each of its systems has a different serial number.
func (all systems) haveOwnSerials() bool {
	machines := keep(all.shown, func(r resource) bool {
		serials := r.serials()
		return r.isMachine() && !r.isDPU() && len(serials) > 0 && !quirks.Placeholder(serials[0])
	})
	for _, machine := range machines {
		if len(keep(machines, func(r resource) bool { return r.hasSerial(machine.serials()[0]) })) > 1 {
			return false
		}
	}
	return len(machines) > 1
}

// serialIdentifies reports whether the only readable system with the machine's serial number is the machine.
func (d *redfishDriver) serialIdentifies(system resource, all systems, hasOtherMACs bool) bool {
	if d.target.UniqueSerial || (all.haveOwnSerials() && !hasOtherMACs) {
		all = all.withoutEmptySlots()
	}
	return !all.mayHideTwinOf(system)
}
