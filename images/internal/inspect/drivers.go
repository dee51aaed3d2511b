package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/bootmenu"
	"github.com/lpmos/lpmos/images/drivers"
)

// drivers says why the kernel's drivers are unchecked, if no partition has listed them.
func (l *inspector) drivers() {
	f := l.facts
	switch {
	case f.Unchecked == "":
	case f.Config == wire.ConfigWindows:
		f.Unchecked = "the OS is not Linux"
	case f.Config.Talos():
		f.Unchecked = "Talos keeps its drivers in the initramfs"
	case l.system == nil:
		f.Unchecked = l.whyNoSystem()
	}
}

// noModules is Unchecked until a list of modules has been found.
const noModules = "no kernel module list was found in the image"

// readKernel notes the newest kernel that has a list of modules, and what it lacks. Of a separate
// /boot, only the kernel's release can be had.
func (l *inspector) readKernel(tree fileTree) {
	f := l.facts
	if f.Unchecked == "" {
		return
	}
	for _, release := range releases(tree, "lib/modules", "") {
		modules, err := modulesIn(tree, "lib/modules/"+release)
		if errors.Is(err, fs.ErrNotExist) { // what a removed kernel has left
			continue
		}
		f.Kernel = disk.Clean(release)
		if err != nil {
			f.Unchecked = disk.Clean("the kernel module list could not be read: " + err.Error())
		} else if len(modules) > 0 {
			l.modules, f.Lacks, f.Unchecked = tree, lacks(modules), ""
		}
		return
	}
	if found := releases(tree, "", "vmlinuz-"); len(found) > 0 {
		f.Kernel = cmp.Or(f.Kernel, disk.Clean(found[0]))
	}
}

// followKernel switches the inspection to the kernel that the bootloader boots, which need not be the newest.
func (l *inspector) followKernel(kernel bootmenu.File) {
	if l.modules == nil {
		return
	}
	head, _ := kernel.Files.ReadFile(kernel.Path, 64<<10) // the path may be a link, but a bzImage names its release
	for _, release := range releases(l.modules, "lib/modules", "") {
		if !strings.HasSuffix(kernel.Path, "-"+release) && !bytes.Contains(head, []byte(release+" (")) {
			continue
		}
		modules, err := modulesIn(l.modules, "lib/modules/"+release)
		if err == nil && len(modules) > 0 {
			l.facts.Kernel, l.facts.Lacks = disk.Clean(release), lacks(modules)
		}
		return
	}
}

// releases returns the releases of kernels that follow a prefix in the names of a folder, the newest first.
func releases(tree fileTree, dir, prefix string) (found []string) {
	for _, name := range namesIn(tree, dir, "") {
		if release, ok := strings.CutPrefix(name, prefix); ok {
			found = append(found, release)
		}
	}
	slices.SortFunc(found, func(a, b string) int {
		if newer(a, b) {
			return -1
		}
		return 1
	})
	return found
}

// module is one of a kernel.
type module struct {
	path    string // below the kernel's folder
	builtIn bool
}

// moduleAt returns the name of the module that a file is, or "".
func moduleAt(path string) string {
	name, _, isModule := strings.Cut(path[strings.LastIndex(path, "/")+1:], ".ko")
	if !isModule {
		return ""
	}
	return wire.ModuleName(name)
}

// modulesIn returns a kernel's modules by name. modules.dep has a line for each, modules.builtin for
// what is in the kernel itself: paths that end in .ko, perhaps with a compression suffix.
func modulesIn(tree fileTree, dir string) (map[string]module, error) {
	modules := map[string]module{}
	for _, file := range []string{"modules.dep", "modules.builtin"} {
		b, err := tree.ReadFile(dir+"/"+file, 8<<20)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(b)) {
			path, _, _ := strings.Cut(strings.TrimSpace(line), ":")
			name := moduleAt(path)
			if name != "" {
				modules[name] = module{path, file == "modules.builtin"}
			}
		}
	}
	return modules, nil
}

// newer compares releases of kernels: numbers as numbers, the rest as text.
func newer(a, b string) bool {
	for a != "" && b != "" {
		na, nb := len(a)-len(strings.TrimLeft(a, "0123456789")), len(b)-len(strings.TrimLeft(b, "0123456789"))
		if na > 0 && nb > 0 {
			x, y := strings.TrimLeft(a[:na], "0"), strings.TrimLeft(b[:nb], "0")
			if c := cmp.Or(cmp.Compare(len(x), len(y)), strings.Compare(x, y)); c != 0 {
				return c > 0
			}
			a, b = a[na:], b[nb:]
			continue
		}
		if a[0] != b[0] {
			return a[0] > b[0]
		}
		a, b = a[1:], b[1:]
	}
	return len(a) > len(b)
}

// lacks returns the server disk and NIC drivers that are missing from modules.
func lacks(modules map[string]module) (out []string) {
	for _, d := range slices.Concat(drivers.Disks, drivers.Cards, drivers.OnlyAMD64) {
		if modules[d].path == "" {
			out = append(out, d)
		}
	}
	slices.Sort(out)
	return out
}
