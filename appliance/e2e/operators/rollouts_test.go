package operators

import (
	"errors"
	"fmt"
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
	others    []string // the batches of repeated commands
}

func TestRandomRollouts(t *testing.T) { playRollouts(t, sequencesOf(t, usual/5)) }

func playRollouts(t *testing.T, sequences int) {
	playAll(t, sequences, usual/5, (*world).rollOut, map[milestone]int{
		replacedWhileWaiting: 15, replacedWhileDown: 10, waitingProtected: 10, waitingSwitchedOff: 10, finishedSwitchedOff: 5,
		memberDied: 2, stopFixed: 30, stopSkipped: 5, rolloutRestored: 3, rolloutComplete: 30, userDataAccepted: 3, userDataTimedOut: 3,
		repeatRefused: 50, twoRollouts: 3})
}

func (w *world) rollOut() {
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
	r.approve(plan)
	w.disksFail = func(h *host) bool { return h.chance(8) }
	moves := []func(){r.followAdvice, r.followAdvice, r.approveAgain, r.mendAll}
	for _, move := range []func(){r.replaceImage, r.putAside, r.switchOff, r.switchOff, r.pauseRollout, r.restoreRollout, w.loseLeader, w.breakBMC} {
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

func (w *world) pauseInRollout() time.Duration {
	return w.between(0, pick(w, []time.Duration{5 * time.Second, time.Minute, 4 * time.Minute}))
}

// seeToTheEnd does only what the rollout asks for, which has to be enough to finish it.
func (r *rollout) seeToTheEnd() {
	r.mendAll()
	r.cutsPower = false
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
	var first *fleet.Batch
	r.leader().View(func(s *fleet.State) { first = s.Batch(r.batch.ID) })
	for _, item := range second.Machines {
		m := r.hostOf[item.MachineID].member
		m.approved = r.digest
		m.inSecond, m.disturbed = true, true
		place := slices.IndexFunc(first.Items, func(i fleet.BatchItem) bool { return i.MachineID == item.MachineID })
		m.skipped = m.skipped || first.Roll.Turns[place].Skipped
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
	if stop.FixCommand == "" || (stop.SkipCommand != "" && r.chance(15)) {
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
	r.refresh()
	if r.batch.Roll.Failure == stop.Failure {
		r.fail("law 13: %q succeeds, and the rollout is still stopped at %q", stop.SkipCommand, stop.Failure)
	}
	for _, item := range r.batch.Machines {
		h := r.hostOf[item.MachineID]
		isInstalled := item.State == "up" || item.State == "written"
		hasTimedOut := item.State == "written" && item.Reason != ""
		if item.State == "failed" || hasTimedOut || (isInstalled && h.member.switchedOff) || strings.HasPrefix(stop.Failure, h.name+":") {
			h.member.skipped = true
		}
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
