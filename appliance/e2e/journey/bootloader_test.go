//go:build system

package journey

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
)

// IPMI cannot report Secure Boot, so the firmware refuses iPXE, and its one network boot is spent.
//
//tier:full-debian
func TestOneCommandInstallsANewMachineWithSecureBootAndIPMI(t *testing.T) {
	t.Parallel()
	image := quickDebian(t) // its bootloader is signed
	r := emptyRack(t, lab.Options{Firmware: []string{"uefi"}, SecureBoot: true, MemoryMB: 1024, DiskBytes: 2 << 30})
	r.silence += 4 * time.Minute // until the node takes the bootloader for failed
	r.importImage("os", image)
	r.run(r.lpmos("policy", "set", "--soft-off", "10"))
	b := r.declareWithBMCs()[0]
	if !strings.HasPrefix(b.Address, "ipmi:") {
		t.Fatalf("the BMC is %s", b.Address)
	}

	install := r.atTerminal(r.lpmos("install", b.Machine, "--image", "os", "--ssh-keys", newKey(t).file+".pub", "--restart", "--wait"))
	install.awaits("rebooted up to twice")
	install.awaits("Type 1 to erase 1 disk")
	install.types("1")
	install.succeeds()
	r.waitSerial(b.Machine, b.Machine+` login:`, 0)

	if got := r.bmcs()[0]; got.PowerOns != 2 || got.Shutdowns != 1 {
		t.Errorf("the BMC has powered it on %d times after %d shutdown requests, want 2 and 1", got.PowerOns, got.Shutdowns)
	}
	if shown := r.run(r.lpmos("machine", "show", b.Machine)); !strings.Contains(shown, "shim (the firmware did not start ipxe)") {
		t.Errorf("machine show says\n%s", shown)
	}
}
