package operators

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// Invariants 28 and 29. They are judged at the simulated BMC.

const (
	volumeCreated     milestone = "LPMOS created a volume"
	volumeDeleted     milestone = "LPMOS deleted a volume"
	stagedJobRun      milestone = "a reboot ran a RAID job that LPMOS had staged"
	raidRequestLost   milestone = "a RAID request was lost"
	raidAnswerLost    milestone = "the answer to a RAID request was lost"
	foreignJobApplied milestone = "another admin's job changed a volume"
)

const bmcJob = "the BMC job" // as the subject of a consent

// bootCause is why LPMOS starts or reboots a machine.
type bootCause int

const (
	// bootByLPMOS carries out a user's request, or returns the machine to its OS afterward.
	bootByLPMOS bootCause = iota
	// rebootForRAID only runs the BMC's job, or shows the agent the new disks.
	rebootForRAID
)

// volumeLedger is who has asked a RAID controller for what.
type volumeLedger struct {
	sent       *consent // to the last request of LPMOS
	isApplied  bool     // that request has changed a volume
	isReleased bool     // it may run at any boot, because of cancel-job --force or a restore

	foreignJob    string // the ID of another admin's last job
	foreignChange erasure
}

// volumeChange names a change as the subject of a consent. A dead drive may have no serial number.
func volumeChange(action hwraid.Action, level string, serials []string) erasure {
	slices.Sort(serials)
	return erasure{disks: fmt.Sprintf("%s RAID %s on %q", action, level, serials)}
}

func (r *redfishBMC) changeOf(action hwraid.Action, v bmcsim.Volume) erasure {
	var serials []string
	for _, bay := range v.Bays {
		d := r.drives[bay]
		if d.Failed && r.vendor == bmcsim.HPE {
			d.Serial = ""
		}
		serials = append(serials, d.Serial)
	}
	return volumeChange(action, v.Level, serials)
}

// judgeRequest is called with every Redfish request of LPMOS, which serve carries out.
func (r *redfishBMC) judgeRequest(request *http.Request, serve func()) {
	switch {
	case request.Method == http.MethodGet, strings.Contains(request.URL.Path, "/Sessions"):
		serve()
	case strings.Contains(request.URL.Path, "/Volumes"):
		r.judgeVolumeRequest(request.Method)
		serve()
	case isReset(request):
		r.judgeBoot(bootByLPMOS, serve)
	default:
		wasQueued := r.simulator().RAIDJobs()[r.foreignJob] != ""
		serve()
		if wasQueued && r.simulator().RAIDJobs()[r.foreignJob] == "" {
			r.h.fail("invariant 28: LPMOS deletes another admin's job on %s", r.h.name)
		}
	}
}

func (r *redfishBMC) judgeVolumeRequest(method string) {
	h := r.h
	h.say("LPMOS sends a %s for a volume to the BMC of %s, whose fault is %q", method, h.name, r.jobFault)
	var approval *consent
	for _, c := range h.consents {
		if c.subject == bmcJob && c.complete && c.lasts() {
			approval = c
		}
	}
	switch approval {
	case nil:
		h.fail("invariant 28: LPMOS sends a volume change to %s, and no approval of one lasts", h.name)
	case r.sent:
		h.fail("invariant 28: LPMOS sends the change %s to %s a second time", approval.erases.disks, h.name)
	}
	r.sent = approval
	r.isApplied = false
	r.isReleased = false
	switch r.jobFault {
	case "raid-request-lost":
		h.count(raidRequestLost)
	case "raid-answer-lost":
		h.count(raidAnswerLost)
	}
}

func (r *redfishBMC) scheduledJob() (id string) {
	for id, state := range r.simulator().RAIDJobs() {
		if state == "Scheduled" { // a controller has at most one
			return id
		}
	}
	return ""
}

// judgeBoot is called with anything by which LPMOS may boot the machine, since that starts a staged job. r may be nil.
func (r *redfishBMC) judgeBoot(cause bootCause, boot func()) {
	if r == nil {
		boot()
		return
	}
	job := r.scheduledJob()
	boot()
	h := r.h
	switch {
	case job == "" || r.scheduledJob() == job:
	case job == r.foreignJob:
		if cause == rebootForRAID && !r.isApplied {
			h.fail("invariant 28: LPMOS reboots %s for another admin's job: %s", h.name, r.foreignChange.disks)
		}
	case slices.Contains(h.consents, r.sent):
		h.count(stagedJobRun)
	case !r.isReleased:
		h.fail("invariant 28: LPMOS boots %s into the job %s, whose approval has ended", h.name, r.sent.erases.disks)
	}
}

// volumesChanged is called by the simulator, first with the volumes that exist from the start.
func (r *redfishBMC) volumesChanged(volumes []bmcsim.Volume) {
	before := r.volumes
	r.volumes = volumes
	if r.sim == nil {
		return
	}
	for _, v := range missingFrom(before, volumes) {
		r.judgeVolumeChange(r.changeOf(hwraid.Create, v), volumeCreated)
	}
	for _, v := range missingFrom(volumes, before) {
		r.judgeVolumeChange(r.changeOf(hwraid.Delete, v), volumeDeleted)
		if d := r.volumeDisks[v.WWN]; d != nil {
			d.unreadable = true
		}
	}
}

// missingFrom returns the candidates that are not in the list.
func missingFrom(list, candidates []bmcsim.Volume) []bmcsim.Volume {
	return slices.DeleteFunc(slices.Clone(candidates), func(v bmcsim.Volume) bool {
		return slices.ContainsFunc(list, func(other bmcsim.Volume) bool { return other.WWN == v.WWN })
	})
}

func (r *redfishBMC) judgeVolumeChange(change erasure, done milestone) {
	h := r.h
	h.say("the controller of %s carries out: %s", h.name, change.disks)
	switch {
	case r.sent != nil && !r.isApplied && change == r.sent.erases:
		r.isApplied = true
		h.count(done)
	case change == r.foreignChange:
		h.count(foreignJobApplied)
	default:
		h.fail("invariant 28: %s gets the change %s, which nobody has approved", h.name, change.disks)
	}
}

// judgeRemovals checks invariant 29 after a request. before has the machines that existed until then.
func (m *mix) judgeRemovals(before []*fleet.Machine) {
	for _, old := range before {
		isRemoved := false
		m.leader().View(func(s *fleet.State) { isRemoved = s.Machine(old.ID) == nil })
		job := old.BMCJob
		if !isRemoved || !job.IsOpen() {
			continue
		}
		if job.HoldsMachine() {
			m.fail("invariant 29: %s is removed in the middle of a RAID job", old.Name)
		}
		if job.BIOS != nil && (job.Power != nil || job.Stage == fleet.JobBooting) {
			m.fail("invariant 29: %s is removed in the middle of a BIOS job", old.Name)
		}
	}
}
