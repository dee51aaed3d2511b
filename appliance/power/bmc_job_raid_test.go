package power

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/power/raid"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/ui/api/types"
)

var (
	jobSeed = flag.Uint64("job.seed", 0, "first seed of TestRAIDJobsSurviveRandomFaults; 0 takes the time")
	jobRuns = flag.Int("job.runs", 30, "number of its seeds")
)

const stagingDell = "staging dell" // its jobs run only in a POST

var (
	raidControllers = []string{bmcsim.Dell, stagingDell, bmcsim.HPE, bmcsim.Lenovo}
	approvedDrives  = []string{"DRIVE0", "DRIVE1"}
)

// raidCase is a change of the mirror in bays 0 and 1, and what goes wrong. Bays 2 and 3 have a volume that must stay.
type raidCase struct {
	Controller string
	Deletes    bool
	RunsOS     bool
	Faults     []string // of the BMC
	Mishaps    []mishap
}

// mishap happens at the first step whose name begins with At or, without that, at the step with the number.
type mishap struct {
	At   string
	Step int
	What string
}

// raidRun is a raidCase in progress.
type raidRun struct {
	*jobRig
	raidCase
	isStarted atomic.Bool
	// checkedReads is the number of readings at the last moment at which a later one had to follow.
	checkedReads atomic.Int64

	stepMu sync.Mutex
	steps  int
	struck map[int]bool
}

var mishaps = map[string]func(*raidRun, *jobLeader){
	"kill": func(r *raidRun, l *jobLeader) { l.kill(); r.elect() },
	"outage": func(r *raidRun, l *jobLeader) { // longer than a lost request is looked for
		l.kill()
		time.Sleep(12 * time.Minute)
		r.elect()
	},
	"depose": func(r *raidRun, _ *jobLeader) { r.elect() },
	"freeze": func(r *raidRun, _ *jobLeader) { // the old leader continues while the new one works
		r.elect()
		time.Sleep(50 * time.Second)
	},
	"long freeze": func(r *raidRun, _ *jobLeader) {
		r.elect()
		time.Sleep(12 * time.Minute)
	},
	"cancel": func(r *raidRun, _ *jobLeader) { r.try(fleet.CancelBMCJob{MachineID: jobMachine}) },
	"cancel and reboot": func(r *raidRun, _ *jobLeader) {
		r.try(fleet.CancelBMCJob{MachineID: jobMachine})
		r.running.Go(func() { // an impatient user, who is refused until that is safe
			for r.ctx.Err() == nil && !r.try(fleet.AskPower{MachineID: jobMachine, Action: fleet.PowerCycle}) {
				time.Sleep(3 * time.Second)
			}
		})
	},
	"protect":   func(r *raidRun, _ *jobLeader) { r.try(fleet.ProtectMachine{MachineID: jobMachine, Protected: true}) },
	"power off": func(r *raidRun, _ *jobLeader) { r.try(fleet.AskPower{MachineID: jobMachine, Action: fleet.PowerOff}) },
	"restore":   func(r *raidRun, _ *jobLeader) { r.try(fleet.RaiseEpoch{Reason: "restored"}) },
	"swap":      func(r *raidRun, _ *jobLeader) { r.swapDrive() },
}

func (r *raidRun) try(body fleet.Body) bool {
	_, err := r.apply(body)
	return err == nil
}

// swapDrive spares the time from the last possible check to the effect, in which no program could notice a swap.
func (r *raidRun) swapDrive() {
	if r.storageReads.Load() == r.checkedReads.Load() || len(r.touched()) > 0 {
		r.log("bay 0 gets another drive")
		r.bmc.SetDrive(0, bmcsim.Drive{Serial: "STRANGER", Bytes: 1 << 40})
	}
}

func (r *raidRun) touched() (serials []string) {
	for _, request := range r.bmc.Storage().Requests {
		serials = append(serials, request.Touched...)
	}
	return serials
}

func (r *raidRun) config(rig *jobRig) bmcsim.Config {
	r.jobRig = rig
	c := &bmcsim.RAID{Staged: r.Controller == stagingDell, JobTime: 30 * time.Second, OnChange: r.checkEffect,
		Volumes: []bmcsim.Volume{{Level: "1", Bays: []int{2, 3}}}}
	for bay := range 4 {
		c.Drives = append(c.Drives, bmcsim.Drive{Serial: fmt.Sprint("DRIVE", bay), Bytes: 1 << 40})
	}
	if r.Deletes {
		c.Volumes = append(c.Volumes, bmcsim.Volume{Level: "1", Bays: []int{0, 1}})
	}
	if c.Staged {
		return bmcsim.Config{Vendor: bmcsim.Dell, RAID: c}
	}
	return bmcsim.Config{Vendor: r.Controller, RAID: c}
}

func (r *raidRun) checkEffect([]bmcsim.Volume) {
	r.log("the volumes change")
	if r.isStarted.Load() && r.Controller == stagingDell && !r.isBootApproved.Load() {
		r.t.Error("the staged job ran at a boot that LPMOS ordered after the approval had ended")
	}
}

func (r *raidRun) atStep(l *jobLeader, step string) {
	r.stepMu.Lock()
	r.steps++
	var due []string
	for i, m := range r.Mishaps {
		isDue := (m.At != "" && strings.HasPrefix(step, m.At)) || (m.At == "" && m.Step == r.steps)
		if isDue && !r.struck[i] {
			r.struck[i] = true
			due = append(due, m.What)
		}
	}
	r.stepMu.Unlock()
	if step == "after the request" && r.Controller == stagingDell && r.bmc.Storage().OpenJobs > 0 {
		r.checkedReads.Store(r.storageReads.Load()) // the drives can be checked again before the reboot
	}
	for _, what := range due {
		r.log("%s %s on %s", what, step, l.id)
		mishaps[what](r, l)
	}
}

// review returns the approval of a change of two drives.
func (r *jobRig) review(spec types.RAIDSpec) fleet.ApproveRAID {
	plan, _, err := raid.Reviewer{View: r.View, Connect: r.newNode().WithSession}.Plan(r.ctx, r.machine(), spec)
	r.check(err)
	plan.JobID, plan.PlanHash, plan.HasData, plan.Disks, plan.Power = "j1", plan.Consent().PlanHash, true, 2, fleet.ChangeNone
	return fleet.ApproveRAID{Plans: []fleet.RAIDPlan{plan}, Confirm: 2, Restart: true}
}

func (r *raidRun) approve() {
	spec := types.RAIDSpec{Action: hwraid.Create, Level: "1", Drives: strings.Join(approvedDrives, ",")}
	if r.Deletes {
		spec = types.RAIDSpec{Action: hwraid.Delete, Volume: r.bmc.Storage().Volumes[1].ID}
	}
	approval := r.review(spec)
	if r.RunsOS {
		r.server.bootOS()
		approval.Plans[0].Power = fleet.ChangeRestart
	}
	r.check(r.bmc.SetFaults(r.Faults...))
	r.checkedReads.Store(r.storageReads.Load())
	r.isStarted.Store(true)
	r.atEachStep(r.atStep)
	r.running.Go(r.deleteUnidentifiedJobs)
	r.must(approval)
	r.atStep(r.leader, "after the approval")
}

// deleteUnidentifiedJobs is an admin who does what the machine's problem says.
func (r *raidRun) deleteUnidentifiedJobs() {
	for plain.Sleep(r.ctx, 4*time.Minute) == nil {
		if job := r.job(); job.IsOpen() && job.RAID.Unidentified != "" {
			r.log("an admin deletes %s", job.RAID.Unidentified)
			r.bmc.DeleteRAIDJob(path.Base(job.RAID.Unidentified))
		}
	}
}

// checkTruth compares the ended job with what the simulator has seen.
func (r *raidRun) checkTruth(job *fleet.BMCJob) {
	t, truth, m := r.t, r.bmc.Storage(), r.machine()
	if len(truth.Requests) > 1 {
		t.Errorf("got the requests %+v, want at most one", truth.Requests)
	}
	touched := r.touched()
	if len(touched) > 0 && !slices.Equal(touched, approvedDrives) {
		t.Errorf("the drives %v were touched, but %v were approved", touched, approvedDrives)
	}
	if truth.OpenJobs > 0 {
		t.Error("the job has ended, but the BMC still holds it")
	}
	hasMirror := slices.ContainsFunc(truth.Volumes, func(v bmcsim.Volume) bool { return v.Level == "1" && slices.Equal(v.Bays, []int{0, 1}) })
	isChanged := hasMirror != r.Deletes
	switch {
	case job.Stage == fleet.JobDone && !isChanged:
		t.Errorf("the job is done, but the volumes are %+v", truth.Volumes)
	case job.Stage == fleet.JobCancelled && isChanged:
		t.Errorf("the job is cancelled, but the volumes have changed to %+v", truth.Volumes)
	case job.Stage == fleet.JobDone && job.Interruption == "" && m.BootID == job.RAID.BootID:
		t.Error("the job is done without a new inventory")
	}
	hasUserSwitched := slices.ContainsFunc(r.Mishaps, func(m mishap) bool { return m.What == "power off" || m.What == "cancel and reboot" })
	if !r.server.IsOn() && !hasUserSwitched && m.Power.Failure() == nil {
		t.Errorf("the machine is off, and needs no attention: %+v", m.Power)
	}
	// The agent may boot once before the change. After it, the agent's own reboot may be repeated with a boot override.
	allowed := 2
	if r.RunsOS {
		allowed++
	}
	if boots := r.server.bootCount(); boots > allowed && !hasUserSwitched {
		t.Errorf("got %d boots, want at most %d", boots, allowed)
	}
}

// run returns the ended job and the number of steps.
func (c raidCase) run(t *testing.T) (job *fleet.BMCJob, r *raidRun) {
	r = &raidRun{raidCase: c, struck: map[int]bool{}}
	inJobRig(t, r.config, func(*jobRig) {
		r.log("%+v", c)
		r.approve()
		r.awaitEnd()
		wait := 3 * time.Minute // for a request or a boot that comes after the end
		if slices.ContainsFunc(c.Mishaps, func(m mishap) bool { return m.What == "long freeze" || m.What == "outage" }) {
			wait += 12 * time.Minute
		}
		time.Sleep(wait)
		job = r.awaitEnd()
		r.checkTruth(job)
	})
	return job, r
}

func (c raidCase) want(t *testing.T, stage fleet.JobStage, requests int) *raidRun {
	t.Helper()
	job, r := c.run(t)
	if got := len(r.bmc.Storage().Requests); job.Stage != stage || got != requests {
		t.Errorf("got stage %s (%s) and %d requests, want %s and %d:\n%s", job.Stage, job.Problem, got, stage, requests, strings.Join(r.trace, "\n"))
	}
	return r
}

func TestARAIDJobSurvivesANewLeaderAtEveryStep(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	for i, controller := range raidControllers {
		t.Run(controller, func(t *testing.T) {
			c := raidCase{Controller: controller, Deletes: i%2 == 1}
			undisturbed := c.want(t, fleet.JobDone, 1)
			if got := undisturbed.server.bootCount(); got != 1 {
				t.Errorf("got %d boots, want 1", got)
			}
			for step := 1; step <= undisturbed.steps && !t.Failed(); step++ {
				for _, what := range []string{"kill", "freeze"} {
					c.Mishaps = []mishap{{Step: step, What: what}}
					job, r := c.run(t)
					wasSent := len(r.bmc.Storage().Requests) > 0
					if (job.Stage == fleet.JobDone) != (wasSent && job.RAID.Unidentified == "") {
						t.Errorf("%+v: got stage %s (%s), and the request was sent: %t", c, job.Stage, job.Problem, wasSent)
					}
				}
			}
		})
	}
}

func TestRAIDJobsWithOneFault(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	at := func(step string, all ...string) (list []mishap) {
		for _, what := range all {
			list = append(list, mishap{At: step, What: what})
		}
		return list
	}
	for name, c := range map[string]struct {
		raidCase
		stage    fleet.JobStage
		requests int
	}{
		"a lost request":                 {raidCase{Controller: bmcsim.Lenovo, Faults: []string{"raid-request-lost"}}, fleet.JobFailed, 1},
		"a lost answer":                  {raidCase{Controller: bmcsim.Dell, Faults: []string{"raid-answer-lost"}}, fleet.JobDone, 1},
		"a lost answer for a staged job": {raidCase{Controller: stagingDell, Faults: []string{"raid-answer-lost"}}, fleet.JobFailed, 1},
		"400 after success":              {raidCase{Controller: bmcsim.HPE, Faults: []string{"raid-late-400"}}, fleet.JobDone, 1},
		"500 after success":              {raidCase{Controller: bmcsim.Lenovo, Deletes: true, Faults: []string{"raid-late-500"}}, fleet.JobDone, 1},
		"a failed job":                   {raidCase{Controller: bmcsim.Dell, Faults: []string{"raid-job-fails"}}, fleet.JobFailed, 1},
		"a running OS":                   {raidCase{Controller: stagingDell, RunsOS: true}, fleet.JobDone, 1},
		"death after the commit":         {raidCase{Controller: bmcsim.HPE, Mishaps: at("before the request", "kill")}, fleet.JobFailed, 0},
		"a leader that wakes up":         {raidCase{Controller: bmcsim.HPE, Mishaps: at("before the request", "long freeze")}, fleet.JobFailed, 0},
		"a swap before sending":          {raidCase{Controller: bmcsim.HPE, Mishaps: at("after the approval", "swap")}, fleet.JobFailed, 0},
		"a swap while staged":            {raidCase{Controller: stagingDell, Mishaps: at("after the request", "swap")}, fleet.JobFailed, 1},
		"a cancel while staged":          {raidCase{Controller: stagingDell, Mishaps: at("after the request", "cancel and reboot")}, fleet.JobCancelled, 1},
		"a cancel before the BMC shows its job": {raidCase{Controller: stagingDell, Faults: []string{"raid-job-hidden"},
			Mishaps: at("after the request", "cancel and reboot")}, fleet.JobCancelled, 1},
		"a cancel while it is off":  {raidCase{Controller: stagingDell, Mishaps: at("before the note of powering on", "cancel")}, fleet.JobCancelled, 1},
		"a power-off while staged":  {raidCase{Controller: stagingDell, Mishaps: at("after the request", "power off")}, fleet.JobFailed, 1},
		"a power-off after success": {raidCase{Controller: bmcsim.HPE, Mishaps: at("after the request", "power off")}, fleet.JobFailed, 1},
	} {
		t.Run(name, func(t *testing.T) { c.want(t, c.stage, c.requests) })
	}
}

func TestAnotherAdminsJobIsNeitherRunNorDeleted(t *testing.T) {
	t.Parallel()
	for _, cancels := range []bool{false, true} {
		r := &raidRun{Controller: stagingDell, struck: map[int]bool{}}
		inJobRig(t, r.config, func(*jobRig) {
			spec := types.RAIDSpec{Action: hwraid.Create, Level: "1", Drives: strings.Join(approvedDrives, ",")}
			approval := r.review(spec)
			r.check(r.bmc.SetFaults("raid-request-lost"))
			r.must(approval)
			r.until("the request is lost", time.Minute, func() bool { return len(r.bmc.Storage().Requests) > 0 })
			other := r.bmc.QueueRAIDJob(r.bmc.Storage().Volumes[0])
			if cancels {
				r.must(fleet.CancelBMCJob{MachineID: jobMachine})
			}
			time.Sleep(time.Hour)
			isRebooted := r.try(fleet.AskPower{MachineID: jobMachine, Action: fleet.PowerCycle}) || r.server.bootCount() > 0
			if state := r.bmc.RAIDJobs()[other]; state != "Scheduled" || isRebooted || path.Base(r.job().RAID.Unidentified) != other {
				t.Errorf("the other job is %q, and the machine was rebooted: %t; want the job scheduled and named, and no reboot", state, isRebooted)
			}
			r.bmc.DeleteRAIDJob(other)
			if job := r.awaitEnd(); job.Stage != fleet.JobFailed {
				t.Errorf("got stage %s once the other job is gone, want a failure", job.Stage)
			}
		})
	}
}

func randomRAIDCase(seed uint64) raidCase {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	c := raidCase{Controller: pick(append(raidControllers, stagingDell)...), Deletes: random.IntN(2) == 0, RunsOS: random.IntN(4) == 0}
	faults := []string{"raid-request-lost", "raid-answer-lost", "raid-late-500", "raid-redirects", "raid-fails", "raid-unauthorized", "raid-job-fails"}
	if c.Controller == bmcsim.HPE { // no other BMC is known to answer 400 after success
		faults = append(faults, "raid-late-400", "raid-late-400")
	}
	if random.IntN(2) == 0 {
		c.Faults = append(c.Faults, pick(faults...))
	}
	if random.IntN(4) == 0 {
		c.Faults = append(c.Faults, "raid-job-hidden")
	}
	lastStep := 22
	if c.RunsOS {
		lastStep += 14
	}
	for range 1 + random.IntN(3) {
		what := pick("kill", "kill", "outage", "depose", "freeze", "long freeze", "cancel", "cancel and reboot", "protect",
			"power off", "restore", "swap", "swap")
		c.Mishaps = append(c.Mishaps, mishap{What: what, Step: 1 + random.IntN(lastStep),
			At: pick("", "", "", "", "after the approval", "before the request", "after the request", "before the deletion", "after the deletion")})
	}
	return c
}

// The seed chooses the case. Goroutines that wake at the same simulated instant may still run in another order.
func TestRAIDJobsSurviveRandomFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	first := *jobSeed
	if first == 0 {
		first = uint64(time.Now().UnixMicro())
	}
	stages := map[fleet.JobStage]int{}
	for seed := first; seed < first+uint64(*jobRuns); seed++ {
		isOK := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			job, _ := randomRAIDCase(seed).run(t)
			stages[job.Stage]++
		})
		if !isOK {
			t.Fatalf("repeat it with -job.seed %d -job.runs 1", seed)
		}
	}
	t.Logf("the jobs of the seeds from %d ended as %v", first, stages)
}
