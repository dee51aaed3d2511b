package builder

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/images/initramfs"
)

// Additions are what an operator wants in the boot image.
type Additions struct {
	Kernels  []string // in place of Debian's: names or files of packages, which make at most one for each architecture
	Modules  []string // the name of a module of the kernel, or a module's file
	Firmware []string // a package's name or file, or a directory like /lib/firmware
	// SBATLevels are the dates of levels that shim may set, besides bootimage.SBATLevel.
	SBATLevels []string
}

// None reports whether the boot image is the usual one.
func (a Additions) None() bool { return len(a.Kernels)+len(a.Modules)+len(a.Firmware) == 0 }

// AdditionError says that one of the Additions cannot be used.
type AdditionError struct {
	Kind  string // "kernel", "module" or "firmware"
	Value string
	Err   error
}

func (e *AdditionError) Error() string { return fmt.Sprintf("%s %q: %v", e.Kind, e.Value, e.Err) }
func (e *AdditionError) Unwrap() error { return e.Err }

// packageName is Debian's rule. It keeps options and search patterns away from apt.
var packageName = regexp.MustCompile(`^[a-z0-9][a-z0-9+.-]+$`)

func isDeb(value string) bool { return strings.HasSuffix(value, ".deb") }

// takeKernels unpacks the kernels that were given. The packages of one architecture make one kernel.
func (b *build) takeKernels(ctx context.Context) error {
	b.kernels = map[string]debian.Kernel{}
	packages, values := map[string][]debian.Unpacked{}, map[string][]string{}
	for _, value := range b.more.Kernels {
		unpacked, err := b.unpackKernel(ctx, value)
		if err != nil {
			return &AdditionError{"kernel", value, err}
		}
		arch := unpacked[0].Architecture
		if arch != amd64.debian && arch != arm64.debian {
			return &AdditionError{"kernel", value, fmt.Errorf("unsupported architecture %s; the agent runs on amd64 and arm64", arch)}
		}
		packages[arch] = append(packages[arch], unpacked...)
		values[arch] = append(values[arch], value)
	}
	for arch, unpacked := range packages {
		k, err := b.packages.KernelIn(ctx, unpacked)
		if err != nil {
			return &AdditionError{"kernel", strings.Join(values[arch], ", "), err}
		}
		b.kernels[arch] = k
	}
	return nil
}

func (b *build) unpackKernel(ctx context.Context, value string) ([]debian.Unpacked, error) {
	switch {
	case isDeb(value):
		p, tree, err := b.packages.UnpackFile(ctx, value)
		return []debian.Unpacked{{Package: p, Tree: tree}}, err
	case !packageName.MatchString(value):
		return nil, errors.New("specify a package name, such as linux-image-amd64, or a .deb file")
	case strings.Contains(value, arm64.debian):
		return arm64.from(b.packages).HostFirst().UnpackKernel(ctx, value)
	default:
		return amd64.from(b.packages).HostFirst().UnpackKernel(ctx, value)
	}
}

// takeModules gives each module to the kernels that can load it. One that fits none is an error.
func (b *build) takeModules(kernels []*kernel) error {
	for _, value := range b.more.Modules {
		take := b.takeModuleName
		if strings.Contains(value, "/") || strings.Contains(value, ".ko") {
			take = b.takeModuleFile
		}
		if err := take(value, kernels); err != nil {
			return &AdditionError{"module", value, err}
		}
	}
	return nil
}

func (b *build) takeModuleName(name string, kernels []*kernel) error {
	name = strings.ReplaceAll(name, "-", "_")
	found := false
	for _, k := range kernels {
		if k.modules.Has(name) {
			k.drivers = append(k.drivers, name)
			found = true
		}
	}
	if !found {
		return fmt.Errorf("module not found in kernel %s; specify a name as shown by lsmod, or a .ko file", versions(kernels))
	}
	return nil
}

func (b *build) takeModuleFile(file string, kernels []*kernel) error {
	module, err := initramfs.ReadModule(file)
	if err != nil {
		return err
	}
	for _, k := range kernels {
		if k.Version != module.Kernel {
			continue
		}
		if !module.Signed {
			b.log("warning: module %s is not signed, so machines with Secure Boot will not load it", module.Name)
		}
		k.drivers = append(k.drivers, module.Name)
		k.added = append(k.added, module.Name)
		return k.modules.Add(module)
	}
	return fmt.Errorf("the module was built for kernel %s; rebuild it for %s", module.Kernel, versions(kernels))
}

func versions(kernels []*kernel) string {
	var list []string
	for _, k := range kernels {
		list = append(list, k.Version)
	}
	return strings.Join(list, " or ")
}
