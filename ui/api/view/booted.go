package view

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Booted reports whether the machine is installed, and its OS has reported the end of its first boot.
func Booted(m *fleet.Machine, t *fleet.Task, phase types.Phase) bool {
	if phase != types.PhaseInstalled || runsFromMemory(m, t) {
		return false
	}
	if m.LastBoot != nil && m.LastBoot.Erases && m.WrittenBy != "" {
		return m.LastBoot.CameUp != nil
	}
	return m.Installed != nil && m.WrittenBy == "" && !m.Installed.CameUp.IsZero()
}
