//go:build long

package netboot

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// Real firmware that is in GRUB when its task goes away follows its own boot order.
func TestRealFirmwareLeavesGRUBForItsBootOrder(t *testing.T) {
	if os.Getenv(qemuEnv) == "" {
		t.Skip("slow; set " + qemuEnv + "=1")
	}
	w := newEthernet(t)
	s := newSetup(t, ModeDHCP)
	s.cfg.Files = realFiles(t)
	s.cfg.Now = time.Now
	s.fleet.boots(macA, Decision{Action: pxe.BootAgent, SecureBoot: true})
	w.start(s)
	machine := qemu{uefi: true, secure: true, again: true, mac: macA}
	machine.disk = uefiDisk(t, machine)
	console, _ := w.power(machine)
	// OVMF boots twice, and looks for a minute for HTTP boot over IPv6 before its disk.
	ctx, cancel := context.WithTimeout(t.Context(), 240*time.Second)
	defer cancel()
	if err := eventually(ctx, func() error {
		if !s.told(macA, "requested grubx64.efi over TFTP") {
			return fmt.Errorf("GRUB is not asked for")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	s.fleet.boots(macA, Decision{Action: pxe.BootLocal, SecureBoot: true}) // its task was cancelled
	err := eventually(ctx, func() error { return consoleSays(console, "(?s)LPMOS: restarting.*"+diskStarts) })
	for _, ev := range s.Events().Of(macA) {
		t.Logf("%s  %s", ev.At.Format("05.000"), ev.Text)
	}
	if err != nil {
		t.Error(err)
	}
}
