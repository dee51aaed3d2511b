package checkup

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// HasUnfinishedTest reports whether the machine began a test and never delivered its result. An install or erase since
// then ends the doubt, as the next test does: it may be what cut the test short.
func HasUnfinishedTest(m *fleet.Machine, now time.Time) bool {
	asked := m.CheckAsked
	if asked == nil || asked.BootID == "" {
		return false
	}
	if m.Checking(now) && !m.IsOff() {
		return false
	}
	wasInstalled := m.Installed != nil && m.Installed.At.After(asked.At)
	wasErased := m.Erased != nil && m.Erased.At.After(asked.At)
	return !wasInstalled && !wasErased
}

// HealthAt is Health, except that earlier readings do not make a machine good that has died during a test.
func HealthAt(m *fleet.Machine, now time.Time) wire.Grade {
	grade := Health(m)
	if grade == wire.GradeGood && HasUnfinishedTest(m, now) {
		return wire.GradeUnknown
	}
	return grade
}
