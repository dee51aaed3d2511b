package operators

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// These are the installers and rollouts of the mixed sequences.

const (
	installerOrdered milestone = "an installer was ordered for a selection of machines"
	namesOrdered     milestone = "an install with a name pattern was ordered"
	rolloutBegun     milestone = "a rollout was created"
	rolloutStopped   milestone = "an admin found a rollout stopped"
	rolloutCorrected milestone = "a rollout was cancelled, and repeated with other user data"
	serverHung       milestone = "a server hung"
)

const (
	rolloutLife = 3 * time.Hour
	// failingCommand makes the user data fail on every machine.
	failingCommand = "exit 1"
)

// orderBatch sends a batch for some machines, and counts the milestone if that is created at once.
func (m *mix) orderBatch(settings fleet.Settings, ordered milestone) {
	p := m.human()
	request := types.BatchRequest{Settings: settings, Restart: m.chance(80)}
	request.Selection, _ = m.several(p)
	before := m.batchCount()
	m.sendBatch(p, request)
	if m.batchCount() > before {
		m.count(ordered)
	}
}

func (m *mix) batchCount() (n int) {
	m.leader().View(func(s *fleet.State) { n = len(s.Batches()) })
	return n
}

func (m *mix) runInstaller() {
	m.orderBatch(fleet.Settings{Profile: installer, Disk: "smallest"}, installerOrdered)
}

func (m *mix) installWithNames() {
	m.orderBatch(fleet.Settings{Image: image, Disk: "smallest", Names: "app-{01..20}"}, namesOrdered)
}

func (m *mix) retryEnded() {
	m.startTask("retry", func(v types.Machine) bool {
		return hasTask(v) && (v.Phase == types.PhaseFailed || v.Phase == types.PhaseDiscovered)
	})
}

func (m *mix) rejectBatch() {
	p := m.human()
	id, ok := m.chooseBatch(p, "reject")
	if ok {
		m.send(p, "POST /batches/"+id+"/reject", nil, nil)
	}
}

func (m *mix) userDataByText(h *host) userData {
	if m.hasFailingText[h] {
		return userData{result: fleet.UserDataFailed, takes: h.between(0, 10*time.Second)}
	}
	if h.chance(70) {
		return quickUserData(h)
	}
	return randomUserData(h)
}

// hangServer prefers a server that an unfinished rollout has already installed.
func (m *mix) hangServer() {
	m.watchRolloutUntil(func(b *fleet.Batch) bool { return b.Count(fleet.StepUp) > 0 })
	h := pick(m.world, m.hosts)
	if b, ok := m.openRollout(); ok {
		i := slices.IndexFunc(b.Machines, func(item types.BatchItem) bool { return item.State == "up" })
		if i < 0 {
			return
		}
		h = m.hostOf[b.Machines[i].MachineID]
	} else if m.chance(70) {
		return
	}
	if h.stage != inSystem {
		return
	}
	m.count(serverHung)
	m.servedAt[h] = time.Now() // it may have come up since the last sample
	h.boot++
	h.enter(hung)
	m.oftenSoonAfter(m.replaceServer)
	m.watchRolloutUntil(func(*fleet.Batch) bool { return false }) // so that the sequence does not end before the next turn
}

// watchRolloutUntil also ends when no rollout is making progress.
func (m *mix) watchRolloutUntil(happened func(*fleet.Batch) bool) {
	m.waitUntil(func(s *fleet.State) bool {
		isRunning := func(b *fleet.Batch) bool { return !b.Roll.Paused && b.Roll.Stop == nil && !happened(b) }
		return !slices.ContainsFunc(s.Rolls(), isRunning)
	})
}

// openRollout returns the newest rollout that has not finished.
func (m *mix) openRollout() (b types.Batch, ok bool) {
	var open []*fleet.Batch
	m.leader().View(func(s *fleet.State) { open = s.Rolls() })
	return b, len(open) > 0 && m.read(anna, "GET /batches/"+open[len(open)-1].ID, nil, &b)
}

// tendRollout begins a rollout, or deals with whatever holds it up.
func (m *mix) tendRollout() {
	_, isOpen := m.openRollout()
	switch {
	case !isOpen:
		m.beginRollout()
	case m.chance(30):
		m.awaitStop()
	default:
		m.unblockRollout()
	}
}

// awaitStop is an admin who watches the rollout, and so reacts to a stop at once.
func (m *mix) awaitStop() {
	m.watchRolloutUntil(func(*fleet.Batch) bool { return false })
	m.unblockRollout()
}

func (m *mix) unblockRollout() {
	b, isOpen := m.openRollout()
	if !isOpen {
		return
	}
	m.look(anna)
	m.say("anna looks at rollout %s: %s", b.ID, b.Text)
	if b.Roll.Failure != "" {
		m.count(rolloutStopped)
	}
	switch {
	case strings.Contains(b.Roll.Advice, "--user-data FILE") && m.chance(80):
		m.correctRollout(b)
	case b.Roll.Cause == string(fleet.StopUserDataFailed):
		m.resolve(m.hostOf[b.Roll.MachineID].record(), "user-data")
	case slices.Contains(b.Actions, "approve"):
		m.putBack()
		m.approveBatchAs(m.admin(), b.ID, true)
	case b.Roll.Paused && m.send(anna, "POST /batches/"+b.ID+"/resume", nil, nil):
	case b.Roll.Paused:
		pick(m.world, []func(){m.steerRollout, m.replaceServer, m.replaceServer, m.retrySeveral, m.mendBMCs})()
	}
}

func (m *mix) steerRollout() {
	b, isOpen := m.openRollout()
	switch {
	case !isOpen:
	case slices.Contains(b.Actions, "skip"):
		m.send(anna, "POST /batches/"+b.ID+"/skip", nil, nil)
	case m.chance(30):
		m.send(anna, "POST /batches/"+b.ID+"/pause", nil, nil)
	}
}

func (m *mix) beginRollout() {
	var selection []string
	for _, v := range m.look(anna) {
		if v.Pool == nil && (v.Installed != nil || m.chance(20)) {
			selection = append(selection, v.ID)
		}
	}
	atATime := pick(m.world, []int{1, 2})
	userData := m.otherUserData()
	if m.chance(30 * atATime) {
		userData = m.userDataFile(failingCommand)
	}
	if m.typeRollout(selection, atATime, userData) != nil {
		m.oftenSoonAfter(m.stepIn, m.cancelTurn, m.cancelTurn, m.awaitStop, m.awaitStop, m.awaitStop, m.hangServer, m.hangServer)
	}
}

// cancelTurn cancels the task of a machine that is being shut down or started.
func (m *mix) cancelTurn() {
	m.cancelOne(func(v types.Machine) bool {
		h := m.hostOf[v.ID]
		return hasTask(v) && (h.inCycle() || h.stage == inFirmware)
	})
}

// typeRollout returns nil if no rollout was created.
func (m *mix) typeRollout(selection []string, atATime int, userDataFile string) *watchedRollout {
	if len(selection) == 0 {
		return nil
	}
	line := fmt.Sprint("install --image ", image, " --disk smallest --restart --erase-data --any-contents",
		" --within ", rolloutLife, " --at-a-time ", atATime)
	out := m.lpmosConfirming(anna, slices.Concat(strings.Fields(line), selection, []string{"--user-data", userDataFile}), nil)
	var review types.Review
	var b types.Batch
	if !out.received("POST /batches/plan", &review) || !out.received("POST /batches", &b) {
		return nil
	}
	m.count(rolloutBegun)
	m.look(anna)
	watched := m.watchRollout(b, atATime)
	_, rows := m.tick(anna, review, true)
	chooseAnyContents(rows, true)
	m.allowBatch(anna, b, true, rows)
	m.noteOrders(types.BatchRequest{}, b)
	if b.FirstBy != "" {
		m.approveBatchAs(bert, b.ID, true)
	}
	return watched
}

var advisedMachines = regexp.MustCompile(`command with (.+?) --user-data FILE`)

// correctRollout cancels a rollout whose user data has failed, and repeats it as the CLI or the dashboard advises.
func (m *mix) correctRollout(b types.Batch) {
	match := advisedMachines.FindStringSubmatch(b.Roll.Advice)
	if match == nil {
		m.fail("law 13: the advice names no machines: %s", b.Roll.Advice)
		return
	}
	if !m.send(anna, "POST /batches/"+b.ID+"/cancel", nil, nil) {
		return
	}
	m.wait(m.between(time.Second, 20*time.Second))
	var cancelled types.Batch
	m.read(anna, "GET /batches/"+b.ID, nil, &cancelled)
	selection := strings.Fields(match[1])
	if m.chance(65) {
		selection = m.offeredByDashboard(cancelled)
	}
	if next := m.typeRollout(selection, b.Roll.AtATime, m.otherUserData()); next != nil {
		m.count(rolloutCorrected)
		m.judgeCorrection(cancelled, next)
	}
}

// offeredByDashboard selects machines as toInstallAgain in ui/static/batch/batch.js does.
func (m *mix) offeredByDashboard(b types.Batch) (ids []string) {
	if b.State != "done" {
		return nil
	}
	for _, item := range b.Machines {
		v := m.hostOf[item.MachineID].record()
		isOpen := item.Cancelled || ((item.State == "failed" || item.State == "written") && b.FailedUserData > 0)
		if slices.Contains(v.Actions, "install") && (isOpen || fleet.HasUserDataFailure(v.Installed)) {
			ids = append(ids, v.ID)
		}
	}
	return ids
}
