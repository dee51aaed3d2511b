package bootmenu

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/pefile"
)

// Chain is the EFI programs that run between the firmware and the OS. Its fields are those of wire.BootChain.
type Chain struct {
	Bootloaders []File
	Kernels     []File // none if the last bootloader is a unified kernel image
	NeedsShim   bool
	Missing     string
}

// maxKernels is the number of candidates that a chain may have.
const maxKernels = 4

// ChainOnUEFI follows a bootloader on the EFI system partition. With an error, it returns the links found so far.
func ChainOnUEFI(img Image, esp *Volume, loader disk.Loader) (chain Chain, err error) {
	file := File{esp, esp.Files, strings.ReplaceAll(loader.Path, `\`, "/")}
	first, err := file.Files.ReadFile(file.Path, maxLoader)
	if err != nil {
		return chain, fmt.Errorf("cannot read %s: %w", file.Path, err)
	}
	chain.Bootloaders = []File{file}
	if strings.TrimSpace(loader.Args) != "" {
		return chain, errors.New("the bootloader is started with arguments")
	}
	sections := pefile.Sections(first)
	chain.NeedsShim = sections["mods"] != nil
	if sections[".vendor_cert"] != nil {
		file, err = secondStage(file, first, img.Arch)
		if err != nil {
			return chain, err
		}
		if !file.exists() {
			chain.Missing = file.Path
			return chain, nil
		}
		chain.Bootloaders = append(chain.Bootloaders, file)
		sections, err = sectionsOf(file)
		if err != nil {
			return chain, err
		}
	}
	chain.Kernels, err = kernelsOf(img, file, sections)
	return chain, err
}

// secondStage returns the file that a shim starts, which may not exist. Its name is compiled into shim.
func secondStage(shim File, contents []byte, arch string) (File, error) {
	suffix := disk.LoaderSuffix(arch) + ".efi"
	if strings.HasPrefix(strings.ToUpper(shim.Path), "/EFI/BOOT/") && shim.in("../fb"+suffix).exists() {
		return File{}, errors.New("shim runs the fallback program, and no BOOT.CSV specifies a bootloader")
	}
	neighbours, err := namesIn(shim.in(".."), ".efi")
	if err != nil {
		return File{}, err
	}
	for _, name := range neighbours {
		lower := strings.ToLower(name)
		if strings.HasPrefix(lower, "revocations") || strings.HasPrefix(lower, "shim_certificate") {
			return File{}, fmt.Errorf("shim loads additional keys or revocations from %s", name)
		}
	}
	for _, name := range []string{"grub" + suffix, "grub.efi", "systemd-boot" + suffix} {
		inUTF16 := strings.Join(strings.Split(name, ""), "\x00")
		if bytes.Contains(contents, []byte(inUTF16)) {
			return shim.in("../" + name), nil
		}
	}
	return File{}, errors.New("shim loads an unknown bootloader")
}

func kernelsOf(img Image, loader File, sections map[string][]byte) ([]File, error) {
	if sections[".linux"] != nil {
		return nil, nil
	}
	entry, err := followLoader(img, loader, sections)
	switch {
	case err == nil:
		return []File{entry.Kernel}, nil
	case errors.Is(err, errUKI):
		return systemdCandidates(img, loader.Volume)
	}
	return nil, err
}

// systemdCandidates returns every kernel in a systemd-boot menu that has unified kernel images.
func systemdCandidates(img Image, esp *Volume) (kernels []File, err error) {
	for _, v := range img.Volumes {
		if v != esp && !v.XBOOTLDR {
			continue
		}
		found, err := systemdKernels(File{v, v.Files, "/"})
		if err != nil {
			return nil, err
		}
		kernels = append(kernels, found...)
	}
	if len(kernels) == 0 || len(kernels) > maxKernels {
		return nil, fmt.Errorf("systemd-boot lists %d kernels, but only 1 to %d can be checked", len(kernels), maxKernels)
	}
	return kernels, nil
}

func systemdKernels(top File) (kernels []File, err error) {
	names, err := namesIn(top.in("EFI/Linux"), ".efi")
	if err != nil {
		return nil, err
	}
	entries, err := readEntries(top.in("loader/entries"), File.text)
	if err != nil {
		return nil, err
	}
	var unified []File
	for _, name := range names {
		unified = append(unified, top.in("EFI/Linux/"+name))
	}
	for _, e := range entries {
		kernels = e.appendFile(kernels, "linux")
		unified = e.appendFile(unified, "uki")
		unified = e.appendFile(unified, "efi")
	}
	for _, file := range unified {
		header, err := file.Files.ReadFile(file.Path, pefile.HeaderBytes)
		if err != nil || pefile.Sections(header)[".linux"] == nil {
			return nil, fmt.Errorf("systemd-boot lists %s, which is not a unified kernel image", file.Path)
		}
	}
	return append(kernels, unified...), nil
}

// appendFile adds the file that a key of the entry names, if it exists and is not listed yet.
func (e entryFile) appendFile(files []File, key string) []File {
	file := e.file(e.value(key))
	if e.value(key) == "" || !file.exists() || slices.ContainsFunc(files, file.same) {
		return files
	}
	return append(files, file)
}
