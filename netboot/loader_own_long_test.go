//go:build long

package netboot

import (
	"context"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// Real firmware that knows a key of its owner starts the iPXE and the kernel that are signed
// with it. This iPXE does not know the command shim, and goes on.
func TestRealFirmwareStartsASignedIPXE(t *testing.T) {
	if os.Getenv(qemuEnv) == "" {
		t.Skip("slow; set " + qemuEnv + "=1")
	}
	const key = "/usr/share/ovmf/PkKek-1-snakeoil."
	dir := t.TempDir()
	sign := func(path string) []byte {
		t.Helper()
		out := filepath.Join(dir, filepath.Base(path))
		cmd := exec.Command("sh", "-c", `openssl rsa -passin pass:snakeoil -in "$0key" -out "$3/key" 2>&1 && sbsign --key "$3/key" --cert "$0pem" --output "$2" "$1" 2>&1`, key, path, out, dir)
		if said, err := cmd.CombinedOutput(); err != nil {
			t.Skipf("%v: %s", err, said)
		}
		b, err := os.ReadFile(out)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for _, way := range []string{"PXE", "HTTPS"} {
		t.Run(way, func(t *testing.T) {
			w := newEthernet(t)
			s := newSetup(t, ModeDHCP)
			s.cfg.Files = realFiles(t, pxe.FileRescue)
			kernel, err := LoadFiles(fstest.MapFS{pxe.FileKernel: {Data: sign(os.Getenv(kernelEnv))}})
			if kernel == nil {
				t.Fatal(err)
			}
			s.cfg.Files.byName[pxe.FileKernel] = kernel.byName[pxe.FileKernel]
			s.cfg.Now = time.Now
			p := s.bring(LoaderFile{"snponly.efi", "aa"})
			p.files["aa"] = string(sign("/usr/lib/ipxe/snponly.efi"))
			s.fleet.boots(macA, Decision{Action: pxe.BootProfile, SecureBoot: true, BootRequest: &BootRequest{ID: "b1", Profile: "rescue"}})
			machine := qemu{uefi: true, secure: true, other: true, mac: macA}
			if way == "HTTPS" {
				s.cfg.HTTPSHost = netip.Addr.String
				machine.http, machine.trusts = true, w.secure(s)
			}
			w.start(s)
			machine.disk = uefiDisk(t, machine)
			console, _ := w.power(machine)
			ctx, cancel := context.WithTimeout(t.Context(), 150*time.Second)
			defer cancel()
			err = eventually(ctx, func() error { return consoleSays(console, "LPMOS rescue: a shell in memory") })
			for _, ev := range s.Events().Of(macA) {
				t.Logf("%s  %s", ev.At.Format("05.000"), ev.Text)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}
