package bootmenu

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// systemdBoot returns the default entry of systemd-boot (loader.conf(5), and the Boot Loader Specification).
func systemdBoot(img Image, esp *Volume) (Entry, error) {
	text, err := File{esp, esp.Files, "/loader/loader.conf"}.text()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Entry{}, err
	}
	conf := parseEntry(text)
	if conf.value("timeout") == "menu-force" {
		return Entry{}, errWaits
	}
	var entries []entryFile
	for _, v := range img.Volumes {
		if v != esp && !v.XBOOTLDR {
			continue
		}
		found, err := systemdEntries(v, img.Arch)
		if err != nil {
			return Entry{}, err
		}
		entries = append(entries, found...)
	}
	if len(entries) == 0 {
		return Entry{}, errors.New("systemd-boot has no entries")
	}
	slices.SortStableFunc(entries, compareEntries)
	// Early versions match the pattern with the name alone, and later ones with its suffix.
	pattern := strings.ToLower(unquoted(conf.value("default")))
	with, without := firstMatch(entries, pattern, ".conf"), firstMatch(entries, pattern, "")
	if strings.HasPrefix(pattern, "auto-") || (without >= 0 && without != max(with, 0)) {
		return Entry{}, fmt.Errorf("the systemd-boot default %.40q is ambiguous", pattern)
	}
	return systemdEntry(entries[max(with, 0)])
}

func firstMatch(entries []entryFile, pattern, suffix string) int {
	return slices.IndexFunc(entries, func(e entryFile) bool {
		matches, _ := path.Match(pattern, strings.ToLower(e.name)+suffix) // a bad pattern matches nothing
		return matches
	})
}

// bootCounter matches the suffix of an entry that systemd-boot renames on each boot attempt.
var bootCounter = lazyregexp.New(`\+\d+(-\d+)?$`)

// systemdEntries returns the entries of a partition that the menu shows.
func systemdEntries(v *Volume, arch string) (shown []entryFile, err error) {
	if _, isFAT := v.Files.(*disk.FAT); v.XBOOTLDR && !isFAT {
		return nil, errors.New("the XBOOTLDR partition uses a filesystem that some firmware cannot read")
	}
	top := File{v, v.Files, "/"}
	unified, err := namesIn(top.in("EFI/Linux"), ".efi")
	if len(unified) > 0 || err != nil {
		return nil, cmp.Or(err, errUKI)
	}
	entries, err := readEntries(top.in("loader/entries"), File.text)
	for _, e := range entries {
		if bootCounter.MatchString(e.name) {
			return nil, errors.New("a systemd-boot entry uses boot counting")
		}
		program := cmp.Or(e.value("linux"), e.value("efi"), e.value("uki"))
		fits := e.value("architecture") == "" || strings.EqualFold(e.value("architecture"), disk.LoaderSuffix(arch))
		if fits && program != "" && !strings.HasPrefix(e.name, "auto-") && e.file(program).exists() {
			shown = append(shown, e)
		}
	}
	return shown, err
}

// file finds a file that an entry names, on the entry's own partition.
func (e entryFile) file(name string) File {
	return File{e.folder.Volume, e.folder.Files, path.Join("/", strings.ReplaceAll(unquoted(name), `\`, "/"))}
}

func unquoted(value string) string {
	if len(value) >= 2 && value[0] == '"' && value[len(value)-1] == '"' {
		return value[1 : len(value)-1]
	}
	return value
}

// compareEntries is the order of the menu.
func compareEntries(a, b entryFile) int {
	byName := compareVersions(strings.ToLower(b.name)+".conf", strings.ToLower(a.name)+".conf")
	keyA, keyB := a.value("sort-key"), b.value("sort-key")
	switch {
	case keyA == "" && keyB == "":
		return byName
	case keyA == "":
		return 1
	case keyB == "":
		return -1
	}
	return cmp.Or(cmp.Compare(keyA, keyB), cmp.Compare(a.value("machine-id"), b.value("machine-id")),
		compareVersions(b.value("version"), a.value("version")), byName)
}

// systemdEntry converts an entry file to an Entry. It omits the initrd= option that systemd-boot adds, which only the
// kernel's EFI stub reads.
func systemdEntry(e entryFile) (Entry, error) {
	var options []string
	for _, value := range e.values["options"] {
		options = append(options, unquoted(value))
	}
	entry := Entry{Kernel: e.file(e.value("linux")), Args: strings.Join(options, " ")}
	switch {
	case e.value("efi")+e.value("uki") != "":
		return Entry{}, errUKI
	case e.value("devicetree") != "":
		return Entry{}, errDeviceTree
	case strings.Contains(" "+entry.Args, " initrd="):
		return Entry{}, errors.New("the kernel loads the initramfs itself (initrd=)")
	case len(e.values["initrd"]) > maxInitrds:
		return Entry{}, errInitrds
	}
	for _, name := range e.values["initrd"] {
		entry.Initrds = append(entry.Initrds, e.file(name))
	}
	return entry, nil
}
