//go:build system

package netboot

import (
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// Real firmware that is in GRUB when its task goes away follows its own boot order.
func TestRealFirmwareLeavesGRUBForItsBootOrder(t *testing.T) {
	if ranWithAGuest(t) {
		return
	}
	w := newEthernet(t)
	s := newSetup(t, ModeDHCP)
	s.cfg.Files = realFiles(t)
	s.cfg.Now = time.Now
	s.fleet.boots(macA, Decision{Action: pxe.BootAgent, SecureBoot: true})
	w.start(s)
	machine := qemu{uefi: true, secure: true, again: true, mac: macA}
	machine.disk = uefiDisk(t, machine)
	defer s.logBoot(t, macA, time.Now())
	console, _ := w.power(machine)
	awaitGuest(t, console, func() error {
		if !s.told(macA, "requested grubx64.efi over TFTP") {
			return fmt.Errorf("GRUB is not asked for")
		}
		return nil
	})
	s.fleet.boots(macA, Decision{Action: pxe.BootLocal, SecureBoot: true}) // its task was cancelled
	awaitConsole(t, console, "(?s)LPMOS: rebooting.*"+diskStarts)
}
