package power

import "time"

// A power cut that includes the nodes, or their switch, leaves no silent BMC on record. What remains is a gap in the
// readings.

// restartedReaders counts the running nodes that can read the BMC, and those of them that have started
// since the last stored reading. A node that is still down cannot vouch for that time.
func (j *job) restartedReaders() (restarted, running int) {
	last := j.m.Power.CheckedAt
	isMisdated := j.since(last) < -time.Minute // the clock went back, so the reading may precede any start
	for _, n := range j.via.step.Nodes {
		if !n.Reachable {
			continue
		}
		running++
		if isMisdated || (!last.IsZero() && n.UncleanStart.After(last)) {
			restarted++
		}
	}
	return restarted, running
}

// wasUnwatched reports whether a power cut since the last reading would have gone unnoticed.
func (j *job) wasUnwatched() bool {
	restarted, running := j.restartedReaders()
	_, missed := j.missedPolls.Load(j.m.ID)
	return missed || (restarted > 0 && restarted == running)
}

// followsGap reports whether even an unchanged reading must be stored. Otherwise, the next ordinary shutdown would
// look like part of the gap.
func (j *job) followsGap() bool {
	restarted, _ := j.restartedReaders()
	return restarted > 0 || j.wasUnwatched()
}
