package fleet

import (
	"slices"
	"time"
)

// CapEnds returns when enough approvals will have left the policy's window for one person to approve n plans.
// It is zero if one may do so now, or if waiting does not help.
func (s *State) CapEnds(n int, at time.Time) time.Time {
	p := s.Policy()
	if p.SecondApprover != SecondOverCap || n > p.ApprovalCap || s.SecondNeeded(n, at) == "" {
		return time.Time{}
	}
	approvals := slices.SortedFunc(slices.Values(s.approvals), time.Time.Compare) // nodes' clocks differ
	mayStay := p.ApprovalCap - n
	return approvals[len(approvals)-mayStay-1].Add(p.ApprovalWindow)
}

// MayLiftCap reports whether the actor of c could approve alone by lifting the cap.
func (s *State) MayLiftCap(c Command) bool { return s.checkOverCap(c) == nil }
