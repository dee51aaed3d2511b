package operators

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// playOutage tells one story about a running server, under the invariants of the random faults.
func playOutage(t *testing.T, story func(*monitoring, *host)) {
	w := newSite(t).play(t, 1, func(w *world) {
		w.newRoll(1)
		m := w.startMonitoring()
		m.inRoutine = false
		w.wait(2 * time.Minute)
		story(m, w.hosts[0])
	})
	if w.failure != "" {
		t.Fatal(strings.Join(w.story, "\n"))
	}
}

// expect waits, and compares the kinds that are listed for the only server, and whether it needs attention.
func (m *monitoring) expect(wait time.Duration, needsAttention bool, want ...types.ProblemKind) {
	m.wait(wait)
	var got []types.ProblemKind
	for s := range m.listed {
		got = append(got, s.kind)
	}
	slices.Sort(got)
	if needs := m.needingAPerson()[m.hosts[0]]; !slices.Equal(got, want) || needs != needsAttention {
		m.fail("got the problems %v and needs:attention=%t, want %v and %t", got, needs, want, needsAttention)
	}
}

func TestPowerCutLastsUntilAPersonPowersTheServerOff(t *testing.T) {
	playOutage(t, func(m *monitoring, h *host) {
		h.stop()
		h.fault = silent
		m.expect(3*time.Minute, true, types.ProblemBMC, types.ProblemUnreachable)
		h.fault = healthy
		m.expect(20*time.Minute, true, types.ProblemUnreachable)
		if !slices.Contains(h.record().Actions, "power_off") {
			m.fail("got the actions %v, want power_off among them", h.record().Actions)
		}
		m.askPower(h, "off")
		m.expect(time.Minute, false)
	})
}

func TestShutdownFromTheOSIsOnlyANotice(t *testing.T) {
	playOutage(t, func(m *monitoring, h *host) {
		m.inRoutine = true
		h.stop()
		m.expect(3*time.Minute, false, types.ProblemPoweredOff)
		h.truth.post = 7 * time.Minute
		h.start()
		m.expect(3*time.Minute, false)
		m.expect(15*time.Minute, false)
	})
}

func TestResolveSilenceAcceptsABridge(t *testing.T) {
	playOutage(t, func(m *monitoring, h *host) {
		m.reuseAddress(h) // to LPMOS, a bridge with its own MAC looks the same
		m.expect(3*time.Minute, true, types.ProblemUnreachable)
		h.truth.dealtWith()
		h.truth.parked = true
		m.mustRun("machine resolve web-1 silence")
		m.expect(20*time.Minute, false)
		h.truth.addressReused = false
		m.expect(3*time.Minute, true, types.ProblemUnreachable)
		if m.run("machine resolve web-1 silence").err == nil {
			m.fail("the silence of a dead server was accepted")
		}
	})
}

func TestResolveSilenceAcceptsEndlessUserData(t *testing.T) {
	playOutage(t, func(m *monitoring, h *host) {
		m.userDataOf = func(*host) userData { return userData{result: fleet.UserDataRunning} }
		m.reinstallAndWait(h)
		m.awaitStage(h, inSystem)
		m.expect(14*time.Minute, false)
		m.expect(2*time.Minute, true, types.ProblemStalled)
		if m.told[subject{types.ProblemStalled, h}].IsZero() {
			m.fail("the webhook was not told")
		}
		h.firstBoot.reported = ""
		m.mustRun("machine resolve web-1 silence")
		m.expect(time.Minute, false)
	})
}

func TestAServerThatKeepsLosingPowerIsAnOutage(t *testing.T) {
	playOutage(t, func(m *monitoring, h *host) {
		h.truth.post = 5 * time.Minute
		for range 4 {
			h.stop()
			m.wait(130 * time.Second)
			h.start()
			m.wait(130 * time.Second)
		}
		m.expect(0, true, types.ProblemUnreachable)
		m.expect(8*time.Minute, false)
	})
}

func TestARestartOfTheNodeHardlyDelaysAnOutage(t *testing.T) {
	playOutage(t, func(m *monitoring, h *host) {
		m.hang(h)
		for !h.isUnseen() {
			m.wait(time.Second / 10)
		}
		m.restartDetectors(h)
		m.expect(20*time.Second, true, types.ProblemUnreachable)
	})
}

func (h *host) isUnseen() (unseen bool) {
	h.leader().View(func(s *fleet.State) { unseen = !s.MachineByMAC(h.mac).UnseenSince().IsZero() })
	return unseen
}
