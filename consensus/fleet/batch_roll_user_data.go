package fleet

import "github.com/lpmos/lpmos/consensus/fleet/audit"

// Repairing or skipping a machine does not correct the user data that the other members are waiting to get. So the
// failure outlasts the machine's turn, until a user overrides it.

// StopUserDataUnaccepted is the cause of Roll.Unaccepted.
const StopUserDataUnaccepted StopCause = "user_data_unaccepted"

// keepUserDataFailure stops the rollout if its user data has failed on a member whose turn ends without an acceptance.
func (s *State) keepUserDataFailure(b *Batch, place int) {
	r := b.Roll
	if s.level < LevelDefaults || BatchResult(b, place) != UserDataFailed || r.IgnoreUserDataErrors {
		return
	}
	r.Paused = true
	if r.Unaccepted == nil {
		r.Unaccepted = &RollStop{Place: place, Cause: StopUserDataUnaccepted, Machine: b.Items[place].Name}
	}
}

// overrideUserDataFailure is a resume of a rollout with Roll.Unaccepted. It skips no machine, because the user was
// shown only that failure, and it leaves the rollout paused if anything else blocks it.
func (s *State) overrideUserDataFailure(b *Batch, overrides bool, c Command) (*Batch, error) {
	stop := b.Roll.Unaccepted
	if !overrides {
		return nil, refuse(Conflict, "the rollout is stopped at %s: %s; %s", stop.Machine, stop.Reason(), s.RollAdvice(b, stop))
	}
	b.Roll.Unaccepted = nil
	s.recordTurn(b, stop.Place, c, audit.Fact{Kind: "batch.user_data_overridden"})
	if len(s.blockers(b, c.At)) == 0 {
		return s.resumeRoll(b, false, c)
	}
	s.putBatch(b, c)
	return b, nil
}
