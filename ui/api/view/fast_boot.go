package view

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// fastBootOf returns what became of the fast boot of the system that a machine has. It is nil if that had
// none, or is being replaced.
func fastBootOf(m *fleet.Machine) *fleet.FastBoot {
	if m == nil || m.Unfinished {
		return nil
	}
	return m.FastBoot()
}

// withFastBoot replaces the phase of an installed machine that has been silent since its fast boot.
func withFastBoot(m *fleet.Machine, phase types.Phase, text string) (types.Phase, string) {
	switch f := fastBootOf(m); {
	case f == nil || phase != types.PhaseInstalled:
	case f.NeedsPerson():
		return types.PhaseWaiting, f.Sentence()
	case f.State == fleet.FastBootRestarted:
		return phase, f.Sentence()
	}
	return phase, text
}

// AddFastBoot says what became of the fast boot, while the machine has the system of this batch. m may be nil.
func AddFastBoot(v *types.BatchItem, m *fleet.Machine) {
	f := fastBootOf(m)
	if f == nil || m.Installed.TaskID != v.TaskID {
		return
	}
	v.FastBootText = f.Sentence()
	if f.NeedsPerson() {
		v.Reason = v.FastBootText
	}
}
