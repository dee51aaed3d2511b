package bootmenu

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/pefile"
)

// maxLoader limits how many bytes of a bootloader are read. GRUB with all its modules is about 4 MiB.
const maxLoader = 16 << 20

// OnUEFI returns the default entry of the given bootloader on the EFI system partition.
func OnUEFI(img Image, esp *Volume, loader disk.Loader) (Entry, error) {
	if strings.TrimSpace(loader.Args) != "" {
		return Entry{}, errors.New("the UEFI bootloader is started with arguments")
	}
	file := File{esp, esp.Files, strings.ReplaceAll(loader.Path, `\`, "/")}
	sections, err := sectionsOf(file)
	if err != nil {
		return Entry{}, err
	}
	if sections[".vendor_cert"] == nil {
		return followLoader(img, file, sections)
	}
	// It is shim, which starts its neighbour. SUSE has a name of its own for that.
	var next []File
	for _, name := range []string{"grub" + disk.LoaderSuffix(img.Arch) + ".efi", "grub.efi"} {
		neighbour := file.in("../" + name)
		if neighbour.exists() {
			next = append(next, neighbour)
		}
	}
	if len(next) == 0 {
		return Entry{}, fmt.Errorf("no bootloader was found next to shim (%s)", file.Path)
	}
	return agreed(next, func(file File) (Entry, error) {
		sections, err := sectionsOf(file)
		if err != nil {
			return Entry{}, err
		}
		return followLoader(img, file, sections)
	})
}

func sectionsOf(program File) (map[string][]byte, error) {
	b, err := program.Files.ReadFile(program.Path, maxLoader)
	if err != nil {
		return nil, fmt.Errorf("cannot read the UEFI bootloader: %w", err)
	}
	return pefile.Sections(b), nil
}

func followLoader(img Image, loader File, sections map[string][]byte) (Entry, error) {
	switch {
	case sections[".linux"] != nil:
		return Entry{}, errUKI
	case bytes.Contains(sections[".sdmagic"], []byte("systemd-boot")):
		return systemdBoot(img, loader.Volume)
	case bytes.HasPrefix(sections["mods"], []byte("mimg")):
		return grubOnUEFI(img, loader, sections["mods"])
	}
	return Entry{}, fmt.Errorf("the UEFI bootloader %s is neither GRUB 2 nor systemd-boot", loader.Path)
}

// grubOnUEFI follows the menus that GRUB may read. Upstream's reads the one in its prefix. Those of the
// distributions also look beside the program, each in an order of its own.
func grubOnUEFI(img Image, loader File, modules []byte) (Entry, error) {
	prefix, script, err := builtIn(modules)
	if err != nil {
		return Entry{}, err
	}
	device, folder := splitDevice(prefix)
	if device == "memdisk" {
		return Entry{}, errors.New("the menu is built into the GRUB binary")
	}
	if strings.HasPrefix(device, ",") {
		device = "hd0" + device
	}
	home := path.Dir(loader.Path)
	start := grubStart{platform: "efi", root: cmp.Or(device, loader.Volume.Device), cmdpath: "(" + loader.Volume.Device + ")" + home}
	start.prefix = "(" + start.root + ")" + cmp.Or(folder, home)
	g := newGRUB(img)
	// This is how the signed GRUBs of Debian and Ubuntu begin their search for the menu.
	if strings.TrimSpace(script) != "normal (memdisk)/grub.cfg" && script != "" {
		start.builtIn = script
		return g.defaultEntry(start)
	}
	var starts []grubStart
	for _, folder := range []string{start.prefix + "/" + grubCPU(img.Arch, "efi") + "-efi", start.prefix, start.cmdpath} {
		start.menu = folder + "/grub.cfg"
		device, name := splitDevice(start.menu)
		v := g.volume(device)
		if v != nil && (File{v, v.Files, name}).exists() {
			starts = append(starts, start)
		}
	}
	if len(starts) == 0 {
		return Entry{}, errors.New("the GRUB menu for UEFI was not found")
	}
	return agreed(starts, g.defaultEntry)
}

// builtIn returns the prefix and the script that grub-mkimage has put among the modules of a 64-bit GRUB
// (include/grub/kernel.h).
func builtIn(modules []byte) (prefix, script string, err error) {
	const typeScript, typePrefix = 2, 3
	damaged := errors.New("the GRUB binary for UEFI is damaged or larger than 16 MiB")
	le := binary.LittleEndian
	if len(modules) < 24 {
		return "", "", damaged
	}
	from, to := le.Uint64(modules[8:]), le.Uint64(modules[16:])
	if from > to || to > uint64(len(modules)) {
		return "", "", damaged
	}
	for rest := modules[from:to]; len(rest) >= 8; {
		size := uint64(le.Uint32(rest[4:]))
		if size < 8 || size > uint64(len(rest)) {
			return "", "", damaged
		}
		text, _, _ := bytes.Cut(rest[8:size], []byte{0})
		switch le.Uint32(rest) {
		case typeScript:
			script = string(text)
		case typePrefix:
			prefix = string(text)
		}
		rest = rest[size:]
	}
	return prefix, script, nil
}
