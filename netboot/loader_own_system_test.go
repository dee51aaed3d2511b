//go:build system

package netboot

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// Real firmware that knows a key of its owner starts the iPXE and the kernel that are signed
// with it. This iPXE does not know the command shim, and goes on.
func TestRealFirmwareStartsASignedIPXE(t *testing.T) {
	const key = "/usr/share/ovmf/PkKek-1-snakeoil."
	testkit.Need(t, "openssl", "sbsign", key+"key")
	sign := func(t *testing.T, path string) []byte {
		t.Helper()
		dir := t.TempDir()
		out := filepath.Join(dir, filepath.Base(path))
		cmd := exec.Command("sh", "-c", `openssl rsa -passin pass:snakeoil -in "$0key" -out "$3/key" 2>&1 && sbsign --key "$3/key" --cert "$0pem" --output "$2" "$1" 2>&1`, key, path, out, dir)
		if said, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
		b, err := os.ReadFile(out)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for _, way := range []string{"PXE", "HTTPS"} {
		t.Run(way, func(t *testing.T) {
			if ranWithAGuest(t) {
				return
			}
			w := newEthernet(t)
			s := newSetup(t, ModeDHCP)
			s.cfg.Files = realFiles(t, pxe.FileRescue)
			kernel, err := bootfile.LoadFiles(fstest.MapFS{pxe.FileKernel: {Data: sign(t, filepath.Join(assets, pxe.FileKernel))}})
			if kernel == nil {
				t.Fatal(err)
			}
			s.cfg.Files.ByName[pxe.FileKernel] = kernel.ByName[pxe.FileKernel]
			s.cfg.Now = time.Now
			p := s.bring(LoaderFile{"snponly.efi", "aa"})
			p.files["aa"] = string(sign(t, "/usr/lib/ipxe/snponly.efi"))
			s.fleet.boots(macA, Decision{Action: pxe.BootProfile, SecureBoot: true, BootRequest: &BootRequest{ID: "b1", Profile: "rescue"}})
			machine := qemu{uefi: true, secure: true, other: true, mac: macA}
			if way == "HTTPS" {
				s.cfg.HTTPSHost = netip.Addr.String
				machine.http, machine.trusts = true, w.secure(s)
			}
			w.start(s)
			machine.disk = uefiDisk(t, machine)
			defer s.logBoot(t, macA, time.Now())
			console, _ := w.power(machine)
			awaitConsole(t, console, "LPMOS rescue: running from RAM")
		})
	}
}
