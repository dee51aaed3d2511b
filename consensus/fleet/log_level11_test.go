package fleet

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// These parts of the newest log give a value to each field that LevelHistory has added. A replay compares only the last
// state, so each case has its own machine and leaves its result there.

// logWriter appends commands to a log. It checks their outcome, because a refused command would pin nothing.
type logWriter struct {
	*rig
	write func(Origin, Body) error
}

// changesWith expects the command to succeed and to change the state.
func (w logWriter) changesWith(o Origin, b Body) {
	w.t.Helper()
	// Any command may expire old records, which is not this command's effect.
	idle := w.s.Clone()
	err := w.write(o, b)
	_, _, _ = idle.Apply(w.index, Command{ID: "idle", At: w.at, Body: Checkpoint{}})
	if err != nil || content(w.t, w.s) == content(w.t, idle) {
		w.t.Errorf("entry %d, %s: got error %v or no effect, want a change", w.index, commandType(b), err)
	}
}

func (w logWriter) changes(bodies ...Body) {
	w.t.Helper()
	for _, b := range bodies {
		w.changesWith(Origin{}, b)
	}
}

func (w logWriter) refuses(o Origin, b Body, reason string) {
	w.t.Helper()
	wantReason(w.t, commandType(b), w.write(o, b), reason)
}

// newMachine returns the ID of a machine that waits in the agent, with two blank disks.
func (w logWriter) newMachine(n int) string {
	w.t.Helper()
	b := withTPM(rackReport(n, sda()))
	b.Inventory.Disks = disksBySerial(fmt.Sprintf("A%d B%[1]d", n))
	for i := range b.Inventory.Disks { // an installer finds its disks by a valid WWN
		b.Inventory.Disks[i].WWN = fmt.Sprintf("0x5%014d%d", n, i)
	}
	w.changes(b)
	return b.NewID
}

// bootsAgent reports the disks as the state expects them.
func (w logWriter) bootsAgent(id string) {
	w.t.Helper()
	m, boot := w.machine(id), fmt.Sprint("boot-", w.index)
	w.changes(ReportMachine{BootID: boot, SessionHash: boot, MAC: m.TargetMAC(), Inventory: *m.Inventory})
}

func (w logWriter) leavesAgent(id string) {
	w.t.Helper()
	w.changes(LeaveAgent{SessionHash: w.machine(id).SessionHash})
}

// taskFor installs on the machine's first disk.
func (w logWriter) taskFor(id string, set Settings) CreateTask {
	set.Disk = w.machine(id).Inventory.Disks[0].Serial
	b := taskWith("t-"+id, set)
	b.TargetMAC = w.machine(id).TargetMAC()
	return b
}

func (w logWriter) installs(id, image string) {
	w.t.Helper()
	b := w.taskFor(id, Settings{Image: image})
	w.changes(b)
	w.changes(w.approve(b.ID))
	w.changes(w.start(b.ID))
	if w.task(b.ID).Plan.Encryption != nil {
		w.changes(w.putKey(b.ID))
	}
	w.changes(w.advance(b.ID, wire.StageConfiguring, 95))
	w.changes(w.finish(b.ID, nil), ReportUp{PhoneToken: b.PhoneToken})
}

// reviewed adds a plan for each machine. Each replaces the machine's unapproved task, if any.
func (w logWriter) reviewed(b CreateBatch, ids ...string) CreateBatch {
	w.t.Helper()
	b.Settings.Image = cmp.Or(b.Settings.Image, "debian-12")
	b.Confirm = len(ids)
	for _, id := range ids {
		p := BatchPlan{MachineID: id, TaskID: b.ID + "-" + id, PhoneToken: b.ID + "-token-" + id, HasData: true}
		if t := w.s.Replaceable(w.machine(id)); t != nil {
			p.Replaces = t.ID
		}
		draft, _, err := w.s.Draft(b, p, w.at)
		if err != nil {
			w.t.Fatal(err)
		}
		p.PlanHash = draft.PlanHash
		b.Plans = append(b.Plans, p)
	}
	return b
}

func (w logWriter) addsBMC(id, address string) {
	w.t.Helper()
	w.changes(PutBMC{MachineID: id, Address: &address})
	w.changes(NotePower{MachineID: id, Seq: w.machine(id).Power.Seq, Term: w.s.Leader().Term, Step: PowerDone,
		Reading: PowerReading{State: PowerOn, Verified: true}, Versions: &FirmwareVersions{BIOS: "2.19.1", BMC: "7.00.00"}})
}

func (w logWriter) stepsJob(id string, b NoteBMCJob) {
	w.t.Helper()
	m := w.machine(id)
	b.MachineID, b.JobID, b.From, b.BootID = id, m.BMCJob.ID, m.BMCJob.Stage, m.BootID
	w.changes(b)
}

func level11InLog(w logWriter) {
	versionsInLog(w)
	sparesInLog(w)
	editsInLog(w)
	agentRequestsInLog(w)
	installersInLog(w)
	cancellationsInLog(w)
	nextBootInLog(w)
	volumesInLog(w)
	failedBIOSJobInLog(w)
	inheritanceInLog(w)
	networkFactsInLog(w)
	clockInLog(w)

	used := rackReport(830, disk("SAMPLED", 100))
	used.Inventory.Disks = append(used.Inventory.Disks, disk("UNREAD", 100))
	used.Inventory.Disks[0].Residue, used.Inventory.Disks[1].Residue = wire.ResidueFound, wire.ResidueUnknown
	w.changes(used, NoteVote{NodeID: "n1", Votes: true})
	w.changes(NoteDelivery{Name: "chat", Delivered: w.s.Webhook("chat").Delivered + 5, Skipped: 2})
}

// versionsInLog pins the version of every kind of object: if one were computed differently, a match would be refused.
func versionsInLog(w logWriter) {
	network := netip.MustParsePrefix("10.8.9.0/24")
	for _, kind := range []struct {
		put    func(n int) Body
		delete Body
	}{
		{func(n int) Body {
			return PutPreset{Preset: Preset{Name: "x", Settings: Settings{Image: fmt.Sprint("image-", n)}}}
		}, DeletePreset{"x"}},
		{func(n int) Body {
			return PutMachinePool{MachinePool{Name: "x", Erase: wire.EraseClear, Longest: time.Duration(n) * time.Hour}}
		}, DeleteMachinePool{"x"}},
		{func(n int) Body {
			if n == 2 {
				return ChooseEvents{Name: "x", Events: []string{"failures"}}
			}
			return PutWebhook{Name: "x", Sealed: []byte{byte(n)}}
		}, DeleteWebhook{"x"}},
		{func(n int) Body {
			return PutImage{Image{Name: "x", Digest: strings.Repeat(fmt.Sprint(n), 64), SizeBytes: 1}}
		}, DeleteImage{"x"}},
		{func(n int) Body {
			return PutProfile{Profile{Name: "x", Kind: ProfileScript, Script: "#!ipxe\n", Text: fmt.Sprint("text ", n)}}
		}, DeleteProfile{Name: "x"}},
		{func(n int) Body {
			return PutExpectation{Expectation{Name: "x", Select: fmt.Sprint("rack=x", n), Expect: "disks=1"}}
		}, DeleteExpectation{"x"}},
		{func(n int) Body {
			return PutBMCNetwork{Network: network, User: new(fmt.Sprint("user", n))}
		}, DeleteBMCNetwork{network}},
	} {
		w.refuses(Origin{IfVersion: VersionAny}, kind.put(1), "no longer exists")
		w.changesWith(Origin{IfVersion: VersionAbsent}, kind.put(1))
		w.refuses(Origin{IfVersion: VersionAbsent}, kind.put(2), "already exists")
		stale := replacesOnce(w, kind.put(2), kind.put(3))
		w.refuses(stale, kind.delete, "was changed after you read it")
		w.changesWith(Origin{IfVersion: VersionAny}, kind.put(3))
		w.changesWith(Origin{IfVersion: w.s.TargetVersion(kind.delete)}, kind.delete)
	}

	sso := company()
	sso.SSO.AccessLife = 2 * time.Hour
	stale := replacesOnce(w, sso, company())
	w.refuses(stale, DeleteSSO{}, "was changed after you read it")
	replacesOnce(w, PutPolicy{ApprovalCap: 90, ApprovalWindow: time.Hour, SecondApprover: SecondNever},
		PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondAlways})
}

// replacesOnce sends two commands that have read the same version, and returns their precondition.
func replacesOnce(w logWriter, first, second Body) Origin {
	read := Origin{IfVersion: w.s.TargetVersion(first)}
	w.changesWith(read, first)
	w.refuses(read, second, "was changed after you read it")
	return read
}

func sparesInLog(w logWriter) {
	broken, protected, ordinary := w.newMachine(801), w.newMachine(802), w.newMachine(803)
	w.changes(PutMachines{[]MachineEdit{{MachineID: broken, OutOfService: new("bad DIMM")}}},
		ProtectMachine{MachineID: protected, Protected: true})
	note := func(id, text string) Body { return PutMachines{[]MachineEdit{{MachineID: id, Note: &text}}} }
	w.refuses(Origin{Spare: Spare{MachineID: broken}}, DeleteMachine{MachineID: broken}, "out of service")
	w.changesWith(Origin{Spare: Spare{MachineID: protected}}, note(protected, "changed"))
	w.refuses(Origin{Spare: Spare{MachineID: protected, IfProtected: true}}, note(protected, "spared"), "is protected")
	w.changesWith(Origin{Spare: Spare{MachineID: ordinary, IfProtected: true}}, note(ordinary, "changed"))
}

func editsInLog(w logWriter) {
	declare := MachineEdit{NewID: "m804", MACs: []string{nthMAC(804)}, OnlyNew: true}
	w.changes(PutMachines{[]MachineEdit{declare}})
	declare.NewID, declare.Note = "unused", new("overwritten")
	w.changes(PutMachines{[]MachineEdit{declare, {NewID: "m805", MACs: []string{nthMAC(805)}, OnlyNew: true}}})
	wantSame(w.t, "the note after an edit with OnlyNew", w.machine("m804").Note, "")

	first := labelAssignment(w.machine("m804"), "10.8.1.4")
	w.changes(PutMachines{[]MachineEdit{first}})
	w.refuses(Origin{}, PutMachines{[]MachineEdit{labelAssignment(w.machine("m805"), "10.8.1.5"), first}}, "was changed in the meantime")
	w.refuses(Origin{}, PutMachines{[]MachineEdit{labelAssignment(w.machine("m805"), "10.8.1.4")}}, "got one of the addresses")
}

// labelAssignment gives a machine an address in a label, which only an Assignment keeps unique.
func labelAssignment(m *Machine, address string) MachineEdit {
	return MachineEdit{MachineID: m.ID, Labels: map[string]string{"storage": address},
		Assignment: &Assignment{RecordVersion: VersionOf(&m.Record), Addresses: []netip.Addr{netip.MustParseAddr(address)}}}
}

func agentRequestsInLog(w logWriter) {
	spent, withdrawn := w.newMachine(806), w.newMachine(807)
	w.changes(RequestAgent{MachineIDs: []string{spent, withdrawn}})
	w.leavesAgent(spent)
	w.changes(RequestAgent{MachineIDs: []string{spent}}, RequestAgent{MachineIDs: []string{withdrawn}, Withdraw: true})
}

// installersInLog completes one installer, and leaves another running.
func installersInLog(w logWriter) {
	w.changes(PutNode{Node{ID: "n4", Level: Level, BootURLs: []string{"http://10.8.0.1:80"}}}) // the profile needs IPv4
	w.changes(kickstartProfile(strings.Replace(boundKickstart, "{{disk}}", "{{disk}},{{disk2}}", 1)))
	for _, n := range []int{808, 809} {
		id := w.newMachine(n)
		w.changes(PutMachines{[]MachineEdit{{MachineID: id, Address: new(fmt.Sprintf("10.8.0.%d/24", n-800)),
			Gateway: new("10.8.0.254"), Labels: map[string]string{"rack": "r8"}}}})
		w.leavesAgent(id)
		set := installerTask("").Spec.Settings
		set.AlsoDisks = []string{fmt.Sprint("B", n)}
		b := w.taskFor(id, set)
		b.InAdvance, b.Spec.Hostname = true, fmt.Sprint("installer-", n)
		w.changes(b)
		if t := w.task(b.ID); t.Plan == nil {
			w.t.Fatalf("task %s is %s, and has no plan: %s", t.ID, t.Status, t.Problem)
		}
		w.changes(w.approveErase(b.ID))
		w.bootsAgent(id)
		w.changes(TakeBoot{MAC: b.TargetMAC, ID: w.task(b.ID).runID()})
	}
	w.changes(ReportUp{PhoneToken: w.task("t-m808").PhoneToken, Hostname: "localhost", IP: "10.8.0.8"})
}

func cancellationsInLog(w logWriter) {
	w.changes(w.reviewed(CreateBatch{ID: "cut"}, w.newMachine(810), w.newMachine(811), w.newMachine(812)))
	w.changes(w.start("cut-m810"), w.start("cut-m811"))
	w.changes(DecideBatch{ID: "cut", Action: BatchCancel, SpareWriting: true, Interrupt: []string{"cut-m811"}})
	w.refuses(Origin{}, CancelTask{TaskID: "cut-m810", SpareWriting: true}, "has begun to write")
	w.wantStatus("cut-m810", wire.StatusInstalling)
	w.wantStatus("cut-m811", wire.StatusCancelled)
	w.wantStatus("cut-m812", wire.StatusCancelled)

	waiting := w.taskFor(w.newMachine(813), Settings{Image: "debian-12"})
	w.changes(waiting, CancelTask{TaskID: waiting.ID, SpareWriting: true})
}

func nextBootInLog(w logWriter) {
	id := w.newMachine(814)
	w.leavesAgent(id)
	unapproved := w.taskFor(id, Settings{Image: "debian-12"})
	w.changes(unapproved)
	w.changes(w.reviewed(CreateBatch{ID: "later", NextBootLife: 48 * time.Hour}, id))
	w.wantStatus(unapproved.ID, wire.StatusCancelled)
	wantSame(w.t, "the task awaits the next boot", w.task("later-"+id).AwaitsNextBoot(), true)
}

// describedMirror has every detail that a BMC can report, and a failed drive.
func describedMirror() hwraid.Storage {
	storage := mirrorWith(hwraid.Degraded, hwraid.OK, hwraid.Failed)
	c := &storage.Controllers[0]
	c.Model, c.Location, c.Firmware, c.Levels = "PERC H755", "slot 18", "52.21", []string{"1", "10"}
	c.Volumes[0].Name, c.Volumes[0].SizeBytes, c.Volumes[0].WWN = "system", 1<<40, "6d0946606f0a0001"
	for i := range c.Drives {
		d := &c.Drives[i]
		d.Model, d.SizeBytes, d.Media, d.Protocol, d.Use = "PM893", 1<<40, "ssd", "sata", hwraid.Member
	}
	return storage
}

// volumeDeletion deletes the volume of describedMirror, which the machine sees as its first disk.
func volumeDeletion(m *Machine, jobID string) ApproveRAID {
	b := mirrorApproval(m.ID, jobID, "S0", "S1")
	p := &b.Plans[0]
	p.Change.Action, p.Change.Volume, p.Change.WWN = hwraid.Delete, "v", "6d0946606f0a0001"
	if inv := cmp.Or(m.Inventory, &wire.Inventory{}); len(inv.Disks) > 0 {
		p.Replaced = []wire.DiskID{inv.Disks[0].ID()}
	}
	p.PlanHash = p.Consent().PlanHash
	return b
}

// volumesInLog deletes the volume of an installed OS, and cancels a job that another BMC may still hold.
func volumesInLog(w logWriter) {
	id := w.newMachine(815)
	w.installs(id, "debian-12")
	w.addsBMC(id, "10.8.9.15")
	w.changes(w.raidNote(id, describedMirror()))
	w.changes(AcceptHardware{MachineID: id, Faults: w.machine(id).RAID.Faults()})
	deletion := volumeDeletion(w.machine(id), "j815")
	deletion.Restart, deletion.Plans[0].Power = true, ChangeRestart
	w.changes(deletion)
	w.changes(NotePower{MachineID: id, Seq: w.machine(id).Power.Seq, Term: w.s.Leader().Term, Step: PowerDone,
		Reading: PowerReading{State: PowerOn, Verified: true}})
	w.bootsAgent(id)
	w.stepsJob(id, NoteBMCJob{To: JobStaged})
	w.stepsJob(id, NoteBMCJob{To: JobBooting, BMCTask: "/tasks/815", Applied: true})
	wantSame(w.t, "the OS of a deleted volume", w.machine(id).Installed, nil)

	id = w.newMachine(816)
	w.addsBMC(id, "10.8.9.16")
	w.changes(mirrorApproval(id, "j816", "E", "F"))
	w.stepsJob(id, NoteBMCJob{To: JobStaged})
	w.refuses(Origin{}, CancelBMCJob{MachineID: id, JobID: "j815"}, "another BMC job")
	w.changes(CancelBMCJob{MachineID: id, JobID: "j816"})
}

func failedBIOSJobInLog(w logWriter) {
	id := w.newMachine(817)
	w.addsBMC(id, "10.8.9.17")
	w.changes(PutMachines{[]MachineEdit{{MachineID: id, OutOfService: new("fan")}}})
	change := biosJob(ChangeNone)
	change.MachineID, change.Booting, change.Job.Items[0].OneTime = id, true, true
	w.changes(change)
	wantSame(w.t, "the stage of a job that began in POST", w.machine(id).BMCJob.Stage, JobBooting)
	w.stepsJob(id, NoteBMCJob{To: JobFailed, Problem: "the BMC rejected the value", States: []string{"failed"}})
	w.changes(CancelBMCJob{MachineID: id})
}

func inheritanceInLog(w logWriter) {
	dead, spare := w.newMachine(818), w.newMachine(819)
	w.installs(dead, "encrypting")
	w.changes(w.replacement(dead, spare))
}

func imageNetwork() *wire.ImageNetwork {
	return &wire.ImageNetwork{Backend: wire.BackendIfupdown, MissingPackages: []string{wire.PackageIfenslave},
		NoBondsOrVLANs: true, OverriddenBy: "/etc/cloud/cloud.cfg.d/99-disable-network-config.cfg"}
}

func networkFactsInLog(w logWriter) {
	image := mirrorImage()
	image.Image.Name, image.Image.Digest = "ifupdown", strings.Repeat("1f", 32)
	image.Image.Facts.Network = imageNetwork()
	w.changes(image)

	id := w.newMachine(820)
	w.changes(PutMachines{[]MachineEdit{{MachineID: id, Address: new("10.8.0.20/24"), Gateway: new("10.8.0.254"),
		DHCP: map[string]string{"mtu": "9000", "routes": "10.7.0.0/16 via 10.8.0.253"}}}})
	b := w.taskFor(id, Settings{Image: "debian-12", Network: &NetworkForm{Static: true, NoMTU: true, NoRoutes: true}})
	w.changes(b)
	w.wantStatus(b.ID, wire.StatusPendingApproval)
}

// clockInLog has a machine boot after the clock went back, and then join a rollout.
func clockInLog(w logWriter) {
	id := w.newMachine(821)
	w.installs(id, "debian-12")
	w.at = w.at.Add(-time.Hour)
	w.bootsAgent(id)
	w.leavesAgent(id)
	w.at = w.at.Add(time.Hour)
	for _, unanswered := range []bool{true, false, true} {
		w.changes(NotePresence{[]Presence{{MachineID: id, TaskID: "t-" + id, Unanswered: &unanswered}}})
	}

	id = w.newMachine(822)
	w.installs(id, "debian-12")
	w.bootsAgent(id)
	w.changes(w.reviewed(CreateBatch{ID: "again", Reinstall: true,
		Roll: &RollPlan{AtATime: 1, Ready: "22", Patience: time.Hour, Life: MaxRollLife}}, id))
	wantSame(w.t, "the former installs", w.s.Batch("again").Roll.FormerInstalls, []string{"t-" + id})
}
