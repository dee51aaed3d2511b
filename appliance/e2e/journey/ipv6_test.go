//go:build system

package journey

import (
	"os"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/pxe"
)

func TestIPv6PXEWithoutARouter(t *testing.T) {
	t.Parallel()
	r := newIPv6Rack(t, lab.Options{})
	r.powerOn(r.guest.Name)
	r.awaitAgent(attachedGuest)
	r.wantTimeline("downloaded " + pxe.LoaderGRUB + " over TFTP")
}

func TestIPv6HTTPBoot(t *testing.T) {
	t.Parallel()
	// The option turns off PXE, and this firmware also accepts plain HTTP. It tries IPv4 first, and gets no answer.
	r := newIPv6Rack(t, lab.Options{HTTPSBoot: true})
	r.do(os.WriteFile(r.guest.Trusts(), nil, 0o600))
	r.powerOn(r.guest.Name)
	r.awaitAgent(attachedGuest)
	r.wantTimeline("downloaded " + pxe.FileAgent + " over HTTP")
	if strings.Contains(r.timeline(), "over TFTP") {
		t.Error("the machine used TFTP, want only HTTP")
	}
}

func TestIPv6SecureBootGetsShimAfterRefusingGRUB(t *testing.T) {
	t.Parallel()
	r := newIPv6Rack(t, lab.Options{SecureBoot: true})
	r.besideDnsmasq()
	r.run(r.lpmos("machine", "add", "signed", "--mac", r.guest.MAC)) // only a known machine gets shim
	r.powerOn(r.guest.Name)
	r.waitSerial(r.guest.Name, "Access Denied|Security Violation", 0)
	r.do(r.c.Reset(r.ctx, r.guest.Name))
	r.awaitAgent(attachedGuest)
	r.wantTimeline("downloaded "+pxe.LoaderGRUB, "downloaded "+pxe.LoaderShim, "downloaded "+pxe.LoaderGRUB)
	r.waitSerial(r.guest.Name, "Secure boot enabled|Kernel is locked down", 0)
}

func TestIPv6BehindARelay(t *testing.T) {
	t.Parallel()
	r := newIPv6Rack(t, lab.Options{})
	r.behindRelay()
	r.powerOn(r.guest.Name)
	r.awaitAgent(relayedGuest)
	r.wantTimeline("downloaded " + pxe.FileAgent + " over TFTP")
}

func TestIPv6OnARM64(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "qemu-system-aarch64", aavmfCode, aavmfVars)
	r := newIPv6Rack(t, lab.Options{})
	r.besideDnsmasq()
	r.startARM64(r.guest, aavmfVars, "")
	r.awaitAgent(attachedGuest)
	r.awaitMatches("arch=arm64", 1)
	r.wantTimeline("downloaded " + pxe.LoaderGRUBARM64 + " over TFTP")
}

func TestIPv6RescueOverSSH(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "ssh")
	r := newIPv6Rack(t, lab.Options{})
	r.besideDnsmasq()
	key := newKey(t)
	r.run(r.lpmos("preset", "add", "ops", "--ssh-keys", key.file+".pub"))
	r.run(r.lpmos("machine", "add", "broken", "--mac", r.guest.MAC))
	r.run(r.lpmos("machine", "boot", "broken", "rescue"))
	r.powerOn(r.guest.Name)
	r.await("the rescue system has reported", func() bool { return r.machineNamed("broken").Rescue != nil })
	r.expect(r.lpmos("machine", "show", "broken"), 0, "root@"+attachedGuest)
	r.expect(r.machineSSH(key, "broken", `echo "user $(id -u) at $(echo $SSH_CONNECTION | cut -d' ' -f3)."; ip -6 route; exit 3`),
		3, "user 0 at "+attachedGuest+".", "default via fe80::ff:fe06:fe ")
	r.expect(r.machineSSH(newKey(t), "broken", "true"), 255, "Permission denied (publickey)")
}
