package operators

import (
	"slices"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/ui/api/types"
)

// These moves break and repair RAID controllers and their drives.

const (
	driveFailed          milestone = "a drive failed"
	failedControllerRead milestone = "LPMOS read a failed controller"
	lostControllerRead   milestone = "LPMOS read a BMC whose controller had vanished"
	storageRepaired      milestone = "a drive or a controller was repaired"
)

func (m *mix) failDrive() {
	r := pick(m.world, m.hosts).redfish
	bay := m.random.IntN(len(r.drives))
	if m.chance(60) {
		r.drives[bay].Failed = true
	} else {
		r.drives[bay].Failing = true
	}
	r.simulator().SetDrive(bay, r.drives[bay])
	m.say("bay %d of %s now has %+v", bay, r.h.name, r.drives[bay])
	m.count(driveFailed)
}

func (r *redfishBMC) isBroken() bool {
	return r.controller != bmcsim.ControllerHealthy || len(r.badDrives()) > 0
}

// someBrokenHost returns any host if none has a bad drive or controller.
func (m *mix) someBrokenHost() *host {
	broken := slices.DeleteFunc(slices.Clone(m.hosts), func(h *host) bool { return !h.redfish.isBroken() })
	if len(broken) == 0 {
		return pick(m.world, m.hosts)
	}
	return pick(m.world, broken)
}

func (m *mix) breakController() {
	h := pick(m.world, []*host{m.someBrokenHost(), pick(m.world, m.hosts)})
	h.redfish.controller = pick(m.world, []bmcsim.ControllerState{bmcsim.ControllerFailed, bmcsim.ControllerMissing})
	h.redfish.simulator().SetController(h.redfish.controller)
	m.say("the RAID controller of %s is now %s", h.name, h.redfish.controller)
	if m.chance(50) {
		m.readDrivesOf(h)
	}
}

// repairStorage waits for the BMC's jobs, because nothing can keep a staged job from taking a drive that is swapped late.
func (m *mix) repairStorage() {
	r := m.someBrokenHost().redfish
	if !r.isBroken() || r.simulator().Storage().OpenJobs > 0 {
		return
	}
	m.say("a technician repairs the controller and replaces the bad drives of %s", r.h.name)
	m.count(storageRepaired)
	r.controller = bmcsim.ControllerHealthy
	r.simulator().SetController(r.controller)
	for bay, d := range r.drives {
		if d.Failed || d.Failing {
			r.drives[bay] = bmcsim.Drive{Serial: m.newID("DRIVE"), Bytes: d.Bytes}
			r.simulator().SetDrive(bay, r.drives[bay])
		}
	}
}

func (m *mix) readDrives() { m.readDrivesOf(m.someBrokenHost()) }

func (m *mix) readDrivesOf(h *host) {
	var stored types.RAID
	var readings types.RAIDReadings
	query := types.RAIDQuery{Selection: types.Selection{Machines: []string{h.mac}}}
	if !m.read(olga, "GET /machines/"+h.mac+"/raid", nil, &stored) || !m.send(olga, "POST /raid-readings", query, &readings) {
		return
	}
	if reading := readings.Machines[0]; !reading.Fresh {
		m.say("    not read: %s", reading.Problem)
		return
	}
	switch h.redfish.controller {
	case bmcsim.ControllerFailed:
		m.count(failedControllerRead)
	case bmcsim.ControllerMissing:
		m.count(lostControllerRead)
	}
	hasVolumes := func(c hwraid.Controller) bool { return len(c.Volumes) > 0 }
	h.redfish.judgeReading(slices.ContainsFunc(stored.Controllers, hasVolumes))
}
