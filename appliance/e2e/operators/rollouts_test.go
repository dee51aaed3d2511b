package operators

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	replacedWhileWaiting milestone = "the image was replaced while a member waited for its turn"
	replacedWhileDown    milestone = "the image was replaced while a member restarted"
	waitingProtected     milestone = "a waiting member was protected or taken out of service"
	waitingSwitchedOff   milestone = "a waiting member was switched off"
	finishedSwitchedOff  milestone = "a finished member was switched off"
	memberDied           milestone = "a member lost its power during its install"
	stopFixed            milestone = "a stop was fixed with the commands that it named"
	stopSkipped          milestone = "a stop was skipped"
	rolloutRestored      milestone = "a backup was restored during a rollout"
	repeatRefused        milestone = "a rollout was repeated while it ran, and took no machine"
	twoRollouts          milestone = "a second rollout began while the first ran"
	memberRestarted      milestone = "a person restarted a member"
	memberRescued        milestone = "a member was booted into a rescue system"
	memberRepaired       milestone = "a member was reinstalled with other user data"
	userDataCorrected    milestone = "a rollout was cancelled and repeated with other user data, as advised"
	machineLeftOut       milestone = "a selected machine was left out"
	rolloutComplete      milestone = "a rollout reinstalled every member"
)

// stallTime is longer than any timeout of a turn.
const stallTime = time.Hour

// rollout is a roll that people disturb at random.
type rollout struct {
	*roll
	atATime   int
	plan      *types.Roll
	cutsPower bool     // of members, while they write their disks
	digest    string   // of the current image
	others    []string // the batches of repeated commands and repairs
	isEnding  bool     // people only do what the rollout asks for

	hasHiddenFaults bool // members fail and return by themselves
}

func TestRandomRollouts(t *testing.T) { playRollouts(t, sequencesOf(t, usual/5)) }

func playRollouts(t *testing.T, sequences int) {
	playAll(t, sequences, usual/5, (*world).rollOut, map[milestone]int{
		replacedWhileWaiting: 15, replacedWhileDown: 10, waitingProtected: 10, waitingSwitchedOff: 10, finishedSwitchedOff: 5,
		memberDied: 2, stopFixed: 30, stopSkipped: 5, rolloutRestored: 3, rolloutComplete: 30, userDataAccepted: 3, userDataTimedOut: 3,
		repeatRefused: 50, twoRollouts: 3, memberRestarted: 15, memberRescued: 5, memberRepaired: 1, userDataCorrected: 1, machineLeftOut: 5})
}

func (w *world) rollOut() {
	if w.chance(75) {
		w.probeHosts()
	}
	r := &rollout{roll: w.newRoll(4), atATime: pick(w, []int{1, 1, 2}), digest: firstDigest, cutsPower: w.chance(20)}
	for _, h := range w.hosts {
		h.member = &member{rollout: r, approved: r.digest}
	}
	plan := &types.Roll{AtATime: r.atATime, WithinSeconds: int(fleet.MaxRollLife.Seconds()), Ready: pick(w, []string{"", "443"})}
	if w.chance(30) {
		w.mustPropose(fleet.PutWebhook{Name: "k8s", Events: []string{fleet.DrainEvent}})
		plan.Drain, w.undrained = "k8s", pick(w, w.hosts).name
	}
	plan.UserDataTimeoutSeconds = pick(w, []int{0, 0, 1800})
	plan.IgnoreUserDataErrors = w.chance(15)
	r.plan = plan
	w.userDataOf = randomUserData
	if w.chance(15) {
		w.userDataOf = oftenFailingUserData
	}
	r.begin()
	w.disksFail = func(h *host) bool { return h.chance(8) }
	moves := []func(){r.followAdvice, r.followAdvice, r.approveAgain, r.mendAll}
	for _, move := range []func(){r.replaceImage, r.putAside, r.switchOff, r.switchOff, r.restart, r.restart, r.bootRescue,
		r.pauseRollout, r.restoreRollout, w.loseLeader, w.breakBMC} {
		if w.chance(45) {
			moves = append(moves, move)
		}
	}
	for step := 0; step < 14 && w.failure == "" && !r.isDone(); step++ {
		w.wait(w.pauseInRollout())
		w.judgeViews()
		pick(w, moves)()
		if w.chance(20) {
			r.repeatRollout()
		}
		r.refresh()
	}
	r.seeToTheEnd()
}

// begin selects every machine, of which the review may leave one out.
func (r *rollout) begin() {
	r.wait(time.Minute) // for a round of probes
	if r.chance(20) {
		h := pick(r.world, r.hosts)
		r.must(anna, "POST /machines/"+h.mac+"/protect", nil)
		h.member.approved, h.member.leftOut = "", true
		r.count(machineLeftOut)
	}
	var review types.Review
	settings := fleet.Settings{Image: image, Disk: "smallest"}
	r.send(olga, "POST /batches/plan", types.BatchRequest{Selection: types.Selection{Select: "*"}, Settings: settings, Restart: true, Roll: r.plan}, &review)
	rows := slices.DeleteFunc(review.Machines, func(row types.ReviewRow) bool { return row.Problem != "" })
	if !r.send(olga, "POST /batches", types.NewBatch{Settings: settings, Roll: review.Roll, BatchApproval: types.ApprovalOf(rows)}, &r.batch) {
		r.fail("the batch was refused")
	}
}

func (w *world) pauseInRollout() time.Duration {
	return w.between(0, pick(w, []time.Duration{5 * time.Second, time.Minute, 4 * time.Minute}))
}

// seeToTheEnd does only what the rollout asks for, which has to be enough to finish it.
func (r *rollout) seeToTheEnd() {
	r.mendAll()
	r.cutsPower, r.isEnding = false, true
	r.disksFail = func(*host) bool { return false }
	for r.leader().lost.Load() {
		r.wait(time.Minute)
	}
	for _, id := range r.others {
		r.send(anna, "POST /batches/"+id+"/cancel", nil, nil)
	}
	for range 4 * len(r.hosts) {
		r.judgeProgress()
		if r.isDone() || r.failure != "" {
			break
		}
		r.followAdvice()
		r.wait(time.Minute)
	}
	if !r.isDone() {
		r.fail("law 13: the commands that the rollout names do not finish it: %s", r.batch.Text)
	}
	if r.picture() == "NNNN" {
		r.count(rolloutComplete)
	}
}

func (r *rollout) mendAll() {
	r.undrained = ""
	r.mendBMCs()
}

func (r *rollout) pauseRollout() { r.steer("pause") }

// progressOf returns the member's letter in the picture.
func (r *rollout) progressOf(h *host) byte { return r.picture()[slices.Index(r.hosts, h)] }

// replaceImage is a nightly job that imports a new build under the same name.
func (r *rollout) replaceImage() {
	digest := fmt.Sprintf("%064x", r.serials.Add(1))
	if _, err := r.propose(imageWith(digest)); err != nil {
		return
	}
	r.say("the image is replaced")
	r.digest = digest
	for _, h := range r.hosts {
		if h.member.approved != "" && h.member.takenDown {
			r.count(replacedWhileDown)
		} else if h.member.approved != "" {
			r.count(replacedWhileWaiting)
		}
	}
}

func (r *rollout) putAside() {
	h := pick(r.world, r.hosts)
	var accepted bool
	if r.chance(60) {
		accepted = r.send(anna, "POST /machines/"+h.mac+"/protect", nil, nil)
	} else {
		accepted = r.send(anna, "PUT /machines/"+h.mac, types.MachineRecord{OutOfService: new("technician inside")}, nil)
	}
	if !accepted {
		return
	}
	if h.member.approved != "" && !h.member.takenDown {
		r.count(waitingProtected)
	}
	h.member.approved, h.member.disturbed = "", true
}

func (r *rollout) switchOff() {
	h := pick(r.world, r.hosts)
	request := types.PowerRequest{Action: "off", Hard: r.chance(50)}
	request.Shutdowns = shutdownsOf(true)
	if !r.send(anna, "POST /machines/"+h.mac+"/power", request, nil) {
		return
	}
	h.member.switchedOff, h.member.disturbed = true, true
	switch r.progressOf(h) {
	case 'o':
		r.count(waitingSwitchedOff)
	case 'N':
		r.count(finishedSwitchedOff)
	}
}

// restart also powers on a machine that is off.
func (r *rollout) restart() {
	h := pick(r.world, r.hosts)
	request := types.PowerRequest{Action: "cycle", Hard: r.chance(50)}
	request.Shutdowns = shutdownsOf(true)
	if r.send(anna, "POST /machines/"+h.mac+"/power", request, nil) {
		h.member.switchedOff, h.member.disturbed, h.startAsked = true, true, true
		r.count(memberRestarted)
	}
}

func (r *rollout) bootRescue() {
	h := pick(r.world, r.hosts)
	if r.send(anna, "POST /machines/"+h.mac+"/boot", types.BootRequest{Profile: string(fleet.ProfileMemtest), Restart: true}, nil) {
		h.member.switchedOff, h.member.disturbed, h.startAsked = true, true, true
		r.count(memberRescued)
	}
}

func (w *world) otherUserData() (file string) {
	return w.userDataFile(fmt.Sprint("echo ", w.serials.Add(1)))
}

func (w *world) userDataFile(command string) (file string) {
	file = filepath.Join(w.tempDir(), "user-data.yaml")
	text := "#cloud-config\nruncmd: [" + command + "]\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		w.fail("write the user data: %v", err)
	}
	return file
}

var machinesToCorrect = regexp.MustCompile(`(--select \S+|(?:web-\d+ ?)+) --user-data FILE`)

// correctUserData follows the advice to cancel the rollout, and to start another one for the machines that it names.
func (r *rollout) correctUserData(advice string) {
	match := machinesToCorrect.FindStringSubmatch(advice)
	if match == nil {
		r.fail("law 13: the advice names no machines: %s", advice)
		return
	}
	if err := r.typeCommand("lpmos batch cancel " + r.batch.ID); err != nil {
		return
	}
	line := fmt.Sprint("install ", match[1], " --image ", image, " --disk smallest --restart --erase-data --within 168h --at-a-time ", r.atATime)
	var b types.Batch
	if !r.lpmosConfirming(anna, append(strings.Fields(line), "--user-data", r.otherUserData()), nil).received("POST /batches", &b) {
		return
	}
	r.count(userDataCorrected)
	r.batch, r.plan = b, &types.Roll{AtATime: r.atATime}
	for _, h := range r.hosts {
		h.member.skipped = true // unless it is selected
	}
	for _, item := range b.Machines {
		m := r.hostOf[item.MachineID].member
		m.skipped, m.leftOut, m.disturbed = false, item.State == "left_out", true
		if !m.leftOut {
			m.approved = r.digest
		}
	}
}

// repair reinstalls a member with other user data, and tries to resume without waiting for the result.
func (r *rollout) repair(h *host) {
	out := r.lpmosConfirming(anna, []string{"reinstall", h.name, "--restart", "--erase-data", "--user-data", r.otherUserData()}, nil)
	var b types.Batch
	if !out.received("POST /batches", &b) {
		return
	}
	r.count(memberRepaired)
	r.others = append(r.others, b.ID)
	h.member.approved, h.member.inSecond, h.member.disturbed = r.digest, true, true
	r.wait(r.pauseInRollout())
	r.steer("resume")
}

// restoreRollout restores a backup that is a moment old. An older one would not know which members are down.
func (r *rollout) restoreRollout() {
	r.backUp()
	r.restore()
	r.count(rolloutRestored)
	for _, h := range r.hosts {
		h.member.approved, h.member.disturbed = "", true
	}
}

// repeatRollout is a colleague, or a CI job, that runs the same command again, or for a part of the machines.
func (r *rollout) repeatRollout() {
	r.refresh()
	if r.isDone() || r.leader().lost.Load() {
		return
	}
	machines := pick(r.world, []string{"web-1 web-2 web-3 web-4", pick(r.world, r.hosts).name})
	line := fmt.Sprint("install ", machines, " --image ", image, " --disk smallest --restart --erase-data --at-a-time ", r.atATime)
	out := r.lpmosConfirming(anna, strings.Fields(line), nil)
	var second types.Batch
	if !out.received("POST /batches", &second) {
		r.count(repeatRefused)
		return
	}
	r.count(twoRollouts)
	r.others = append(r.others, second.ID)
	for _, item := range second.Machines {
		if item.State == "left_out" {
			continue
		}
		m := r.hostOf[item.MachineID].member
		m.approved = r.digest
		m.inSecond, m.disturbed = true, true
	}
}

// approveAgain is a person who does not read the advice, and leaves out --restart.
func (r *rollout) approveAgain() {
	_ = r.typeCommand("lpmos batch approve " + r.batch.ID + " --erase-data")
}

// typeCommand runs a command as it was shown, and notes what it has approved.
func (r *rollout) typeCommand(line string) error {
	for _, h := range r.hosts {
		h.startAsked = h.startAsked || line == "lpmos machine power "+h.name+" on"
	}
	out := r.lpmosConfirming(anna, strings.Fields(line)[1:], nil)
	for _, h := range r.hosts {
		if out.err == nil && line == "lpmos machine resolve "+h.name+" user-data" {
			h.firstBoot.accepted = true
			r.count(userDataAccepted)
		}
	}
	var review types.Review
	if out.answers["POST /batches/"+r.batch.ID+"/approve"] != nil && out.received("GET /batches/"+r.batch.ID+"/review", &review) {
		for _, row := range review.Machines {
			if row.Problem != "" {
				continue
			}
			m := r.hostOf[row.MachineID].member
			m.approved = r.digest
			if m.takenDown {
				m.restartedFor = r.digest
			}
		}
	}
	return out.err
}

// followAdvice runs the commands that a stopped rollout names.
func (r *rollout) followAdvice() {
	r.wait(4 * time.Second) // for the reconciler to notice the last move
	r.refresh()
	if !r.isPaused() || r.leader().lost.Load() {
		return
	}
	stop := *r.batch.Roll
	r.say("the rollout says: %s", r.batch.Text)
	r.judgeReason(stop)
	if stop.Cause == string(fleet.StopUserDataRunning) {
		r.count(userDataTimedOut)
	}
	if stop.Cause == string(fleet.StopUserDataFailed) && !r.isEnding && r.chance(50) {
		r.repair(r.hostOf[stop.MachineID])
		return
	}
	if strings.Contains(stop.Advice, "lpmos batch cancel") && !r.isEnding && r.chance(50) {
		r.correctUserData(stop.Advice)
		return
	}
	if stop.FixCommand == "" || (stop.SkipCommand != "" && r.chance(15)) || r.isOffUnobserved(stop) {
		r.skip(stop)
		return
	}
	var err error
	for line := range strings.SplitSeq(stop.FixCommand, "; ") {
		err = errors.Join(err, r.typeCommand(line))
	}
	r.wait(4 * time.Second)
	r.refresh()
	bmcsWork := !slices.ContainsFunc(r.hosts, func(h *host) bool { return h.fault != healthy })
	if r.batch.Roll.Failure != stop.Failure {
		r.count(stopFixed)
	} else if r.isPaused() && bmcsWork {
		r.fail("law 13: %q leaves the rollout stopped at %q (error: %v)", stop.FixCommand, stop.Failure, err)
	}
}

// isOffUnobserved reports whether a member is not ready because it is off, while its BMC rejects the password. No
// advice can name that cause, and an admin would not wait again and again.
func (r *rollout) isOffUnobserved(stop types.RollState) bool {
	if stop.Cause != string(fleet.StopNotReady) {
		return false
	}
	h := r.hostOf[stop.MachineID]
	power := h.record().Power
	return h.stage == off && power.State == "unknown" && power.Kind == "password"
}

func (r *rollout) skip(stop types.RollState) {
	if err := r.typeCommand(stop.SkipCommand); err != nil {
		r.wait(4 * time.Second)
		r.refresh()
		if r.batch.Roll.Failure == stop.Failure { // otherwise it would have skipped another member
			r.fail("law 13: %q fails: %v", stop.SkipCommand, err)
		}
		return
	}
	r.count(stopSkipped)
	r.leader().View(func(s *fleet.State) {
		b := s.Batch(r.batch.ID)
		for i, item := range b.Items {
			m := r.hostOf[item.MachineID].member
			m.skipped = m.skipped || b.Roll.Turns[i].Skipped
		}
	})
	r.refresh()
	if r.batch.Roll.Failure == stop.Failure {
		r.fail("law 13: %q succeeds, and the rollout is still stopped at %q", stop.SkipCommand, stop.Failure)
	}
}

// judgeReason compares the cause of a stop with what has really happened to its machine.
func (r *rollout) judgeReason(stop types.RollState) {
	for _, h := range r.hosts {
		if !strings.HasPrefix(stop.Failure, h.name+":") {
			continue
		}
		isTrue, isJudged := map[string]bool{
			"protected":      h.record().Protected,
			"out_of_service": h.record().OutOfService != "",
			"image_replaced": h.member.approved != r.digest,
			"off":            h.stage != inSystem || h.member.switchedOff || !h.brokeAt.IsZero(),

			"user_data_failed":  h.firstBoot.reported == fleet.UserDataFailed,
			"other_task":        h.member.inSecond,
			"user_data_running": h.firstBoot.reported == fleet.UserDataRunning,
		}[stop.Cause]
		if isJudged && !isTrue {
			r.fail("law 13: the rollout gives a false reason: %s", stop.Failure)
		}
	}
}

func TestAReviewRefusesARolloutWhoseLimitALeftOutMachineUsesUp(t *testing.T) {
	w := newSite(t).play(t, 1, func(w *world) {
		r := &rollout{roll: w.newRoll(3), atATime: 2, digest: firstDigest, plan: &types.Roll{}}
		for _, h := range w.hosts {
			h.member = &member{rollout: r, approved: r.digest}
		}
		w.must(anna, "POST /machines/web-3/power", types.PowerRequest{Action: "off", Hard: true, Shutdowns: shutdownsOf(true)})
		w.wait(time.Minute)
		w.must(anna, "POST /machines/web-3/protect", nil)
		reinstall := func(flags string) *run {
			return w.lpmosConfirming(olga, strings.Fields("reinstall --restart --erase-data "+flags), nil)
		}
		if out := reinstall("--select * --at-a-time 1 --dry-run"); out.err == nil || !strings.Contains(out.err.Error(), "-name=web-3") {
			w.fail("got %v, want a refusal that says how to exclude web-3", out.err)
		}
		out := reinstall("--select=-name=web-3 --at-a-time 1 --dry-run")
		if out.err != nil || !strings.Contains(out.stdout.String(), "after a boot: web-1, web-2.") {
			w.fail("got %v, and a review that should name the machines that nobody probes:\n%s", out.err, out.stdout.String())
		}
		if !reinstall("--select * --at-a-time 2").received("POST /batches", &r.batch) {
			w.fail("a rollout with room for one machine was refused")
			return
		}
		r.await("the end", r.isDone)
		r.expect("NN-", 2)
	})
	if w.failure != "" {
		t.Fatalf("%s\n%s", w.failure, strings.Join(w.story[max(0, len(w.story)-30):], "\n"))
	}
}
