//go:build system

package images

import (
	"context"
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/images/debian"
)

const ovmfCode = "/usr/share/OVMF/OVMF_CODE_4M.secboot.fd"

// What the console shows once the outcome of a boot is known.
const (
	kernelRuns = `EFI stub: UEFI Secure Boot is enabled|end of variables`
	bootFails  = `Security Violation|Access Denied|bad shim signature|shim_lock protocol not found|Failed to open \S+grubx64.efi`
)

// chainCase is a change to a valid image, in the commands of testdata/boot-chain.sh.
type chainCase struct {
	name, change  string
	boots         bool
	verdict, says string
}

func TestVerdictOnSecureBootChainsWithMicrosoftsKeys(t *testing.T) {
	const willNot, unknown = finding.WillNotComeBack, finding.CouldNotTell
	compareWithOVMF(t, "ms", "", []chainCase{
		{"valid", "", true, finding.WillComeBack, ""},
		{"revoked GRUB", `cp "$OLD_GRUB" $second`, false, willNot, "generation is grub,4"},
		{"unsigned GRUB", "unsign $second", false, willNot, "grubx64.efi in image os: it is not signed"},
		{"no GRUB", "rm $second", false, willNot, "missing"},
		{"unsigned kernel and unknown command", "unsign $kernel; sed -i '1i lsefimmap' $menu", false, unknown, "lsefimmap"},
		{"kernel key not enrolled", "new_key Nobody; sign $kernel", false, willNot, "signed by Nobody"},
		{"GRUB without shim", "mv $second $first", false, willNot, "not in the firmware's db"},
		{"modified kernel", "echo changed | dd of=$kernel bs=1 seek=1M conv=notrunc", false, willNot, "modified"},
		{"CA of the same name", "new_key 'Debian Secure Boot CA'; sign $second", false, willNot, "not in the image's shim"},
	})
}

func TestVerdictOnSecureBootChainsWithTheOwnersKey(t *testing.T) {
	const will, willNot = finding.WillComeBack, finding.WillNotComeBack
	const ukiInMenu = "systemd_boot $first; uki esp/EFI/Linux/a.efi"
	compareWithOVMF(t, "snakeoil", "owner_key; sign $first; ", []chainCase{
		{"UKI alone", "uki $first; sign $first", true, will, ""},
		{"systemd-boot and UKI", ukiInMenu + "; sign esp/EFI/Linux/a.efi", true, will, ""},
		{"systemd-boot and unsigned UKI", ukiInMenu, false, willNot, "a.efi in image os: it is not signed"},
		{"systemd-boot behind shim", "systemd_boot $second; systemd_entry", true, will, ""},
		{"systemd-boot without shim", "systemd_boot $first; systemd_entry", false, willNot, "not in the firmware's db"},
		{"enrolled GRUB without shim", "mv $second $first; sign $first", false, finding.CouldNotTell, "without shim"},
	})
}

// compareWithOVMF first boots through Debian's shim, as the agent does, and takes the inventory from that boot. Each
// case then starts with the NVRAM that it has left.
func compareWithOVMF(t *testing.T, keys, setup string, cases []chainCase) {
	testkit.Need(t, "qemu-system-x86_64", ovmfCode, "sbsign", "openssl", "objcopy", "mcopy", "sfdisk", "cpio", "depmod", "/bin/busybox")
	env := chainPackages(t)
	testkit.Guests(t, 1)
	fresh, err := os.ReadFile("/usr/share/OVMF/OVMF_VARS_4M." + keys + ".fd")
	check(t, err)
	console, nvram := bootInOVMF(t, chainDisk(t, env, setup), fresh, "end of variables|"+bootFails)
	inv := inventoryFrom(t, console)
	store := openStore(t, t.TempDir())
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			disk := chainDisk(t, env, setup+c.change)
			raw, err := os.ReadFile(disk)
			check(t, err)
			_, digest := mustImport(t, store, raw)
			facts, _, err := store.Facts(digest)
			check(t, err)
			verdict := bootCheck(inv, facts)
			text := finding.Text(verdict)
			if verdict.Kind != c.verdict || !strings.Contains(text, c.says) {
				t.Errorf("got %q, want %s with %q", text, c.verdict, c.says)
			}
			console, _ := bootInOVMF(t, disk, nvram, kernelRuns+"|"+bootFails)
			failure := regexp.MustCompile(bootFails).FindString(console)
			if (failure == "") != c.boots {
				t.Errorf("want a successful boot: %v, got the console %q", c.boots, console)
			}
			t.Logf("boot error: %q; boot check: %s", failure, text)
		})
	}
}

// chainPackages returns the environment of boot-chain.sh.
func chainPackages(t *testing.T) []string {
	t.Helper()
	const grub = "/usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed"
	cache := debian.Cache{Dir: filepath.Join(testkit.Repository(t), "build", "cache"), Arch: "amd64"}
	unpack := func(name string) string {
		_, dir, err := cache.Unpack(t.Context(), name)
		check(t, err)
		return dir
	}
	kernel, err := cache.Kernel(t.Context(), "linux-image-6.12-amd64")
	check(t, err)
	if _, err := os.Stat(filepath.Join(kernel.Modules, "modules.dep")); err != nil {
		check(t, exec.CommandContext(t.Context(), "depmod", "-b", filepath.Join(kernel.Modules, "../../.."), kernel.Version).Run())
	}
	return append(os.Environ(), "KERNEL="+kernel.Image, "MODULES="+kernel.Modules, "RELEASE="+kernel.Version,
		"SHIM="+unpack("shim-signed")+"/usr/lib/shim/shimx64.efi.signed",
		"GRUB="+unpack("grub-efi-amd64-signed")+grub,
		"OLD_GRUB="+unpack("grub-efi-amd64-signed=1+2.06+13+deb12u1")+grub,
		"SYSTEMD="+unpack("systemd-boot-efi")+"/usr/lib/systemd/boot/efi")
}

func chainDisk(t *testing.T, env []string, change string) string {
	t.Helper()
	script := exec.CommandContext(t.Context(), "sh", filepath.Join(testkit.Repository(t), "images/testdata/boot-chain.sh"), change)
	script.Dir = t.TempDir()
	script.Env = env
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return filepath.Join(script.Dir, "disk")
}

// bootInOVMF stops the guest as soon as its console matches a pattern.
func bootInOVMF(t *testing.T, disk string, nvram []byte, until string) (console string, nvramAfter []byte) {
	t.Helper()
	vars := disk + ".vars"
	check(t, os.WriteFile(vars, nvram, 0o600))
	ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute)
	defer stop()
	qemu := exec.CommandContext(ctx, "qemu-system-x86_64", "-nodefaults", "-display", "none", "-serial", "stdio",
		"-m", "512", "-no-reboot", "-machine", "q35,smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on",
		"-drive", "if=pflash,format=raw,readonly=on,file="+ovmfCode, "-drive", "if=pflash,format=raw,file="+vars,
		"-drive", "if=none,id=disk,format=raw,file="+disk, "-device", "nvme,drive=disk,serial=ONE,bootindex=1")
	watcher := &consoleWatcher{until: regexp.MustCompile(until), stop: stop}
	qemu.Stdout = watcher
	qemu.Stderr = watcher
	err := qemu.Run()
	if !watcher.until.Match(watcher.text) {
		t.Fatalf("the guest ended without an outcome (%v): %q", err, watcher.text)
	}
	nvramAfter, err = os.ReadFile(vars)
	check(t, err)
	return string(watcher.text), nvramAfter
}

type consoleWatcher struct {
	until *regexp.Regexp
	stop  func()
	text  []byte
}

func (w *consoleWatcher) Write(b []byte) (int, error) {
	const longestMatch = 80
	from := max(0, len(w.text)-longestMatch)
	w.text = append(w.text, b...)
	if w.until.Match(w.text[from:]) {
		w.stop()
	}
	return len(b), nil
}

// inventoryFrom has the agent's code read the variables that a guest has printed.
func inventoryFrom(t *testing.T, console string) wire.Inventory {
	t.Helper()
	root := t.TempDir()
	dir := filepath.Join(root, "sys/firmware/efi/efivars")
	check(t, os.MkdirAll(dir, 0o755))
	for _, match := range regexp.MustCompile(`variable (\S+) (\S+)`).FindAllStringSubmatch(console, -1) {
		value, err := base64.StdEncoding.DecodeString(match[2])
		check(t, err)
		check(t, os.WriteFile(filepath.Join(dir, match[1]), value, 0o600))
	}
	inv := inventory.Collect(inventory.Options{Root: root})
	if inv.SecureBootKeys == nil || inv.SBATLevel == nil {
		t.Fatalf("the guest has printed no keys or no SBAT level: %q", console)
	}
	// The planner relies on this to tell the owner's keys from shim's.
	if mok := inv.SecureBootKeys.MOK.Keys; len(mok) != 1 || mok[0].Name != "Debian Secure Boot CA" {
		t.Errorf("shim has put %q into MokListRT, want only Debian's CA", mok)
	}
	return inv
}
