package trust

import (
	"fmt"
	"time"
)

// Earliest is a date before every release. A clock that shows an earlier time is certainly wrong.
var Earliest = time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC)

// lastingValidity is the validity of a certificate that is never renewed. It includes both now and the true time, even
// if the clock is in 1970 or years ahead.
func lastingValidity(now time.Time) (notBefore, notAfter time.Time) {
	if now.Before(Earliest) {
		return now.Add(-backdated), Earliest.Add(caLife)
	}
	return Earliest.Add(-backdated), now.Add(caLife)
}

// CAProblem says why the CA is not valid now, or is empty. It tells a wrong clock from a CA that an earlier release
// created with one. The node's own certificate is renewed whenever the CA is valid.
func (id *Identity) CAProblem(dataDir string, now time.Time) (problem, fix string) {
	if id.CheckClock(now) == nil {
		return "", ""
	}
	day := func(t time.Time) string { return t.UTC().Format(time.DateOnly) }
	// The CA is in the log and cannot be replaced. A restore without the cluster's keys creates a new one.
	replace := fmt.Sprintf("create a new CA: as root, run lpmos backup lpmos.age, stop all nodes, move %[1]s/raft and "+
		"%[1]s/trust out of %[1]s, run lpmos restore lpmos.age --new-secret --data-dir %[1]s, and start this node. Then set BMC "+
		"passwords, webhooks and API tokens again, and join any other nodes again", dataDir)
	const setClock = "sudo timedatectl set-ntp true"
	unlessClockIsWrong := "if the system time is wrong, run " + setClock + "; otherwise, " + replace

	switch created := id.CA.NotBefore.Add(backdated); {
	case now.Before(Earliest):
		problem = fmt.Sprintf("the system time (%s) is wrong, so the cluster CA is not valid", day(now))
		fix = setClock
	case id.CA.NotAfter.Before(Earliest.Add(caLife)):
		problem = fmt.Sprintf("the cluster CA was created while the clock was wrong (%s), and expired on %s",
			day(created), day(id.CA.NotAfter))
		fix = replace
	case now.Before(id.CA.NotBefore):
		problem = fmt.Sprintf("the cluster CA was created while the clock was ahead (%s), and is not valid yet "+
			"at the system time (%s)", day(created), day(now))
		fix = unlessClockIsWrong
	default:
		problem = fmt.Sprintf("the cluster CA expired on %s", day(id.CA.NotAfter))
		fix = unlessClockIsWrong
	}
	return problem + "; machines and browsers do not trust this node", fix
}
