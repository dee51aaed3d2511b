package images

import (
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func randomText(n int, seed byte) string {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b) // it never fails
	return string(b)
}

// bzImage has the header of a kernel for amd64.
func bzImage() string {
	b := []byte(randomText(70_001, 1))
	copy(b[0x1fe:], "\x55\xaa\x00\x00HdrS\x0f\x02")
	b[0x211], b[0x236] = 1, 0x7f
	return string(b)
}

func grubImage(t *testing.T, args ...string) []byte {
	t.Helper()
	testkit.Need(t, "grub-mkimage", "/usr/lib/grub/i386-pc", "/usr/lib/grub/x86_64-efi")
	name := filepath.Join(t.TempDir(), "grub")
	if out, err := exec.Command("grub-mkimage", append(args, "-o", name)...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	b, err := os.ReadFile(name)
	check(t, err)
	return b
}

func grubForUEFI(t *testing.T, args ...string) string {
	return string(grubImage(t, append(args, "-O", "x86_64-efi")...))
}

// grubForBIOS is the boot code, and the partition that has to be the first.
func grubForBIOS(t *testing.T) (string, part) {
	t.Helper()
	testkit.Need(t, "/usr/lib/grub/i386-pc/boot.img")
	code, err := os.ReadFile("/usr/lib/grub/i386-pc/boot.img")
	check(t, err)
	binary.LittleEndian.PutUint64(code[0x5c:], 2048)
	core := grubImage(t, "-O", "i386-pc", "-p", "/boot/grub")
	return string(code[:440]), part{kind: typeBIOS, data: core}
}

const simpleMenu = "set timeout=1\nmenuentry a {\n linux /boot/vmlinuz ro $more\n initrd /boot/ucode /boot/initrd\n}\n"

func bootFiles(menu string) map[string]string {
	return map[string]string{"boot/grub/grub.cfg": menu, "boot/vmlinuz": bzImage(), "boot/ucode": randomText(5001, 2), "boot/initrd": randomText(300_003, 3)}
}

// checkEntry reads the files of an entry from the disk that factsOfDisk has made of these partitions.
func checkEntry(t *testing.T, f wire.ImageFacts, parts []part, args string, want ...string) {
	t.Helper()
	if f.Entry == nil || f.NoEntry != "" || f.Entry.Args != args || len(f.Entry.Initrds) != len(want)-1 {
		t.Fatalf("entry %+v, or %q", f.Entry, f.NoEntry)
	}
	raw := make([]byte, (parts[len(parts)-1].last+1)*512)
	for _, p := range parts {
		copy(raw[p.first*512:], p.data)
	}
	for i, file := range append([]wire.ImageFile{f.Entry.Kernel}, f.Entry.Initrds...) {
		var got []byte
		for _, e := range file.Extents {
			got = append(got, raw[e.Start:][:e.Bytes]...)
		}
		if string(got) != want[i] || file.CRC32 != crc32.ChecksumIEEE(got) || len(file.Extents) > 3 {
			t.Errorf("%s is not at %v, or not with the CRC %x", file.Path, file.Extents, file.CRC32)
		}
	}
}

func TestTheEntryLiesWhereItsFilesAre(t *testing.T) {
	t.Parallel()
	files := bootFiles(simpleMenu)
	code, core := grubForBIOS(t)
	for name, volume := range map[string][]byte{
		"ext4":  ext4(t, files),
		"ext2":  filesystem(t, 2, files, "mkfs.ext2", "-q", "-F", "-d", "TREE"),
		"btrfs": filesystem(t, 16, files, "mkfs.btrfs", "-q", "--mixed", "-r", "TREE"),
		"LVM":   physicalVolume(ext4(t, files)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			parts := []part{core, {kind: typeData, data: volume}}
			f, _ := factsOfDisk(t, code, parts...)
			checkEntry(t, f, parts, "BOOT_IMAGE=/boot/vmlinuz ro", files["boot/vmlinuz"], files["boot/ucode"], files["boot/initrd"])
		})
	}
}

func TestTheUEFILoaderIsFollowed(t *testing.T) {
	t.Parallel()
	files := bootFiles(simpleMenu)
	root := part{kind: typeData, data: filesystem(t, 2, files, "mkfs.ext4", "-q", "-F", "-L", "system", "-d", "TREE")}
	const stub = "search.fs_label system root\nset prefix=($root)/boot/grub\n"
	script := filepath.Join(t.TempDir(), "script")
	check(t, os.WriteFile(script, []byte(stub), 0o644))
	testkit.Need(t, "/usr/lib/shim/shimx64.efi.signed")
	shim, err := os.ReadFile("/usr/lib/shim/shimx64.efi.signed")
	check(t, err)
	for name, esp := range map[string]map[string]string{
		"a prefix":          {"BOOT/BOOTX64.EFI": grubForUEFI(t, "-p", "(,gpt2)/boot/grub")},
		"a built-in script": {"BOOT/BOOTX64.EFI": grubForUEFI(t, "-p", "", "-c", script)},
		"a stub beside it":  {"BOOT/BOOTX64.EFI": grubForUEFI(t, "-p", ""), "BOOT/grub.cfg": stub + "normal"},
		"shim": {"os/BOOTX64.CSV": "shimx64.efi,os", "os/shimx64.efi": string(shim), "BOOT/BOOTX64.EFI": "MZ",
			"os/grubx64.efi": grubForUEFI(t, "-p", "/EFI/os"), "os/grub.cfg": stub + "configfile $prefix/grub.cfg"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			parts := []part{espWith(t, esp), root}
			f, _ := factsOfDisk(t, "", parts...)
			checkEntry(t, f, parts, "BOOT_IMAGE=/boot/vmlinuz ro", files["boot/vmlinuz"], files["boot/ucode"], files["boot/initrd"])
			byMicrosoft := slices.ContainsFunc(f.LoaderSigners, func(name string) bool { return strings.Contains(name, "Microsoft") })
			if byMicrosoft != (name == "shim") || f.Entry.Signers != nil {
				t.Errorf("the loader is signed by %q, and the kernel by %q", f.LoaderSigners, f.Entry.Signers)
			}
		})
	}
}

func TestWhyAnImageHasNoEntry(t *testing.T) {
	t.Parallel()
	code, core := grubForBIOS(t)
	esp := espWith(t, map[string]string{"BOOT/BOOTX64.EFI": grubForUEFI(t, "-p", "(,gpt3)/boot/grub")})
	with := func(name, text string) part {
		files := bootFiles(simpleMenu)
		files[name] = text
		return part{kind: typeData, data: ext4(t, files)}
	}
	menu := func(first string) part { return with("boot/grub/grub.cfg", first+"\n"+simpleMenu) }
	for want, c := range map[string]struct {
		code  string
		parts []part
	}{
		"":                                {code, []part{core, esp, menu("")}},
		"differs between BIOS and UEFI":   {code, []part{core, esp, menu("more=$grub_platform")}},
		"several boot menus":              {code, []part{core, menu(""), menu("more=a")}},
		"BIOS bootloader is not GRUB 2":   {"SYSLINUX", []part{core, menu("")}},
		"neither GRUB 2 nor systemd-boot": {"", []part{espWith(t, map[string]string{"BOOT/BOOTX64.EFI": "MZ"}), menu("")}},
		"has no bootloader":               {"", []part{menu("")}},
		"Ignition":                        {code, []part{core, with("ignition.firstboot", "")}},
		"bzImage":                         {code, []part{core, with("boot/vmlinuz", randomText(5000, 4))}},
		"exceeds the limit of 2047":       {code, []part{core, menu("more=" + strings.Repeat("a", 2048))}},
		"not printable ASCII":             {code, []part{core, menu("more=\xff")}},
		// mkfs.ext4 leaves a hole for a block of zeros.
		"extents, which exceeds the limit of 128": {code, []part{core, with("boot/initrd", strings.Repeat("x"+strings.Repeat("\x00", 8191), 70))}},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			f, _ := factsOfDisk(t, c.code, c.parts...)
			if !strings.Contains(f.NoEntry, want) || (f.Entry != nil) != (want == "") {
				t.Errorf("entry %+v, or %q", f.Entry, f.NoEntry)
			}
		})
	}
}
