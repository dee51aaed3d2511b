package operators

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// agent stands for the agent together with the node that answers it. It asks to install whenever its
// task is approved, and leaves it to the rules to refuse.
type agent struct {
	session  string
	code     string    // of the medium that it came from, until it has been admitted
	reported time.Time // zero if a report is due
	tried    string    // the task that it last set out to work on
	left     time.Time // when it last restarted the machine for a one-time boot
	putAside bool      // the machine was protected or out of service when it came back to an erase
}

// idleTime is how long a machine without a task stays in the agent.
const idleTime = 5 * time.Minute

func (h *host) startAgent() { h.startAgentWith("") }

func (h *host) startAgentWith(code string) {
	h.enter(inAgent)
	h.agent = agent{session: fmt.Sprintf("%064x", h.serials.Add(1)), code: code}
	h.poll()
}

func (h *host) report() {
	report := fleet.ReportMachine{NewID: h.newID("m"), RegionID: "dc1", BootID: h.agent.session[32:],
		SessionHash: h.agent.session, MAC: h.mac, BootMAC: h.mac, Inventory: h.inventory()}
	report.TicketOf, report.Ticket, _ = h.media.ReadCode(h.agent.code)
	result, err := h.propose(report)
	if h.agent.code != "" && !errors.Is(err, errNoLeader) {
		h.judgeCode(h.agent.code, err == nil)
		h.agent.code = ""
		if err != nil {
			h.say("%s is refused, and restarts: %v", h.name, err)
			h.start()
		}
	}
	if err != nil {
		return
	}
	if h.tenancy != nil {
		h.noticeLoss()
	}
	h.unseenSince = ""
	h.say("%s reports %v", h.name, h.disks)
	for _, d := range h.disks {
		d.reported(h)
		d.reportedIn = h
	}
	if h.begun != "" {
		m := h.record()
		h.agent.putAside = m.Protected || m.OutOfService != ""
	}
	if h.agent.putAside {
		h.count(putAsideInErase)
	}
	h.agent.reported = time.Now()
	h.contact.Heard(result.(*fleet.Machine).ID, h.now())
}

func (h *host) poll() {
	h.next(time.Second, 25*time.Second, func() {
		if h.stage == inAgent {
			h.poll()
		}
	})
	var m *fleet.Machine
	var t *fleet.Task
	var boot fleet.BootDecision
	h.leader().View(func(s *fleet.State) {
		m, boot = s.MachineBySession(h.agent.session), s.BootAt(h.mac, h.now())
		if m != nil {
			t = s.Task(m.TaskID)
		}
	})
	if m == nil || h.agent.reported.IsZero() {
		h.report()
		return
	}
	h.contact.Heard(m.ID, h.now())
	idle := m.Installed != nil || t != nil || time.Since(h.agent.reported) > idleTime
	switch {
	case m.LeavesForRAID():
		h.agent.left = time.Now()
		h.leaveAgent(rebootForRAID)
	case m.BMCJob.HoldsMachine():
	case boot.Action == fleet.BootOnce:
		h.agent.left = time.Now()
		h.leaveAgent(bootByLPMOS)
	case t != nil && t.Open():
		h.follow(t)
	case boot.Action == fleet.BootAgent && m.NextBoot != nil && m.NextBoot.WantsBoot():
		h.report()
	case boot.Action == fleet.BootLocal && idle:
		h.leaveAgent(bootByLPMOS)
	}
}

func (h *host) leaveAgent(cause bootCause) {
	if _, err := h.propose(fleet.LeaveAgent{SessionHash: h.agent.session}); err == nil {
		h.truth.bootBegins()
		h.redfish.judgeBoot(cause, h.start)
	}
}

func (h *host) follow(t *fleet.Task) {
	if t.InAdvance {
		h.report()
		return
	}
	if h.member != nil {
		h.judgeArrival(t)
	}
	resumes := t.IsErasing() && h.agent.tried != t.ID
	if t.Status != wire.StatusApproved && !resumes {
		return
	}
	if t.Spec.Profile != "" { // the installer is handed out after a new report
		h.report()
		return
	}
	h.agent.tried = t.ID
	found, ok := h.findPlanned(t.Plan, resumes)
	if !ok {
		h.finish(t, &wire.TaskError{Code: wire.CodePlanMismatch, Message: "the disk is not as planned"})
		return
	}
	if _, err := h.propose(fleet.StartInstall{TaskID: t.ID, Generation: t.Generation, PlanHash: t.PlanHash, SessionHash: h.agent.session}); err != nil {
		return
	}
	h.enter(writing)
	h.halfWritten = true
	if h.beforeWrite != nil {
		h.beforeWrite(h, t)
	}
	switch {
	case h.truth != nil:
	case h.tenancy != nil:
		h.judgePoolWrite(t)
	case h.member != nil:
		h.judgeMemberWrite(t)
	case resumes:
		h.judgeResume(t.ID)
	default:
		h.judgeWrite(erasureOf(found, t.Plan.Image.Name))
		h.judgeLoss(t.ID, found)
	}
	for _, d := range found {
		if d.Emptied {
			h.disk(d.Serial).wipe()
		} else {
			h.disk(d.Serial).beginInstall(h)
		}
	}
	h.contact.Heard(t.MachineID, h.now())
	if t.Plan.Installs() {
		h.nextAtOwnSpeed(26*time.Second, 35*time.Second, func() { h.endWrite(t) })
		return
	}
	h.begun = t.ID
	if h.chance(25) { // an erase is long enough to meet a power cut
		h.next(time.Second, 25*time.Second, h.losePower)
	}
	h.nextAtOwnSpeed(26*time.Second, 35*time.Second, func() { h.endWrite(t) })
}

// findPlanned returns the plan's disks with what they really hold, if that is what the plan says or what
// an earlier boot has left of it.
func (h *host) findPlanned(plan *wire.Plan, resumes bool) (found []wire.PlanDisk, ok bool) {
	for _, planned := range plan.Disks() {
		d := h.disk(planned.Serial)
		if d == nil {
			return nil, false
		}
		leftByErase := resumes && d.read().Blank()
		if !leftByErase && !reflect.DeepEqual(d.read(), planned.Contents) {
			return nil, false
		}
		planned.Contents = d.read()
		found = append(found, planned)
	}
	return found, true
}

// losePower is a power cut, after which the machine may start by itself.
func (h *host) losePower() {
	h.say("%s loses its power", h.name)
	h.startedBy = nil
	if h.chance(50) {
		h.start()
	} else {
		h.stop()
	}
	if h.tenancy == nil && h.chance(25) {
		h.next(time.Second, 20*time.Second, h.stepIn)
	}
}

func (h *host) endWrite(t *fleet.Task) {
	repeatsResult := h.member != nil || h.redfish != nil
	if repeatsResult && h.leader().lost.Load() { // the agent repeats its result until a node takes it
		h.next(time.Second, 10*time.Second, func() { h.endWrite(t) })
		return
	}
	h.contact.Heard(t.MachineID, h.now())
	switch {
	case h.disksFail(h):
		h.finish(t, &wire.TaskError{Code: "write_failed", Message: "the disk reported an error"})
	case !t.Plan.Installs():
		h.sanitize(t.Plan)
		if h.finish(t, nil) {
			h.count(erased)
			h.judgeNewCertificate()
		}
	default:
		h.sanitize(t.Plan)
		h.writeInstall(t)
		h.halfWritten = false
		h.phone = t.PhoneToken
		h.planFirstBoot(t)
		if h.finish(t, nil) {
			h.count(installed)
			h.truth.installEnds()
			h.unseenSince = t.ID
			h.lastInstall, h.installedAt, h.lostInstall = t.ID, time.Now(), ""
			if t.Plan.Erasure != nil {
				h.count(othersEmptied)
			}
			if t.Plan.Storage != nil {
				h.count(storageBuilt)
			}
			if t.Plan.FastBoot != nil {
				h.fastBoot(t.ID)
			} else {
				h.start()
			}
			return
		}
	}
	h.enter(inAgent)
	h.agent.reported = time.Time{}
	h.poll()
}

// sanitize carries out the commands that do more than to remove signatures.
func (h *host) sanitize(plan *wire.Plan) {
	for _, d := range plan.Disks() {
		if d.Emptied && d.Command != wire.CommandSignatures {
			h.disk(d.Serial).sanitize()
		}
	}
}

// writeInstall leaves the disks as they are after the first boot.
func (h *host) writeInstall(t *fleet.Task) {
	marker := &wire.Marker{MachineID: t.MachineID, TaskID: t.ID, Generation: t.Generation, Image: t.Plan.Image.Digest}
	system := wire.Contents{Table: "gpt", OS: "Debian 12", Partitions: partitions(), Marker: marker}
	storage := cmp.Or(t.Plan.Storage, &wire.Storage{})
	h.disk(t.Plan.Erase.Serial).holding = holding{contents: system, systemOf: h}
	if storage.Mirror != nil {
		system.Partitions[0].Type, system.Partitions[0].Filesystem = "Linux RAID", "md"
		for slot, serial := range []string{t.Plan.Erase.Serial, storage.Mirror.Second.Serial} {
			half := wire.ArrayPart{Kind: "md", Array: "root-" + t.ID, Member: fmt.Sprint(slot), Members: 2}
			h.disk(serial).holding = holding{contents: system, arrays: []wire.ArrayPart{half}, systemOf: h}
		}
	}
	for _, set := range storage.Data {
		if !set.Kept {
			h.makeSet(set)
		}
	}
}

func (h *host) makeSet(planned wire.DataSet) {
	set := &dataSet{id: h.newID(planned.Name)}
	part := wire.Partition{Number: 1, StartBytes: wire.DataStart, Type: "Linux", Label: planned.PartitionName()}
	switch {
	case planned.RAID != "":
		set.kind, part.Type = "md", "Linux RAID"
	case planned.UsesLVM():
		set.kind, part.Type = "lvm2", "Linux LVM"
	}
	for _, p := range planned.Parts {
		part.SizeBytes, part.Filesystem = p.SizeBytes, cmp.Or(set.kind, "ext4")
		set.add(h.disk(p.Disk.Serial), wire.Contents{Table: "gpt", Partitions: []wire.Partition{part}})
	}
}

// finish reports whether the result was accepted.
func (h *host) finish(t *fleet.Task, failure *wire.TaskError) bool {
	h.agent.reported = time.Time{}
	end := fleet.FinishInstall{TaskID: t.ID, Generation: t.Generation, SessionHash: h.agent.session, Error: failure}
	for _, d := range t.Plan.Disks() {
		if d.Emptied && failure == nil {
			end.Disks = append(end.Disks, wire.DiskErasure{Disk: d.DiskID, Command: d.Command, State: wire.EraseDone, Markers: 1000})
		}
	}
	if failure == nil && t.Plan.Installs() {
		last := fleet.AdvanceItem{TaskID: t.ID, Generation: t.Generation, Progress: wire.Progress{Stage: wire.StageConfiguring, Percentage: 95}}
		_, _ = h.propose(fleet.Advance{Items: []fleet.AdvanceItem{last}}) // if this fails, so does the next
	}
	if failure == nil && t.Plan.FastBoot != nil {
		end.FastBoot = &wire.FastBootResult{}
	}
	_, err := h.propose(end)
	return err == nil
}
