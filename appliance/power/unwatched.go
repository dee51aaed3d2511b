package power

import "time"

// A power cut that includes the nodes, or their switch, leaves no silent BMC on record. What remains is a gap in the
// readings.

// crashedReaders counts the running nodes that can read the BMC, and those of them that have started after a crash
// or a long stop since the last stored reading. A node that is still down cannot vouch for that time.
func (j *job) crashedReaders() (crashed, running int) {
	last := j.m.Power.CheckedAt
	isMisdated := j.since(last) < -time.Minute // the clock went back, so the reading may precede any start
	for _, n := range j.via.step.Nodes {
		if !n.Reachable {
			continue
		}
		running++
		if isMisdated || (!last.IsZero() && n.UncleanStart.After(last)) {
			crashed++
		}
	}
	return crashed, running
}

// wasUnwatched reports whether a power cut since the last reading would have gone unnoticed.
func (j *job) wasUnwatched() bool {
	crashed, running := j.crashedReaders()
	_, missed := j.missedPolls.Load(j.m.ID)
	return missed || (crashed > 0 && crashed == running)
}

// followsGap reports whether even an unchanged reading must be stored. Otherwise, the next ordinary shutdown would
// look like part of the gap.
func (j *job) followsGap() bool {
	crashed, _ := j.crashedReaders()
	return crashed > 0 || j.wasUnwatched()
}
