package regions

import (
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/appliance/cluster"
)

// playFaults plays every kind of fault once, in a random order. Most outlast their turn, so they add up.
func (w *world) playFaults() {
	for _, fault := range shuffled(w, w.cutSite, w.cutSite, w.throttle, w.crashNode, w.restartNode, w.skewClock, w.skewLeader,
		w.replaceNode, w.removeRunningNode, w.addSecondNode, w.restartDisconnected, w.passADay) {
		fault()
		w.act(2)
		if w.chance(60) {
			pick(w, []func(){w.healWAN, w.healWAN, w.startNodes, w.correctClocks})()
		}
	}
}

func (w *world) disconnect(s *site) {
	w.say("the WAN link of site %s is cut", s.name)
	s.cut.Store(true)
	w.rewire()
	w.count(siteCut)
}

// cutSite often catches an install under way.
func (w *world) cutSite() {
	s := pick(w, w.sites)
	if w.chance(50) {
		w.reinstall(s)
		w.wait(w.between(0, 15*time.Second))
	}
	w.disconnect(s)
	w.wait(w.between(0, 10*time.Second))
	w.switchPower(s)
	w.switchPower(pick(w, w.sites))
}

func (w *world) throttle() {
	s := pick(w, w.sites)
	rate := pick(w, []int64{32e3, 64e3, 125e3})
	w.say("the WAN link of site %s is throttled to %d kB/s", s.name, rate/1000)
	s.rate.Store(rate)
	w.rewire()
	w.count(throttled)
}

func (w *world) healWAN() {
	w.say("all WAN links are up")
	for _, s := range w.sites {
		s.cut.Store(false)
	}
	for _, n := range w.nodes {
		n.isolated.Store(false)
	}
	w.rewire()
}

// someRunningMember starts the nodes if all are down.
func (w *world) someRunningMember() *node {
	if len(w.nodesWhere(isRunningMember)) == 0 {
		w.startNodes()
	}
	return pick(w, w.nodesWhere(isRunningMember))
}

func (w *world) crashNode() {
	n := w.someRunningMember()
	w.say("%s crashes", n)
	n.crash()
	w.count(crashed)
}

func (w *world) restartNode() { w.restart(w.someRunningMember()) }

func (w *world) restart(n *node) {
	if w.chance(50) {
		w.say("%s is restarted", n)
		n.shutDown()
	} else {
		w.say("%s crashes and starts again", n)
		n.crash()
	}
	n.start(cluster.Invitation{})
	w.count(restarted)
}

// restartDisconnected is a power cut after which the WAN link returns last.
func (w *world) restartDisconnected() {
	n := w.someRunningMember()
	w.disconnect(n.site)
	w.restart(n)
	w.count(restartedDisconnected)
	w.plugInDevice(n.site)
	w.skip(3 * jump)
	w.switchPower(n.site)
}

func (w *world) startNodes() {
	for _, n := range w.nodesWhere(func(n *node) bool { return isMember(n) && n.process == nil }) {
		w.say("%s starts", n)
		n.start(cluster.Invitation{})
	}
}

func (w *world) skewClock() { w.setClock(w.someRunningMember(), pick(w, wrongClocks)) }

var wrongClocks = []time.Duration{5 * time.Minute, 3 * time.Hour, 9 * 24 * time.Hour, 400 * 24 * time.Hour, -3 * time.Hour, -3 * 365 * 24 * time.Hour}

// skewLeader tempts the leader to end an allocation early.
func (w *world) skewLeader() {
	w.correctClocks()
	w.clearFaults()
	s := pick(w, w.sites)
	w.giveBack(s.pooled, w.someRunningMember())
	w.await(s.pooled.name+" to be allocated", 3*time.Minute, func() error {
		w.allocate(s, 5*24*time.Hour)
		if s.pooled.heldUntil.IsZero() {
			w.wait(5 * time.Second)
			return errNotYet
		}
		return nil
	})
	view, err := w.someRunningMember().api.Cluster(w.ctx)
	w.must("ask for the leader", err)
	for _, n := range w.nodesWhere(func(n *node) bool { return n.id == view.Leader }) {
		w.setClock(n, 9*24*time.Hour)
		w.wait(3 * time.Second)
		w.setClock(n, 400*24*time.Hour) // an allocation that is found expired gets a last notice first
		w.count(leaderSkewed)
	}
	w.wait(5 * time.Second)
	w.checkAllocations()
}

// setClock leaves only one clock wrong at a time, since the cluster's time is that of the majority.
func (w *world) setClock(n *node, skew time.Duration) {
	if n.skew.Load() == 0 {
		w.correctClocks()
	}
	w.say("the clock of %s is off by %s", n, skew)
	n.skew.Store(int64(skew))
	w.disturbedAt = time.Now()
	w.count(skewed)
	if w.chance(30) {
		w.restart(n)
	}
}

func (w *world) correctClocks() {
	for _, n := range w.nodesWhere(func(n *node) bool { return n.skew.Load() != 0 }) {
		w.say("the clock of %s is corrected", n)
		n.skew.Store(0)
		w.clearFaults() // a node that has missed this would count two wrong clocks with the next one
	}
}

// passADay outlasts the time for which a disconnected node is sure of its share, and a removed node's share is kept.
func (w *world) passADay() { w.skip(41 * jump) }

// clearFaults ends the faults that could cost the quorum.
func (w *world) clearFaults() {
	w.healWAN()
	w.startNodes()
	w.converge()
}

// askMember makes a change at any member that takes it, as an operator would.
func (w *world) askMember(what string, except *node, ask func(*node) error) {
	w.await(what, 2*time.Minute, func() (err error) {
		for _, n := range shuffled(w, w.nodesWhere(func(n *node) bool { return isRunningMember(n) && n != except && !n.isolated.Load() })...) {
			err = ask(n)
			if err == nil {
				return nil
			}
		}
		return err
	})
}

func (w *world) join(s *site, name string) *node {
	var invitation cluster.Invitation
	w.askMember("a join token", nil, func(n *node) error {
		token, err := n.api.NewToken(w.ctx)
		invitation = cluster.Invitation{Token: token.Token, Address: token.Address}
		return err
	})
	n := w.newNode(s, name)
	w.say("%s joins", n)
	n.start(invitation)
	return n
}

func (w *world) remove(gone *node) {
	w.say("%s is removed from the cluster", gone)
	if gone.site != w.sites[2] {
		w.twinRemoved.Store(true)
	}
	w.askMember("the removal of "+gone.name, gone, func(n *node) error {
		if n.site.cut.Load() {
			return fmt.Errorf("%s is disconnected", n)
		}
		view, err := n.api.Cluster(w.ctx)
		if err != nil || !slices.Contains(memberIDs(view), gone.id) { // an earlier try has worked after all
			return err
		}
		return n.api.RemoveNode(w.ctx, gone.id)
	})
	gone.changeSite(func() { gone.removed = true })
}

// replaceNode loses a node's disk. Its site is without a node for a while, and then gets a new one at the same addresses.
func (w *world) replaceNode() {
	w.clearFaults()
	old := w.someRunningMember()
	w.say("%s dies for good", old)
	old.crash()
	w.remove(old)
	old.discard()
	w.switchPower(old.site)
	w.act(1)
	w.join(old.site, old.successorsName())
	w.count(replaced)
	w.switchPower(old.site)
	for range 3 { // before the old clients renew, only a probe tells the new node of their addresses
		w.plugInDevice(old.site)
	}
	w.skip(3 * jump)
}

// removeRunningNode removes a node while it is disconnected. It goes on serving its LAN, beside its successor.
func (w *world) removeRunningNode() {
	w.clearFaults()
	old := w.someRunningMember()
	w.say("%s loses its WAN port", old)
	old.isolated.Store(true)
	w.rewire()
	w.remove(old)
	w.plugInDevice(old.site)
	w.join(old.site, old.successorsName())
	w.count(removedRunning)
	w.crowd(old.site)
	pick(w, []func(){w.passADay, w.healWAN, func() { w.restart(old) }})()
	w.crowd(old.site)
	w.say("%s is switched off for good", old)
	old.crash()
	old.discard()
	w.wait(lanSettles)
}

// addSecondNode lets a node join a LAN whose first node is disconnected, and so does not learn of it from the log.
func (w *world) addSecondNode() {
	w.clearFaults()
	first := w.someRunningMember()
	w.say("%s loses its WAN port", first)
	first.isolated.Store(true)
	w.rewire()
	w.plugInDevice(first.site)
	second := w.join(first.site, first.site.newName())
	w.count(secondNodeJoined)
	w.crowd(first.site)
	pick(w, []func(){w.healWAN, func() { w.restart(first) }, func() { w.restart(second) }})()
	w.crowd(first.site)

	w.clearFaults()
	w.awaitCalm()
	leaves := pick(w, []*node{first, second})
	w.remove(leaves)
	w.say("%s is switched off for good", leaves)
	leaves.crash()
	leaves.discard()
	w.converge()
}

// crowd has several new clients ask at once, and the old ones renew.
func (w *world) crowd(s *site) {
	for range 3 {
		w.addDevice(s)
	}
	w.wait(6 * time.Second)
	w.act(1)
	w.skip(2 * jump)
}
