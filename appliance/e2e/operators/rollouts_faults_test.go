package operators

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/presence"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	failedInNodeStop milestone = "a member hung while the node was stopped"
	selfRebooted     milestone = "a member rebooted by itself"
	clockWentBack    milestone = "the clock went back"
	clockWentForward milestone = "the clock went forward"
	heldByProbe      milestone = "a member did not answer before a round"
)

// probeToShutdown is the longest time from the probes before a round to its shutdowns.
const probeToShutdown = 15 * time.Second

func TestRandomRolloutsUnderFaults(t *testing.T) { playRolloutsUnderFaults(t, sequencesOf(t, usual/5)) }

func playRolloutsUnderFaults(t *testing.T, sequences int) {
	playAll(t, sequences, usual/5, (*world).rollOutUnderFaults, map[milestone]int{
		failedInNodeStop: 30, selfRebooted: 30, clockWentBack: 20, clockWentForward: 20, heldByProbe: 10, rolloutComplete: 20})
}

// rollOutUnderFaults has faults that nobody tells LPMOS of. Every member returns, so the rollout has to finish.
func (w *world) rollOutUnderFaults() {
	w.probeHosts()
	r := &rollout{roll: w.newRoll(4), atATime: pick(w, []int{1, 1, 2}), digest: firstDigest, hasHiddenFaults: true}
	for _, h := range w.hosts {
		h.member = &member{rollout: r, approved: r.digest}
	}
	r.plan = &types.Roll{AtATime: r.atATime, WithinSeconds: int(fleet.MaxRollLife.Seconds())}
	if w.chance(30) {
		w.mustPropose(fleet.PutWebhook{Name: "k8s", Events: []string{fleet.DrainEvent}})
		r.plan.Drain = "k8s"
	}
	if w.chance(30) {
		w.wait(time.Minute)
		r.stepClock()
	}
	r.begin()
	moves := []func(){r.followAdvice, r.followAdvice, r.stopNode, r.selfReboot, r.selfReboot, r.restart, r.stepClock}
	for step := 0; step < 16 && w.failure == "" && !r.isDone(); step++ {
		w.wait(w.between(0, time.Minute))
		pick(w, moves)()
		r.refresh()
	}
	r.seeToTheEnd()
}

// failingMember returns a member that serves and is not being shut down, or nil.
func (r *rollout) failingMember() *host {
	h := pick(r.world, r.hosts)
	if !h.serves() || h.member.takenDown || h.stopping != nil {
		return nil
	}
	h.member.failedAt, h.member.disturbed = time.Now(), true
	return h
}

func (r *rollout) selfReboot() {
	if h := r.failingMember(); h != nil {
		r.count(selfRebooted)
		h.start()
	}
}

// stopNode has a member hang meanwhile, until its watchdog resets it.
func (r *rollout) stopNode() {
	r.say("the node stops")
	r.leader().lost.Store(true)
	r.leader().stop()
	if h := r.failingMember(); h != nil {
		r.count(failedInNodeStop)
		h.boot++
		h.enter(hung)
		h.next(2*time.Minute, 6*time.Minute, h.start)
	}
	r.wait(r.between(20*time.Second, 2*time.Minute))
	if r.chance(20) {
		r.stepClock()
	}
	r.say("the node starts")
	r.electFrom(r.snapshot())
}

func (r *rollout) stepClock() {
	step := pick(r.world, []time.Duration{90 * time.Second, 10 * time.Minute, 2 * time.Hour})
	if r.chance(50) {
		step = -step
		r.count(clockWentBack)
	} else {
		r.count(clockWentForward)
	}
	r.say("the node's clock is set by %s", step)
	r.clockOff.Add(int64(step))
	for _, h := range r.hosts {
		h.member.disturbed = true // its approval may expire
	}
	r.wait(15 * time.Second) // until then, the advice may be for an approval that has expired
}

func (w *world) askedByNodeTime(mac string, since time.Time) (firmware, system bool) {
	return w.asked(mac, since.Add(-time.Duration(w.clockOff.Load())))
}

// onlyNode is a cluster in which a Witness has no peer to ask.
type onlyNode struct{ *node }

func (onlyNode) Call(string) (*http.Client, string, error) { return nil, "", errNoLeader }

func (w *world) rolloutProber(n *node) *presence.RolloutProber {
	reach := func(_ context.Context, addr netip.Addr, _ []string) (asked, answered bool) {
		w.mu.Lock()
		defer w.mu.Unlock()
		answered = slices.ContainsFunc(w.hosts, func(h *host) bool { return h.answersAt(addr) })
		if !answered {
			w.count(heldByProbe)
		}
		return true, answered
	}
	topology := func() *relay.Topology {
		return &relay.Topology{Self: n.id, Leader: n.id, Nodes: []*relay.Node{{ID: n.id, Served: []netip.Prefix{w.probed}, Reachable: true}}}
	}
	return &presence.RolloutProber{Asked: w.askedByNodeTime, Now: w.now, Started: time.Now(), Witness: &presence.Witness{Cluster: onlyNode{n},
		Topology: topology, Reach: reach, Networks: func() []presence.Network { return []presence.Network{{Prefix: w.probed}} }}}
}
