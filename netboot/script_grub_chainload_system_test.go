//go:build system

package netboot

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// earlyConsole shows a kernel's command line as soon as it runs, on both architectures.
const earlyConsole = " earlyprintk=ttyS0 earlycon"

func contentOf(t *testing.T, files *bootfile.Files, name string) []byte {
	t.Helper()
	content, err := io.ReadAll(files.ByName[name].Reader())
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// signedDisk has its own shim, GRUB and kernel, whose first argument is "from-disk".
func signedDisk(t *testing.T, m qemu, files *bootfile.Files, names bootfile.AgentFiles) string {
	t.Helper()
	disk, tree := uefiDisk(t, m), t.TempDir()
	for name, content := range map[string][]byte{
		"EFI/BOOT/" + names.GRUB: contentOf(t, files, names.GRUB),
		"grub/kernel":            contentOf(t, files, names.Kernel),
		"grub/grub.cfg":          []byte("linux /grub/kernel from-disk" + earlyConsole + "\nboot\n"),
	} {
		path := filepath.Join(tree, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("mcopy", "-s", "-i", disk, tree+"/EFI", tree+"/grub", "::").CombinedOutput(); err != nil {
		t.Fatalf("mcopy: %v: %s", err, out)
	}
	return disk
}

// Under Secure Boot, GRUB starts a signed program, and falls back to the disk's own shim if a boot fails.
func TestRealFirmwareChainloadsUnderSecureBoot(t *testing.T) {
	const fromDisk = `(?s)booting from the local disk.*ommand line: \S+ from-disk`
	for _, c := range []struct {
		name, cpu string
		program   string // of a boot profile; without one, the download of the agent's initramfs breaks off
		console   string
	}{
		{"a signed program", "amd64", pxe.FileKernel, "ommand line: from-profile"},
		{"an unsigned program", "amd64", pxe.LoaderUEFI, fromDisk},
		{"half an initramfs", "amd64", "", fromDisk},
		{"arm64 and an x86 program", "arm64", pxe.LoaderUEFI, fromDisk},
	} {
		t.Run(c.name, func(t *testing.T) {
			if ranWithAGuest(t) {
				return
			}
			w := newEthernet(t)
			s := newIPXESetup(t, ModeDHCP, pxe.BootAgent)
			s.cfg.UEFILoader = bootloader.UEFILoaderShim
			names, _ := bootfile.AgentFor(c.cpu)
			if c.program == "" {
				initrd := s.cfg.Files.ByName[names.Initrd]
				initrd.ReaderAt = io.NewSectionReader(initrd.ReaderAt, 0, 1<<20)
				s.cfg.Files.ByName[names.Initrd] = initrd
			} else {
				const url = "http://10.77.0.1:80/boot/file/aa/tool.efi"
				p := s.asks(Profile{Name: "tool", Kind: ProfileProgram, UEFI: url, Args: "from-profile" + earlyConsole})
				p.files["aa"] = string(contentOf(t, s.cfg.Files, c.program))
			}
			machine := qemu{uefi: true, secure: true, arm64: c.cpu == "arm64", mac: macA}
			machine.disk = signedDisk(t, machine, s.cfg.Files, names)
			w.start(s)
			defer s.logBoot(t, macA, s.cfg.Now())
			console, _ := w.power(machine)
			awaitConsole(t, console, c.console)
		})
	}
}
