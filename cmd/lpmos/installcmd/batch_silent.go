package installcmd

import (
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	// silentInstaller is the ID of the stall, and the display state of its machine in a batch.
	silentInstaller = "installer-silent"
	// installerStallTimeout applies to the more specific stalls, which the node reports instead of silentInstaller.
	installerStallTimeout = 10 * time.Minute
)

// markSilentInstallers marks the machines that are no longer worth waiting for. Their tasks stay open for hours,
// because a slow installer can still report.
func markSilentInstallers(b *types.Batch, machines []types.Machine) {
	for _, m := range machines {
		if m.Stall == nil || m.LastBoot == nil || !m.LastBoot.Erases || m.Phase != types.PhaseInstalling {
			continue
		}
		isOverdue := m.Stall.ID == silentInstaller || time.Since(m.Stall.At) > installerStallTimeout
		if !isOverdue || m.LastBoot.At.Before(b.CreatedAt) {
			continue
		}
		for i, item := range b.Machines {
			if item.MachineID == m.ID && item.State == "running" {
				b.Machines[i].DisplayState = silentInstaller
				b.Machines[i].Reason = m.Stall.Text + "; its task stays open"
			}
		}
	}
}

func isSilentInstaller(m types.BatchItem) bool { return m.DisplayState == silentInstaller }
