package consensus

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"
)

// This file works out the cluster's time from the clocks of its nodes. clock_check.go keeps wrong times out of the log.

const (
	// clockLimit is how far two clocks may differ and still agree.
	clockLimit = time.Minute
	// surveyTimeout is how long a peer may take to tell its time.
	surveyTimeout = 3 * time.Second
)

// clockSample is what another clock showed at one moment.
type clockSample struct {
	shown time.Time // without a monotonic reading
	at    time.Time // by Config.Monotonic
}

// advancedTo returns what that clock shows later, unless it has been set since.
func (s clockSample) advancedTo(at time.Time) time.Time { return s.shown.Add(at.Sub(s.at)) }

// clocks holds the latest sample of each member's clock. Samples advance by the monotonic clock and never expire, so a
// jump of this node's clock shows at once, even after a week without contact.
type clocks struct {
	monotonic func() time.Time
	surveying chan struct{} // full during a survey
	wasWrong  bool          // belongs to watchClock

	mu         sync.Mutex
	peers      map[string]clockSample
	log        clockSample // the newest command; the true time is never earlier
	newest     time.Time   // the latest time of any command, which is not log's after a clock went back
	surveyedAt time.Time   // start of the last survey
	informed   bool        // a survey has reached enough nodes
}

func newClocks(monotonic func() time.Time) *clocks {
	return &clocks{monotonic: monotonic, surveying: make(chan struct{}, 1), peers: map[string]clockSample{}}
}

// note records the time in a peer's response to a request that was sent at asked.
func (c *clocks) note(id string, shown, asked time.Time) {
	trip := c.monotonic().Sub(asked)
	if shown.IsZero() || trip > clockLimit/2 {
		return // too vague
	}
	sample := clockSample{shown: shown.Round(0), at: asked.Add(trip / 2)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !sample.at.Before(c.peers[id].at) { // responses may overtake each other
		c.peers[id] = sample
	}
}

// noteLog records the time of the newest command.
func (c *clocks) noteLog(at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.log = clockSample{shown: at.Round(0), at: c.monotonic()}
	if at.After(c.newest) {
		c.newest = at.Round(0)
	}
}

// ClockWentBack reports whether the log has a time that the cluster has yet to reach, and returns the latest.
func (n *Node) ClockWentBack() (newest time.Time, wentBack bool) {
	now := n.Now()
	n.clocks.mu.Lock()
	defer n.clocks.mu.Unlock()
	return n.clocks.newest, n.clocks.newest.Sub(now) > entrySkew
}

func (c *clocks) sampleOf(id string) (clockSample, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sample, known := c.peers[id]
	return sample, known
}

// read returns what the peers' clocks show now, and the earliest time that the log allows.
func (c *clocks) read() (peers []time.Time, earliest time.Time) {
	at := c.monotonic()
	c.mu.Lock()
	defer c.mu.Unlock()
	peers = make([]time.Time, 0, len(c.peers)+1) // with room for this node's clock, which is checked for every command
	for _, sample := range c.peers {
		peers = append(peers, sample.advancedTo(at))
	}
	if !c.log.shown.IsZero() {
		earliest = c.log.advancedTo(at)
	}
	return peers, earliest
}

func agree(a, b time.Time) bool { return a.Sub(b).Abs() <= clockLimit }

func countAgreeing(clocks []time.Time, with time.Time) (n int) {
	for _, t := range clocks {
		if agree(t, with) {
			n++
		}
	}
	return n
}

// agreedTime returns the time that most clocks agree with. In a tie, as between two nodes, the log decides: the
// earliest clock that is not behind it wins. That clock can expire nothing early.
func agreedTime(clocks []time.Time, earliest time.Time) time.Time {
	var best time.Time
	most := 0
	for _, t := range slices.SortedFunc(slices.Values(clocks), time.Time.Compare) {
		count := countAgreeing(clocks, t)
		bestIsBehindLog := best.Before(earliest.Add(-clockLimit))
		if count > most || (count == most && bestIsBehindLog) {
			best = t
			most = count
		}
	}
	return best
}

// clockVerdict compares a reading of this node's clock with the cluster's time.
type clockVerdict struct {
	now      time.Time     // the cluster's time; the reading itself if that is right
	off      time.Duration // the reading minus the cluster's time; 0 if it is right
	agreeing int           // members whose clocks agree with the reading, this node included
}

func (v clockVerdict) wrong() bool { return v.off != 0 }

// judgeClock must not take n.mu, because Now is called inside View.
func (n *Node) judgeClock(own time.Time) clockVerdict {
	peers, earliest := n.clocks.read()
	wall := own.Round(0) // the monotonic reading would hide a jump
	all := append(peers, wall)
	v := clockVerdict{now: own, agreeing: countAgreeing(all, wall)}
	agreed := wall
	switch {
	case len(peers) == 0 && wall.Before(earliest) && n.isDisconnected():
		agreed = earliest // a power cut has reset its clock, and there is nobody to ask
	case v.agreeing <= len(all)/2:
		agreed = agreedTime(all, earliest)
	}
	if !agree(wall, agreed) {
		v.now = agreed.In(own.Location())
		v.off = wall.Sub(agreed)
	}
	return v
}

func (n *Node) isDisconnected() bool { return !n.leader.lost().IsZero() && len(n.servers()) > 1 }

// Now returns the cluster's time. That is this node's clock, unless it is more than a minute away from the other nodes'.
// Use it for every time that goes into a command or is compared with the state. It may be called inside View.
func (n *Node) Now() time.Time { return n.judgeClock(n.cfg.Now()).now }

// surveyClocks asks all members for their time. Callers that wait together share a survey.
func (n *Node) surveyClocks(ctx context.Context) {
	c, wanted := n.clocks, time.Now()
	select {
	case c.surveying <- struct{}{}:
		defer func() { <-c.surveying }()
	case <-ctx.Done():
		return
	}
	c.mu.Lock()
	done := c.surveyedAt.After(wanted)
	c.mu.Unlock()
	if done {
		return
	}
	began := time.Now()
	asking, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, s := range n.others(n.servers()) {
		all.Go(func() {
			var status peerStatus
			asked := c.monotonic()
			err := n.ask(asking, http.MethodGet, string(s.Address), "/status", nil, &status)
			if err == nil && status.ID == string(s.ID) {
				c.note(status.ID, status.Time, asked)
			}
		})
	}
	all.Wait()
	if ctx.Err() != nil {
		return
	}
	informed := n.knowsEnoughClocks()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.surveyedAt = began
	c.informed = c.informed || informed
}

// watchClock forgets the clocks of removed nodes, and logs when this node's clock goes wrong or is corrected.
func (n *Node) watchClock() {
	members := map[string]bool{}
	for _, s := range n.servers() {
		members[string(s.ID)] = true
	}
	c := n.clocks
	c.mu.Lock()
	maps.DeleteFunc(c.peers, func(id string, _ clockSample) bool { return !members[id] })
	c.mu.Unlock()

	if !c.wasWrong && n.judgeClock(n.cfg.Now()).wrong() {
		n.surveyClocks(n.ctx) // all clocks may have been set together
	}
	problem := n.clockProblem()
	switch {
	case problem != "" && !c.wasWrong:
		n.log.Error("ALARM: this node's clock is out of sync", "problem", problem)
	case problem == "" && c.wasWrong:
		n.log.Info("this node's clock is back in sync with the cluster")
	}
	c.wasWrong = problem != ""
}
