//go:build system

package netboot

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// Real firmware boots the profiles of every node, and the next time its own disk.
func TestRealFirmwareBootsAProfileOnce(t *testing.T) {
	for _, c := range []struct {
		name    string
		machine qemu
		kind    ProfileKind
		serial  string
	}{
		{"bios into rescue", qemu{rom: true}, ProfileRescue, `(?s)LPMOS rescue: running from RAM.*rescue:/# .*network: eth0 has address 10\.77\.0\.\d+`},
		{"uefi into rescue", qemu{uefi: true}, ProfileRescue, `(?s)LPMOS rescue: running from RAM.*rescue:/# .*network: eth0 has address 10\.77\.0\.\d+`},
		{"bios into memtest", qemu{rom: true}, ProfileMemtest, `Memtest86\+ v6`},
		{"uefi into memtest", qemu{uefi: true}, ProfileMemtest, `Memtest86\+ v6`},
		{"secure boot into rescue", qemu{uefi: true, secure: true}, ProfileRescue, `(?s)LPMOS rescue: running from RAM.*rescue:/# .*network: eth0 has address 10\.77\.0\.\d+`},
		{"secure boot into a kernel", qemu{uefi: true, secure: true}, ProfileKernel, `(?s)Command line: \S+ "a=b c;d" console=ttyS0.*LPMOS rescue: running from RAM`},
		{"arm64 into rescue", qemu{uefi: true, arm64: true}, ProfileRescue, `SSH is enabled for root.*SHA256:`},
		{"arm64 into a kernel", qemu{uefi: true, arm64: true}, ProfileKernel, `Kernel command line: \S+ "a=b c;d" console=ttyAMA0`},
	} {
		t.Run(c.name, func(t *testing.T) {
			if ranWithAGuest(t) {
				return
			}
			w := newEthernet(t)
			s := newSetup(t, ModeDHCP)
			s.cfg.Files = realFiles(t, pxe.FileRescue, pxe.FileRescueARM64, pxe.FileMemtestBIOS, pxe.FileMemtestUEFI)
			s.cfg.Now = time.Now
			const files = "http://10.77.0.1:80/boot/file/"
			p := s.asks(Profile{Name: string(c.kind), Kind: c.kind, Kernel: files + "aa/linux", Initrds: []string{files + "bb/initrd", files + "cc/rescue"}, Args: `a="b c;d" console=ttyS0 rdinit=/rescue`})
			parts := map[string]string{"aa": pxe.FileKernel, "bb": pxe.FileInitrd, "cc": pxe.FileRescue}
			if c.machine.arm64 {
				p.profile.Args = `a="b c;d" console=ttyAMA0`
				parts["aa"], parts["bb"] = pxe.FileKernelARM64, pxe.FileInitrdARM64
			}
			if c.kind == ProfileRescue {
				p.profile.Args, p.files["dd"] = "lpmos.keys="+files+"dd/keys", "a key"
			}
			for digest, name := range parts {
				f, _ := s.cfg.Files.Find(name)
				b, err := io.ReadAll(f.Reader())
				if err != nil {
					t.Fatal(err)
				}
				p.files[digest] = string(b)
			}
			if c.machine.secure || c.machine.arm64 { // as its agent has reported
				s.fleet.boots(macA, Decision{Action: pxe.BootProfile, SecureBoot: c.machine.secure, BootRequest: &BootRequest{ID: "b1", Profile: string(c.kind)}})
			}
			w.start(s)
			c.machine.mac, c.machine.disk = macA, biosDisk(t)
			own := "OWN DISK BOOTED"
			if c.machine.uefi {
				c.machine.disk, own = uefiDisk(t, c.machine), diskStarts
			}
			if c.machine.arm64 {
				own = diskStartsARM64
			}
			defer s.logBoot(t, macA, time.Now())
			for _, want := range []string{c.serial, own} {
				console, off := w.power(c.machine)
				begin := time.Now()
				awaitConsole(t, console, want)
				t.Logf("%q after %.1f s", want, time.Since(begin).Seconds())
				off()
				if c.machine.secure || c.machine.arm64 {
					s.fleet.boots(macA, Decision{Action: pxe.BootLocal, SecureBoot: c.machine.secure})
				}
			}
		})
	}
}

// moreFiles adds files of the assets' folder.
func moreFiles(t testing.TB, fsys fstest.MapFS, names ...string) {
	t.Helper()
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(assets, name))
		if err != nil {
			t.Fatal(err)
		}
		fsys[name] = &fstest.MapFile{Data: b}
	}
}
