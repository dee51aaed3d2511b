package operators

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/ui/api/types"
)

// These moves change RAID volumes and BIOS settings.

const (
	raidApproved     milestone = "a RAID change was approved"
	biosChanged      milestone = "a BIOS change was sent"
	jobCancelled     milestone = "an open BMC job was cancelled"
	foreignJobQueued milestone = "another admin queued a job at a BMC"
	foreignJobMetOwn milestone = "another admin queued a job while LPMOS had one open"
)

var (
	raidFaults = []string{"raid-request-lost", "raid-request-lost", "raid-request-lost", "raid-request-lost",
		"raid-answer-lost", "raid-answer-lost", "raid-late-500", "raid-fails",
		"raid-job-fails", "raid-job-fails", "raid-job-hangs", "raid-job-hidden", "raid-job-stays"}
	biosFaults = []string{"bios-drops", "bios-ignores", "bios-job-hangs"}
)

func (m *mix) admin() person { return pick(m.world, []person{anna, bert}) }

// chooseMostly is choose for a person who now and then picks a machine that does not fit.
func (m *mix) chooseMostly(p person, fits func(types.Machine) bool) (types.Machine, bool) {
	if m.chance(15) {
		fits = anyMachine
	}
	return m.choose(p, fits)
}

func hasOpenJob(v types.Machine) bool { return v.BMCJob != nil && v.BMCJob.Open }

func isIdle(v types.Machine) bool { return slices.Contains(v.Actions, "install") && !hasOpenJob(v) }

// maybeBreakJob gives the BMC one of the faults, or none.
func (r *redfishBMC) maybeBreakJob(faults []string) {
	r.jobFault = ""
	if r.h.chance(65) {
		r.jobFault = pick(r.h.world, faults)
		r.h.say("the BMC of %s gets the fault %s", r.h.name, r.jobFault)
	}
}

func (m *mix) endJobFaults() {
	m.say("no BMC has a fault in its jobs any more")
	for _, h := range m.hosts {
		h.redfish.jobFault = ""
	}
}

// changeRAID goes by the stored reading, which may be outdated.
func (m *mix) changeRAID() {
	p := m.admin()
	v, ok := m.chooseMostly(p, func(v types.Machine) bool { return isIdle(v) && v.Pool == nil && v.Power.State == "on" })
	var stored types.RAID
	if !ok || !m.read(p, "GET /machines/"+v.ID+"/raid", nil, &stored) {
		return
	}
	specs := []types.RAIDSpec{{Action: hwraid.Create, Level: "1", Drives: "count=2 largest"}}
	for _, c := range stored.Controllers {
		for _, volume := range c.Volumes {
			specs = append(specs, types.RAIDSpec{Action: hwraid.Delete, Volume: volume.ID})
		}
	}
	if !hasOpenJob(v) {
		m.hostOf[v.ID].redfish.maybeBreakJob(raidFaults)
	}
	m.sendRAID(p, v.ID, pick(m.world, specs))
	if m.chance(50) {
		m.approveRAID()
	}
	if v = m.hostOf[v.ID].record(); hasOpenJob(v) {
		m.oftenSoonAfter(m.queueForeignJob, m.queueForeignJob, m.cancelJob)
	}
}

// approveRAID is the second approver.
func (m *mix) approveRAID() {
	v, ok := m.choose(anna, func(v types.Machine) bool { return hasOpenJob(v) && v.BMCJob.Stage == fleet.JobApproving })
	if !ok {
		return
	}
	p := anna
	if v.BMCJob.By == anna.name {
		p = bert
	}
	change := v.BMCJob.RAID
	spec := types.RAIDSpec{Action: change.Action, Volume: change.Volume}
	if change.Action == hwraid.Create {
		spec.Level = change.Level
		spec.Drives = strings.Join(change.DriveNames(), ",")
	}
	m.sendRAID(p, v.ID, spec)
}

func (m *mix) sendRAID(p person, machineID string, spec types.RAIDSpec) {
	request := types.RAIDRequest{Selection: types.Selection{Machines: []string{machineID}}, RAIDSpec: spec, Restart: m.chance(90)}
	var review types.Review
	if !m.send(p, "POST /raid-changes/plan", request, &review) {
		return
	}
	row := review.Machines[0]
	if row.Problem != "" || row.PlanHash == "" {
		m.say("    there is nothing to approve: %s", cmp.Or(row.Problem, "it is unchanged"))
		return
	}
	var serials []string
	for _, d := range row.RAID.Change.Drives {
		serials = append(serials, d.Serial)
	}
	s := shown{start: row.Start, erases: volumeChange(spec.Action, row.RAID.Change.Level, serials)}
	m.say("%s is shown: %s; start %q", p.name, s.erases.disks, s.how())
	approval := types.RAIDApproval{RAIDSpec: spec, BatchApproval: types.ApprovalOf(review.Machines)}
	approval.Restart = request.Restart
	m.click(func() {
		if m.send(p, "POST /raid-changes", approval, nil) {
			m.count(raidApproved)
			m.hostOf[machineID].allow(s.consent(p, bmcJob, request.Restart))
		}
	})
}

// harmlessSettings has a BIOS setting of each vendor that is Enabled or Disabled, and has no effect on a boot.
var harmlessSettings = map[string]string{bmcsim.Dell: "SriovGlobalEnable", bmcsim.HPE: "Sriov", bmcsim.Lenovo: "Processors_HyperThreading"}

func (m *mix) changeBIOS() {
	p := m.admin()
	wantsSpare := m.chance(30)
	v, ok := m.chooseMostly(p, func(v types.Machine) bool { return isIdle(v) && (isSpare(v) || !wantsSpare) })
	if !ok {
		return
	}
	h := m.hostOf[v.ID]
	if !hasOpenJob(v) {
		h.redfish.maybeBreakJob(biosFaults)
	}
	route := "POST /machines/" + v.ID + "/bios"
	name := harmlessSettings[h.redfish.vendor]
	restart := m.chance(70)
	var review types.BIOSResult
	for _, value := range []string{"Enabled", "Disabled"} {
		trial := types.BIOSRequest{Settings: map[string]string{name: value}, Restart: restart, DryRun: true}
		if !m.send(p, route, trial, &review) {
			return
		}
		if len(review.Names(types.BIOSUnchanged)) == 0 {
			break
		}
	}
	request := review.Request()
	request.Restart = restart
	request.TimeoutSeconds = 600
	request.Shutdowns = shutdownsOf(review.PowerAction == fleet.PowerCycle)
	request.Power = fleet.ChangePowerOn
	if review.PowerAction == fleet.PowerCycle {
		request.Power = fleet.ChangeRestart
	}
	m.click(func() {
		before := h.record()
		if m.send(p, route, request, nil) {
			m.count(biosChanged)
		}
		// The job is stored before the values are sent, so it may exist in spite of an error.
		job := h.record().BMCJob
		isNew := job != nil && (before.BMCJob == nil || before.BMCJob.ID != job.ID)
		if !isNew || review.PowerAction == "" {
			return
		}
		subject := bmcJob
		if before.OutOfService != "" { // the admin knows that, as with a one-time boot
			subject = oneTimeBoot
		}
		h.allow(consent{by: p, subject: subject, shutdown: review.PowerAction == fleet.PowerCycle, askedRestart: true})
	})
	if restart {
		m.oftenSoonAfter(m.prune, m.prune, m.forget, m.cancelJob, m.stepIn)
	}
}

func (m *mix) cancelJob() {
	p := m.admin()
	v, ok := m.choose(p, func(v types.Machine) bool { return hasOpenJob(v) || (v.BMCJob != nil && v.BMCJob.NeedsAttention) })
	if !ok {
		return
	}
	force := v.BMCJob.NeedsAttention && m.chance(50)
	m.click(func() {
		if !m.send(p, fmt.Sprintf("DELETE /machines/%s/bmc-job?job=%s&force=%t", v.ID, v.BMCJob.ID, force), nil, nil) {
			return
		}
		if v.BMCJob.Open {
			m.count(jobCancelled)
		}
		h := m.hostOf[v.ID]
		h.cancelled(bmcJob)
		h.redfish.failedJob = nil
		h.redfish.isReleased = h.redfish.isReleased || force
	})
}

// queueForeignJob is another admin at a Dell's own web interface, who schedules a change for some later boot.
func (m *mix) queueForeignJob() {
	m.waitUntil(func(s *fleet.State) bool { // the worst moment is just after a request of LPMOS
		isAhead := func(machine *fleet.Machine) bool {
			return machine.BMCJob.IsOpen() && machine.BMCJob.Stage == fleet.JobApproved
		}
		return !slices.ContainsFunc(s.Machines(), isAhead)
	})
	isDell := func(v types.Machine) bool { return m.hostOf[v.ID].redfish.vendor == bmcsim.Dell && v.Pool == nil }
	v, ok := m.choose(bert, func(v types.Machine) bool { return isDell(v) && hasOpenJob(v) && v.BMCJob.Stage == fleet.JobStaged })
	if !ok && m.chance(25) {
		v, ok = m.choose(bert, isDell)
	}
	if !ok {
		return
	}
	r := m.hostOf[v.ID].redfish
	action := hwraid.Create
	volume := bmcsim.Volume{Level: "0", Bays: []int{0}}
	if volumes := r.simulator().Storage().Volumes; len(volumes) > 0 {
		action = hwraid.Delete
		volume = pick(m.world, volumes)
	}
	id := r.simulator().QueueRAIDJob(volume)
	if id == "" {
		return
	}
	r.foreignJob = id
	r.foreignChange = r.changeOf(action, volume)
	m.say("another admin queues a job at the BMC of %s: %s", r.h.name, r.foreignChange.disks)
	m.count(foreignJobQueued)
	if hasOpenJob(v) {
		m.count(foreignJobMetOwn)
	}
	if m.chance(40) {
		m.cancelJob()
	}
}
