package view

import (
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// PendingErase describes an erase that is only held back because the machine is protected, is out of service or
// lacks its pool's approval. Whatever lifts one of these has to show it. It is empty if there is no such erase.
func PendingErase(m *fleet.Machine, now time.Time) string {
	if m.PoolState() == fleet.PoolReturning && m.IsPutAside() {
		return fmt.Sprintf("%s is being returned to pool %s, and will be shut down and ERASED as soon as it is in service and "+
			"unprotected; to keep its data, an admin must reassign it first", m.Name, m.Membership.Pool)
	}
	a := m.Allocation()
	if a == nil || a.Until.IsZero() {
		return ""
	}
	if !m.Protected && m.Membership.Approval != nil {
		return ""
	}
	if a.Until.After(now) {
		return fmt.Sprintf("%s will be shut down and ERASED when its allocation to %s expires at %s",
			m.Name, a.Holder, a.Until.UTC().Format("2006-01-02 15:04 MST"))
	}
	return fmt.Sprintf("the allocation to %s expired, so %s will be shut down and ERASED within %s; "+
		"to keep the machine, extend the allocation first", a.Holder, m.Name, plain.Roughly(a.Notice))
}

// HolderWarnings are what the review of a pool says about a machine that is held.
func HolderWarnings(m *fleet.Machine, now time.Time) []string {
	warnings := []string{"the current holder keeps this machine and can read all data on these disks; to erase them, return the machine first. " +
		"To change the holder without erasing, use lpmos machine reassign"}
	if !m.Allocation().SuspendedUntil.IsZero() {
		warnings = append(warnings, "allocation expiry is suspended until you set a new expiry with lpmos machine extend")
	}
	if erase := PendingErase(m, now); erase != "" {
		warnings = append(warnings, erase)
	}
	return warnings
}
