package inspect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// loaders lists the architectures (GOARCH) for which an image has UEFI bootloaders.
type loaders struct {
	fallback []string // in \EFI\BOOT, where firmware looks by itself
	vendor   []string // in the other folders of \EFI
	windows  bool
}

// loaderEndings maps bootloader file name suffixes to architectures (UEFI 2.10, table 3.4).
var loaderEndings = map[string]string{"X64.EFI": "amd64", "AA64.EFI": "arm64", "RISCV64.EFI": "riscv64", "LOONGARCH64.EFI": "loong64"}

// readLoaders looks for UEFI bootloaders on a partition. Firmware finds them on any FAT volume.
func (l *inspector) readLoaders(p disk.Partition, v *disk.Volume) {
	f, err := v.FAT()
	if err != nil {
		l.facts.UEFI = l.facts.UEFI || p.ESP() // its type is all there is to go by
		return
	}
	for _, dir := range namesIn(f, "EFI", "") {
		if strings.HasPrefix(dir, ".") {
			continue
		}
		l.loaders.windows = l.loaders.windows || strings.EqualFold(dir, "Microsoft")
		for _, name := range namesIn(f, "EFI/"+dir, "") {
			l.noteLoader(p, strings.ToUpper(dir), strings.ToUpper(name))
		}
	}
	l.facts.UEFI = l.facts.UEFI || l.loaders.windows
	if hasFile(f, "flatcar/first_boot") {
		l.setup = "Ignition"
	}
	// The kernel line lies near the start of a unified kernel image.
	if kernels := namesIn(f, "EFI/Linux", ".efi"); len(kernels) > 0 {
		b, _ := f.ReadFile("EFI/Linux/"+kernels[0], 4<<20)
		l.noteWords(b)
		l.noteRoot(b)
	}
	l.readMenus(f)
}

func (l *inspector) noteLoader(p disk.Partition, dir, name string) {
	fallback := dir == "BOOT" && strings.HasPrefix(name, "BOOT")
	if !strings.HasSuffix(name, ".EFI") || (!fallback && !p.ESP()) {
		return
	}
	l.facts.UEFI = true
	for ending, arch := range loaderEndings {
		switch {
		case !strings.HasSuffix(name, ending):
		case fallback:
			l.loaders.fallback = append(l.loaders.fallback, arch)
		default:
			l.loaders.vendor = append(l.loaders.vendor, arch)
		}
	}
}

// readMenus notes what the boot menus of a root, a /boot or an ESP tell the kernel.
func (l *inspector) readMenus(tree fileTree) {
	for _, dir := range []string{"", "boot/"} {
		paths := []string{"grub/grub.cfg", "grub2/grub.cfg"}
		for _, name := range namesIn(tree, dir+"loader/entries", ".conf") {
			paths = append(paths, "loader/entries/"+name)
		}
		for _, path := range paths {
			b, _ := tree.ReadFile(dir+path, 256<<10) // most do not exist
			l.noteWords(b)
			l.noteRoot(b)
		}
		b, _ := tree.ReadFile(dir+"grub2/grubenv", 4<<10) // Red Hat 8 keeps the kernel line there
		l.noteRoot(b)
	}
}

// setupWord matches the words of a kernel line that decide how a system is configured, outside comments.
var setupWord = lazyregexp.New(`(?m)^[ \t]*#.*|\b(talos\.platform|cloud-init|ds)=[A-Za-z0-9-]{1,32}`)

func (l *inspector) noteWords(menu []byte) {
	for _, word := range setupWord.FindAll(menu, 4096) {
		if !slices.Contains(word, '#') && len(l.words) < maxListed {
			l.words = append(l.words, string(word))
		}
	}
}

// kernelArg returns the value of one of the setupWords in the first menu entry that has it.
func (l *inspector) kernelArg(name string) string {
	for _, word := range l.words {
		if value, ok := strings.CutPrefix(word, name+"="); ok {
			return value
		}
	}
	return ""
}

// arch is the processor (GOARCH) that the image is for; empty if nothing says so, or if it serves several.
// Loaders decide before the types of partitions, since some builders use one layout for every processor.
// For the same reason the code in the first sector says nothing.
func (l *inspector) arch() string {
	var byRoot, byBIOS []string
	for _, p := range l.table.Partitions {
		switch p.Kind.String() {
		case "4f68bce3-e8cd-4db1-96e7-fbcaf984b709", "8484680c-9521-48c6-9c11-b0720656f69e": // root, usr
			byRoot = append(byRoot, "amd64")
		case "b921b045-1df0-41c3-af44-4c6f280d3fae", "b0e01050-ee5f-4390-949a-9101b17104e9":
			byRoot = append(byRoot, "arm64")
		case disk.TypeBIOSBoot.String():
			byBIOS = append(byBIOS, "amd64")
		}
	}
	byLoader := l.loaders.fallback
	if len(byLoader) == 0 {
		byLoader = l.loaders.vendor
	}
	if len(byLoader)+len(byRoot) == 0 {
		return theOne(byBIOS)
	}
	return cmp.Or(theOne(byLoader), theOne(byRoot))
}

// theOne returns the value that all of the list agree on, or "".
func theOne(list []string) string {
	if len(slices.Compact(slices.Clone(list))) != 1 {
		return ""
	}
	return list[0]
}
