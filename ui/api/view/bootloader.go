package view

import "github.com/lpmos/lpmos/consensus/fleet"

// autoBootloader says which bootloader a machine gets for a reason of its own. It is empty for the default, and if an
// operator has chosen one.
func autoBootloader(m *fleet.Machine) string {
	if m.Bootloader != "" && m.Bootloader != "auto" {
		return ""
	}
	l := m.Learned
	reportedOn := m.Inventory != nil && m.Inventory.Firmware.SecureBoot
	isDisproved := l.Use == fleet.BootloaderShim && !reportedOn && m.ReportedAt.After(l.Reported) && (l.Failed == "" || l.Misses == 1)
	switch {
	case isDisproved:
		return "" // see netboot.Learned.triesIPXEAgain
	case l.Hung:
		return l.Use + " (" + l.Failed + " started, but did not finish a boot)"
	case l.Failed != "":
		return l.Use + " (the firmware did not start " + l.Failed + ")"
	case l.Use == fleet.BootloaderShim, l.Use == "" && reportedOn:
		return "shim (Secure Boot is enabled)"
	case l.Use == "" && m.Keeps2019:
		return "ipxe-2019 to boot its disk (as before the upgrade), and otherwise ipxe"
	}
	return l.Use
}
