package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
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

// uncountApproval takes an approval, which may be nil, off the cap because it has ended before anything was erased.
func (s *State) uncountApproval(a *Approval) {
	if s.level < LevelHistory || a == nil || a.Pool != "" {
		return
	}
	if i := slices.IndexFunc(s.approvals, a.At.Equal); i >= 0 {
		s.approvals = slices.Concat(s.approvals[:i], s.approvals[i+1:])
	}
}

// endsUnusedApproval reports whether t is the approved task old, which may be nil, after it was cancelled or lost its
// approval. A task that has begun to write is no longer in the approved status.
func endsUnusedApproval(old, t *Task) bool {
	wasApproved := old != nil && old.Status == wire.StatusApproved
	return wasApproved && (t.Status == wire.StatusCancelled || t.Approval == nil)
}
