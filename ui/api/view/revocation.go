package view

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

// revokedText is InstallVerdict.Revoked. It is empty while a task writes, which may be replacing that bootloader.
func revokedText(m *fleet.Machine, t *fleet.Task) string {
	isWriting := t != nil && t.Status == wire.StatusInstalling
	if isWriting || m.OutOfService != "" || !checkup.HasRevokedBootloader(m) {
		return ""
	}
	return "a bootloader is revoked (SBAT), so the OS may not boot with Secure Boot enabled"
}

// revocationOf returns nil if no bootloader is revoked.
func revocationOf(m *fleet.Machine) *types.Revocation {
	bootloaders := checkup.RevokedBootloaders(m)
	if len(bootloaders) == 0 {
		return nil
	}
	return &types.Revocation{Bootloaders: bootloaders, Steps: []string{
		"To keep the OS, disable Secure Boot in the firmware setup, boot the OS, and update its GRUB and shim packages.",
		"Then enable Secure Boot again, and boot the agent once so that it reports the new bootloader.",
		"If you do not need the OS, install a current image on that disk, or erase the disk.",
	}}
}
