package inspect

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/drivers"
	"github.com/lpmos/lpmos/images/internal/codec"
)

// Every node stores an image's drivers. These limits are more than twice what Debian's full kernel has.
const (
	maxDrivers     = 2500
	maxPCIPatterns = 25_000
	maxModuleName  = 56 // MODULE_NAME_LEN
	maxModuleBytes = 64 << 20
)

// listDrivers notes which devices the kernel drives. early has the modules of its initramfs.
func (l *inspector) listDrivers(early map[string]bool) {
	if l.modules == nil {
		return
	}
	dir := "lib/modules/" + l.facts.Kernel
	modules, err := modulesIn(l.modules, dir)
	if err != nil {
		return
	}
	aliases, err := l.modules.ReadFile(dir+"/modules.alias", 16<<20)
	if err != nil {
		return
	}
	builtIn, _ := l.modules.ReadFile(dir+"/modules.builtin.modinfo", 8<<20) // since Linux 5.2
	patterns := pciPatterns(string(aliases), string(builtIn))
	ofAgent := slices.Concat(drivers.OfAgent("amd64"), drivers.OfAgent("arm64"))
	var list []wire.Driver
	count := 0
	for _, name := range slices.Sorted(maps.Keys(modules)) {
		isDriver := len(patterns[name]) > 0 || slices.Contains(ofAgent, name) || modules[name].builtIn && strings.Contains(modules[name].path, "drivers/")
		if !isDriver || len(name) > maxModuleName || name != disk.Clean(name) {
			continue
		}
		d := wire.Driver{Name: name, PCI: slices.Compact(slices.Sorted(slices.Values(patterns[name]))), BuiltIn: modules[name].builtIn, InInitramfs: early[name]}
		if drivers.WithFirmware[name] != "" {
			d.LacksFirmware, err = l.lackingFirmware(dir + "/" + modules[drivers.WithFirmware[name]].path)
			d.FirmwareUnchecked = err != nil
		}
		list, count = append(list, d), count+len(d.PCI)
	}
	if len(list) <= maxDrivers && count <= maxPCIPatterns {
		l.facts.Drivers = list
	}
}

// pciAlias matches what do_pci_entry writes (Linux, scripts/mod/file2alias.c).
var pciAlias = lazyregexp.New(strings.NewReplacer("ID", `(?:\*|0000([0-9A-F]{4}))`, "BYTE", `(?:\*|([0-9A-F]{2}))`).
	Replace(`^pci:vIDdIDsvIDsdIDbcBYTEscBYTEiBYTE\*?$`))

// pciPatterns reads modules.alias and modules.builtin.modinfo, and returns wire.Driver.PCI by module.
func pciPatterns(aliases, builtIn string) map[string][]string {
	patterns := map[string][]string{}
	add := func(module, alias string) {
		match := pciAlias.FindStringSubmatch(alias)
		if match == nil {
			return
		}
		pattern := []byte("????:????:????:????:??????")
		for i, at := range []int{0, 5, 10, 15, 20, 22, 24} {
			copy(pattern[at:], strings.ToLower(match[i+1]))
		}
		module = wire.ModuleName(module)
		patterns[module] = append(patterns[module], strings.TrimRight(string(pattern), "?:"))
	}
	for line := range strings.Lines(aliases) {
		words := strings.Fields(line)
		if len(words) == 3 && words[0] == "alias" {
			add(words[2], words[1])
		}
	}
	for field := range strings.SplitSeq(builtIn, "\x00") {
		module, alias, _ := strings.Cut(field, ".alias=")
		add(module, alias)
	}
	return patterns
}

// firmwareField matches a field of a module's section .modinfo.
var firmwareField = lazyregexp.New(`firmware=([\w./+-]{1,100})\x00`)

// lackingFirmware names a file that a module asks for, unless the image has one of them. One is enough because
// drivers also list older versions to fall back on, and distributions pack a driver's files together.
func (l *inspector) lackingFirmware(path string) (file string, err error) {
	content, err := readModule(l.modules, path)
	if err != nil {
		return "", err
	}
	// Linux, Documentation/driver-api/firmware/fw_search_path.rst
	dirs := slices.DeleteFunc([]string{"", "/" + l.facts.Kernel, "/updates", "/updates/" + l.facts.Kernel}, func(dir string) bool {
		_, err := l.modules.ReadFile("lib/firmware"+dir, 1)
		return errors.Is(err, fs.ErrNotExist)
	})
	for _, match := range firmwareField.FindAllSubmatch(content, 12) {
		file = string(match[1])
		for _, dir := range dirs {
			for _, suffix := range []string{"", ".zst", ".xz"} {
				_, err := l.modules.ReadFile("lib/firmware"+dir+"/"+file+suffix, 1)
				if !errors.Is(err, fs.ErrNotExist) {
					return "", err
				}
			}
		}
	}
	return file, nil
}

func readModule(tree fileTree, path string) ([]byte, error) {
	packed, err := tree.ReadFile(path, maxModuleBytes)
	kind := codec.Detect(packed)
	if err != nil || kind == codec.None {
		return packed, err
	}
	r, err := codec.NewReader(bufio.NewReader(bytes.NewReader(packed)), kind)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	return io.ReadAll(io.LimitReader(r, maxModuleBytes))
}
