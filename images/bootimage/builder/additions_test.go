package builder

import (
	"bytes"
	"debug/elf"
	"debug/pe"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cavaliergopher/cpio"
	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/debian"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func encode(t *testing.T, values ...any) string {
	var out bytes.Buffer
	for _, v := range values {
		must(t, binary.Write(&out, binary.LittleEndian, v))
	}
	return out.String()
}

// moduleFile is an object file with nothing but what a module says about itself.
func moduleFile(t *testing.T, fields ...string) string {
	const names, sections = "\x00.modinfo\x00", 64 + 3*64
	info := strings.Join(fields, "\x00")
	return encode(t,
		elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Type: 1, Version: 1, Shoff: 64, Shentsize: 64, Shnum: 3, Shstrndx: 1},
		elf.Section64{},
		elf.Section64{Type: uint32(elf.SHT_STRTAB), Off: sections, Size: uint64(len(names))},
		elf.Section64{Name: 1, Type: uint32(elf.SHT_PROGBITS), Off: sections + uint64(len(names)), Size: uint64(len(info))},
	) + names + info
}

func unsignedKernel(t *testing.T) string {
	return encode(t, [64]byte{'M', 'Z', 60: 64}, []byte("PE\x00\x00"), pe.FileHeader{Machine: pe.IMAGE_FILE_MACHINE_AMD64},
		pe.OptionalHeader64{Magic: 0x20b, Subsystem: pe.IMAGE_SUBSYSTEM_EFI_APPLICATION})
}

func writeTree(t *testing.T, dir string, files map[string]string) {
	for name, text := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
}

// writeDeb makes NAME.deb in the working directory.
func writeDeb(t *testing.T, name, arch string, files map[string]string) {
	writeDebVersion(t, name, "1", arch, files)
}

func writeDebVersion(t *testing.T, name, version, arch string, files map[string]string) {
	testkit.Need(t, "dpkg-deb")
	dir := t.TempDir()
	files["DEBIAN/control"] = fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: %s\nMaintainer: nobody\nDescription: test\n", name, version, arch)
	writeTree(t, dir, files)
	must(t, os.Chmod(filepath.Join(dir, "DEBIAN"), 0o755))
	if out, err := exec.Command("dpkg-deb", "-Znone", "--build", dir, name+".deb").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// writeAdditions fills the working directory with what an operator might bring.
func writeAdditions(t *testing.T) {
	t.Chdir(t.TempDir())
	kernel := map[string]string{
		"boot/vmlinuz-7.0":                   unsignedKernel(t),
		"lib/modules/7.0/modules.builtin":    "",
		"lib/modules/7.0/kernel/nvme.ko":     moduleFile(t, "name=nvme"),
		"lib/modules/7.0/kernel/mdio.ko":     moduleFile(t, "name=mdio"),
		"lib/modules/7.0/kernel/old-raid.ko": moduleFile(t, "name=old_raid", "alias=pci:v00001000*", "firmware=raid/a.fw", "firmware=raid/b*.fw"),
	}
	writeDeb(t, "linux", "amd64", kernel)
	writeDeb(t, "linux-riscv", "riscv64", kernel)
	writeDeb(t, "linux-bare", "amd64", map[string]string{"boot/vmlinuz-7.0": "x"})
	modules := map[string]string{}
	for name, text := range kernel {
		if strings.HasPrefix(name, "lib/") && !strings.HasSuffix(name, ".builtin") {
			modules["usr/"+name] = text
		}
	}
	writeDeb(t, "split-binary", "amd64", map[string]string{"usr/lib/modules/7.0/vmlinuz": unsignedKernel(t)})
	writeDeb(t, "split-modules", "amd64", modules)
	writeDeb(t, "split-base", "amd64", map[string]string{
		"usr/lib/modules/7.0/modules.builtin": "",
		"usr/lib/modules/7.0/config":          "\nCONFIG_MODULE_DECOMPRESS=y\nCONFIG_MODULE_COMPRESS_XZ=y\n",
	})
	writeDeb(t, "split-image", "amd64", map[string]string{})
	writeDebVersion(t, "rebuilt-modules", "2", "amd64", modules)
	writeDeb(t, "cloud-modules", "amd64", map[string]string{"usr/lib/modules/7.0-cloud/kernel/nvme.ko": ""})
	writeDeb(t, "blobs", "all", map[string]string{
		"lib/firmware/raid/a.fw": "a", "lib/firmware/raid/b1.fw": "b", "lib/firmware/sound.fw": "nobody asks",
		"usr/share/doc/blobs/copyright": "Files: raid/*\nCopyright: Maker\nLicense: free\n Copy it.\n",
	})
	writeTree(t, ".", map[string]string{
		"card.ko":       moduleFile(t, "name=card", "vermagic=7.0 SMP", "depends=mdio", "alias=pci:v00008086d000057B0*"),
		"stale.ko":      moduleFile(t, "name=stale", "vermagic=6.1.0 SMP"),
		"needy.ko":      moduleFile(t, "name=needy", "vermagic=7.0 SMP", "depends=absent"),
		"text.ko":       "text",
		"own/raid/a.fw": "newer",
		"secret":        "secret",
	})
	must(t, os.Symlink("../secret", "own/outside"))
}

// choose does what Build does with additions, without what comes from apt.
func choose(t *testing.T, more Additions) (c contents, log string, err error) {
	b := &build{packages: debian.Cache{Dir: "cache"}, more: more}
	b.log = func(format string, args ...any) { log += fmt.Sprintf(format+"\n", args...) }
	if err := b.takeKernels(t.Context()); err != nil {
		return c, log, err
	}
	if err := b.takeFirmware(t.Context()); err != nil {
		return c, log, err
	}
	k, err := b.kernelFor(t.Context(), amd64)
	must(t, err)
	all, err := b.chooseContents([]*kernel{k})
	if err != nil {
		return c, log, err
	}
	return all[0], log, nil
}

func filesOfInitrd(t *testing.T, initrd []byte) map[string]string {
	unpacked, err := zstd.NewReader(bytes.NewReader(initrd))
	must(t, err)
	defer unpacked.Close()
	files, archive := map[string]string{}, cpio.NewReader(unpacked)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		must(t, err)
		data, err := io.ReadAll(archive)
		must(t, err)
		files[header.Name] = string(data)
	}
}

func TestAnotherKernelWithMoreModulesAndFirmware(t *testing.T) {
	writeAdditions(t)
	c, log, err := choose(t, Additions{Kernels: []string{"linux.deb"}, Modules: []string{"old-raid", "card.ko"}, Firmware: []string{"blobs.deb", "own"}})
	must(t, err)
	for _, want := range []string{"kernel 7.0 is not signed", "kernel 7.0 lacks these drivers: virtio_net", "module card is not signed"} {
		if !strings.Contains(log, want) {
			t.Errorf("no warning that %s: %s", want, log)
		}
	}
	initrd, err := c.initrd([]byte("agent"), nil)
	must(t, err)
	files := filesOfInitrd(t, initrd)
	for name, want := range map[string]string{
		"lib/modules/7.0/modules.dep":      "kernel/nvme.ko:\nkernel/old-raid.ko:\nkernel/mdio.ko:\nupdates/card.ko: kernel/mdio.ko\n",
		"lib/modules/7.0/modules.alias":    "alias pci:v00008086d000057B0* card\nalias pci:v00001000* old_raid\n",
		"lib/firmware/raid/a.fw":           "newer",
		"lib/firmware/raid/b1.fw":          "b",
		"lib/firmware/sound.fw":            "",
		"lib/firmware/outside":             "",
		"usr/share/doc/firmware/copyright": "Files: /lib/firmware/raid/b1.fw\nCopyright: Maker\nLicense: free\n\nCopy it.\n\n",
	} {
		if files[name] != want {
			t.Errorf("%s is %q, want %q", name, files[name], want)
		}
	}
	parts, err := c.parts()
	must(t, err)
	if len(parts) != 3 || parts[1].Package != "blobs" || parts[1].License != "free" {
		t.Fatalf("%+v", parts)
	}
	for _, p := range parts {
		if f := p.Files[0]; f.SHA256 != digest([]byte(files[f.Path[1:]])) {
			t.Errorf("%s is not as recorded", f.Path)
		}
	}
}

func TestASplitKernel(t *testing.T) {
	writeAdditions(t)
	// The second order finds the merged packages in the cache. A package may come twice, as a dependency of two others.
	for _, debs := range [][]string{
		{"split-base.deb", "split-image.deb", "split-modules.deb", "split-binary.deb", "split-base.deb"},
		{"split-binary.deb", "split-modules.deb", "split-base.deb"},
	} {
		c, _, err := choose(t, Additions{Kernels: debs})
		must(t, err)
		k := c.kernel
		if k.Version != "7.0" || k.Package.Name != "split-binary" || k.ModulesPackage.Name != "split-modules" {
			t.Errorf("%v: got %+v", debs, k.Kernel)
		}
		if !k.UnpacksModules() || !slices.Contains(c.modules, "kernel/nvme.ko") {
			t.Errorf("%v: unpacks modules: %v; modules: %v", debs, k.UnpacksModules(), c.modules)
		}
	}
}

func TestAdditionsThatCannotBeUsed(t *testing.T) {
	writeAdditions(t)
	linux := []string{"linux.deb"}
	for want, more := range map[string]Additions{
		`kernel "-o": specify a package name`:                         {Kernels: []string{"-o"}},
		`absent.deb: no such file`:                                    {Kernels: []string{"absent.deb"}},
		`unsupported architecture all`:                                {Kernels: []string{"blobs.deb"}},
		`without its modules`:                                         {Kernels: []string{"linux-bare.deb"}},
		`unsupported architecture riscv64`:                            {Kernels: []string{"linux-riscv.deb"}},
		`one kernel per architecture`:                                 {Kernels: []string{"linux.deb", "split-binary.deb"}},
		`package split-image contains no kernel`:                      {Kernels: []string{"split-image.deb"}},
		`also specify linux-modules-7.0`:                              {Kernels: []string{"split-binary.deb", "split-base.deb"}},
		`also specify linux-base-7.0`:                                 {Kernels: []string{"split-binary.deb", "split-modules.deb"}},
		`rebuilt-modules 2 does not belong to split-binary 1`:         {Kernels: []string{"split-binary.deb", "split-base.deb", "rebuilt-modules.deb"}},
		`cloud-modules 1 does not belong`:                             {Kernels: []string{"split-binary.deb", "split-base.deb", "cloud-modules.deb"}},
		`module "nvmee": module not found`:                            {Kernels: linux, Modules: []string{"nvmee"}},
		`module "text.ko": not a kernel module`:                       {Kernels: linux, Modules: []string{"text.ko"}},
		`built for kernel 6.1.0; rebuild it for 7.0`:                  {Kernels: linux, Modules: []string{"stale.ko"}},
		`absent (required by needy)`:                                  {Kernels: linux, Modules: []string{"needy.ko"}},
		`firmware "blobs.deb": no driver`:                             {Kernels: linux, Firmware: []string{"blobs.deb"}},
		`package linux has no files in /lib/firmware`:                 {Kernels: linux, Firmware: []string{"linux.deb"}},
		`firmware "own/raid/a.fw": drivers load firmware by its path`: {Kernels: linux, Firmware: []string{"own/raid/a.fw"}},
		`./absent: no such file`:                                      {Kernels: linux, Firmware: []string{"./absent"}},
	} {
		if _, _, err := choose(t, more); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", more, err, want)
		}
	}
}
