package operators

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Invariants 19 and 20.

const (
	userDataSeenRunning milestone = "a machine was shown with its host key while its user data ran"
	userDataSeenFailed  milestone = "failed user data needed attention"
	userDataAccepted    milestone = "failed user data stopped a rollout, and was accepted"
	userDataTimedOut    milestone = "unfinished user data stopped a rollout"
)

// userData is what an OS does at its first boot.
type userData struct {
	result                   fleet.FirstBootResult // UserDataRunning if it never ends
	takes                    time.Duration
	losesEarly, replacesKeys bool
}

// firstBoot is how far the OS of the latest install has come.
type firstBoot struct {
	userData
	task, token     string
	writtenAt       time.Time
	ended, accepted bool
	// What a node has recorded, and in which term. A restore may lose it.
	reported     fleet.FirstBootResult
	reportedKeys []string
	reportedAt   time.Time
	term         uint64
}

func quickUserData(*host) userData { return userData{result: fleet.UserDataOK} }

func randomUserData(h *host) userData {
	u := userData{result: fleet.UserDataOK, losesEarly: h.chance(10), replacesKeys: h.chance(20)}
	switch {
	case h.chance(15):
		u.result = fleet.UserDataFailed
	case h.chance(15):
		u.result = fleet.UserDataWarnings
	case h.chance(10):
		u.result = fleet.UserDataRunning
	case h.chance(15):
		return userData{losesEarly: true} // such as Ignition, which sends one report without a result
	}
	if h.chance(10) {
		u.takes = h.between(10*time.Minute, 25*time.Minute)
	} else if h.chance(50) {
		u.takes = h.between(time.Second, 4*time.Minute)
	}
	return u
}

// oftenFailingUserData gives the operator enough occasions to repair machines and correct the rollout.
func oftenFailingUserData(h *host) userData {
	if h.chance(60) {
		return userData{result: fleet.UserDataFailed}
	}
	return randomUserData(h)
}

func (h *host) planFirstBoot(t *fleet.Task) {
	h.firstBoot = &firstBoot{userData: h.userDataOf(h), task: t.ID, token: t.PhoneToken, writtenAt: time.Now()}
	if t.Plan.FastBoot != nil && h.firstBoot.result != "" {
		h.firstBoot.losesEarly = false // here, it may be the only sign that the kernel did not hang
	}
}

// runUserData is called at every boot until the final report is recorded.
func (h *host) runUserData(f *firstBoot) {
	keys := []string{"ssh-ed25519 " + f.token}
	if !f.losesEarly {
		h.sendReport(fleet.ReportStarted{PhoneToken: f.token, IP: h.reportedAddress(), HostKeys: keys}, fleet.UserDataRunning, keys)
	}
	if f.replacesKeys {
		keys = []string{"ssh-rsa " + f.token}
	}
	var end func()
	end = func() {
		f.ended = true
		if h.sendReport(fleet.ReportUp{PhoneToken: f.token, IP: h.reportedAddress(), HostKeys: keys, Result: f.result}, f.result, keys) {
			h.phone = ""
		} else if h.leader().lost.Load() {
			h.next(5*time.Second, 10*time.Second, end)
		}
	}
	switch {
	case f.result == fleet.UserDataRunning:
	case f.takes == 0:
		end()
	default:
		h.next(f.takes, f.takes+time.Second, end)
	}
}

func (h *host) sendReport(report fleet.Body, result fleet.FirstBootResult, keys []string) bool {
	if _, err := h.propose(report); err != nil {
		return false
	}
	h.say("%s reports its user data as %q", h.name, result)
	h.lastActivity = time.Now()
	if h.firstBoot.reported != result {
		h.firstBoot.reportedAt = time.Now()
	}
	if h.truth != nil {
		h.truth.hasReported = true
	}
	h.firstBoot.reported = result
	h.firstBoot.reportedKeys = keys
	h.firstBoot.term = h.term
	return true
}

// judgeFirstBoots checks invariant 19.
func (w *world) judgeFirstBoots() {
	for _, h := range w.hosts {
		f := h.firstBoot
		var m types.Machine
		if f == nil || h.stage != inSystem || !w.read(anna, "GET /machines/"+h.mac, nil, &m) {
			continue
		}
		if m.Installed == nil || m.Installed.TaskID != f.task || f.term != w.term {
			continue
		}
		result := fleet.UserDataResult(m.Installed)
		isFailure := func(p types.MachineProblem) bool { return p.Kind == types.ProblemUserData }
		needsAttention := slices.ContainsFunc(m.Problems, isFailure)
		hasFailed := f.reported == fleet.UserDataFailed && !f.accepted
		isInUse := m.OutOfService == "" && m.Login != nil
		switch {
		case !f.ended && !m.Installed.CameUp.IsZero():
			w.fail("law 19: %s has come up while its user data is running", h.name)
		case result != f.reported || !slices.Equal(m.Installed.HostKeys, f.reportedKeys):
			w.fail("law 19: %s shows %q and %v, want %q and %v", h.name, result, m.Installed.HostKeys, f.reported, f.reportedKeys)
		case needsAttention != (hasFailed && isInUse):
			w.fail("law 19: the user data of %s is %q, and its problems are %v", h.name, result, m.Problems)
		case needsAttention:
			w.count(userDataSeenFailed)
		case result == fleet.UserDataRunning:
			w.count(userDataSeenRunning)
		}
	}
}

// lacksItsService reports whether a member counts as down for invariant 20.
func (h *host) lacksItsService() bool {
	f := h.firstBoot
	plan := &types.Roll{}
	if h.member != nil {
		plan = h.member.rollout.plan
	}
	switch {
	case f == nil || f.accepted:
		return false
	case plan.Ready != "" || plan.IgnoreUserDataErrors:
		timeout := max(15*time.Minute, time.Duration(plan.UserDataTimeoutSeconds)*time.Second)
		return !f.ended && time.Since(f.writtenAt) < timeout
	}
	return !f.ended || f.result == fleet.UserDataFailed
}

func TestUserDataAndTheExitCodeOfAWait(t *testing.T) {
	const failed, running = "web-1: user data failed; see /var/log/cloud-init-output.log", "web-1: user data is still running"
	s := newSite(t)
	for _, c := range []struct {
		result      fleet.FirstBootResult
		flags, says string
		succeeds    bool
		picture     string
	}{
		{fleet.UserDataWarnings, "--strict-user-data --at-a-time 1", "2 machines in", true, "NN"},
		{fleet.UserDataFailed, "", failed, false, "NN"},
		{fleet.UserDataRunning, "", running, false, "NN"},
		{fleet.UserDataFailed, "--ignore-user-data-errors", failed, true, "NN"},
		{fleet.UserDataRunning, "--ignore-user-data-errors", running, true, "NN"},
		{fleet.UserDataOK, "--user-data-timeout 1m", running, false, "NN"},
		{fleet.UserDataFailed, "--at-a-time 1 --ignore-user-data-errors --strict-user-data", failed, true, "NN"},
		{fleet.UserDataFailed, "--strict-user-data", failed, false, "NN"},
		{fleet.UserDataRunning, "--strict-user-data", running, false, "NN"},
		{"", "--strict-user-data", "was not checked", true, "NN"},
		{fleet.UserDataFailed, "--at-a-time 1", "stopped at web-1: its user data failed", false, "No"},
		{fleet.UserDataFailed, "--at-a-time 2", "2 with failed user data", false, "NN"},
		{fleet.UserDataFailed, "--at-a-time 1 --ready 443", failed, false, "NN"},
		{fleet.UserDataOK, "--at-a-time 1 --ready 443", "2 machines in", true, "NN"},
		{fleet.UserDataOK, "--at-a-time 1 --user-data-timeout 1m", "its user data is still running", false, "No"},
		{fleet.UserDataRunning, "--at-a-time 1 --ignore-user-data-errors", running, true, "NN"},
	} {
		w := s.play(t, 1, func(w *world) {
			r := &rollout{roll: w.newRoll(2), atATime: 2, digest: firstDigest, plan: &types.Roll{}}
			for _, h := range w.hosts {
				h.member = &member{rollout: r, approved: r.digest}
			}
			w.userDataOf = func(*host) userData { return userData{result: c.result, takes: 3 * time.Minute} }
			out := w.lpmosConfirming(olga, strings.Fields("reinstall web-1 web-2 --restart --erase-data --wait "+c.flags), nil)
			text := out.stdout.String() + out.stderr.String()
			if c.succeeds && c.result != fleet.UserDataRunning && !w.hosts[1].firstBoot.ended {
				w.fail("the wait ended before the user data")
			}
			w.wait(10 * time.Minute)
			if (out.err == nil) != c.succeeds || !strings.Contains(text, c.says) || r.picture() != c.picture {
				w.fail("got error %v, machines %s and this output:\n%s", out.err, r.picture(), text)
			}
		})
		if w.failure != "" {
			t.Errorf("%+v: %s", c, w.failure)
		}
	}
}

func TestAWaitOutlastsItsBatchWithALongerTimeout(t *testing.T) {
	s := newSite(t)
	for _, c := range []struct {
		result   fleet.FirstBootResult
		flags    string
		succeeds bool
	}{
		{fleet.UserDataOK, "", false},
		{fleet.UserDataOK, "--user-data-timeout 30m", false},
		{fleet.UserDataOK, "--user-data-timeout 1h", true},
		{fleet.UserDataFailed, "--user-data-timeout 1h", false},
	} {
		w := s.play(t, 1, func(w *world) {
			r := &rollout{roll: w.newRoll(2), atATime: 2, digest: firstDigest, plan: &types.Roll{}}
			for _, h := range w.hosts {
				h.member = &member{rollout: r, approved: r.digest}
			}
			w.userDataOf = func(*host) userData { return userData{result: c.result, takes: 40 * time.Minute} }
			out := w.lpmosConfirming(olga, strings.Fields("reinstall web-1 web-2 --restart --erase-data --wait "+c.flags), nil)
			hasEnded, outlasts := w.hosts[0].firstBoot.ended && w.hosts[1].firstBoot.ended, strings.HasSuffix(c.flags, "1h")
			if (out.err == nil) != c.succeeds || hasEnded != outlasts {
				w.fail("got error %v, user data ended: %t, and this output:\n%s", out.err, hasEnded, out.stderr.String())
			}
		})
		if w.failure != "" {
			t.Errorf("%+v: %s", c, w.failure)
		}
	}
}
