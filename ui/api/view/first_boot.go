package view

import (
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const seeOutputLog = "; see /var/log/cloud-init-output.log on the machine"

// FirstBootText describes user data that has not simply succeeded, and is "" otherwise. f may be nil.
func FirstBootText(f *fleet.FirstBootStatus) string {
	if f == nil {
		return ""
	}
	switch f.Result {
	case fleet.UserDataRunning:
		return "user data is still running" + seeOutputLog
	case fleet.UserDataWarnings:
		return "cloud-init finished with warnings; see /var/log/cloud-init.log on the machine"
	case fleet.UserDataFailed:
		text := UserDataFailure(f)
		if f.Accepted {
			return text + " (accepted)"
		}
		return text + seeOutputLog
	}
	return ""
}

// UserDataFailure describes failed user data without pointing to the log, which is gone after a reinstall.
func UserDataFailure(f *fleet.FirstBootStatus) string {
	if f == nil || len(f.FailedModules) == 0 {
		return "user data failed"
	}
	return "user data failed in " + strings.Join(f.FailedModules, ", ")
}

// machineFirstBootText is "" once the OS is being replaced.
func machineFirstBootText(m *fleet.Machine) string {
	if !HasInstalledOS(m) {
		return ""
	}
	return FirstBootText(m.Installed.FirstBoot)
}

// userDataProblem returns the failure that needs attention, or "".
func userDataProblem(m *fleet.Machine) string {
	if m.EveryBoot != nil || !fleet.HasUserDataFailure(m.Installed) {
		return ""
	}
	return machineFirstBootText(m)
}
