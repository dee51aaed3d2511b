package debian

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Kernel is an unpacked kernel package.
type Kernel struct {
	Package Package
	Version string // "6.1.0-56-amd64"
	Image   string // path of vmlinuz
	Modules string // path of …/lib/modules/VERSION, with depmod's lists
}

// Kernel fetches and unpacks a kernel. The name is that of its package, or of one that depends on the
// current version of it, as linux-image-amd64 does.
func (c Cache) Kernel(ctx context.Context, name string) (Kernel, error) {
	p, err := c.Lookup(ctx, name)
	if err != nil {
		return Kernel{}, err
	}
	first, _, _ := strings.Cut(p.Depends, " ")
	if strings.HasPrefix(first, "linux-image-") {
		name = strings.TrimSuffix(first, ",")
	}
	p, tree, err := c.Unpack(ctx, name)
	if err != nil {
		return Kernel{}, err
	}
	return c.KernelIn(ctx, p, tree)
}

// KernelIn finds the kernel in an unpacked package.
func (c Cache) KernelIn(ctx context.Context, p Package, tree string) (Kernel, error) {
	entries, _ := os.ReadDir(filepath.Join(tree, "boot")) // most packages have none
	for _, e := range entries {
		version, ok := strings.CutPrefix(e.Name(), "vmlinuz-")
		if !ok {
			continue
		}
		modules, err := c.listModules(ctx, tree, version)
		if err != nil {
			return Kernel{}, fmt.Errorf("package %s: %w", p.Name, err)
		}
		return Kernel{Package: p, Version: version, Image: filepath.Join(tree, "boot", e.Name()), Modules: modules}, nil
	}
	return Kernel{}, fmt.Errorf("package %s contains no kernel (boot/vmlinuz-VERSION)", p.Name)
}

// listModules returns the directory of a kernel's modules, and has depmod list them once.
func (c Cache) listModules(ctx context.Context, tree, version string) (string, error) {
	for _, base := range []string{tree, filepath.Join(tree, "usr")} { // the latter since Debian 13
		dir := filepath.Join(base, "lib", "modules", version)
		if _, err := os.Stat(dir); err != nil {
			continue
		}
		if _, err := os.Stat(filepath.Join(dir, "modules.dep")); err == nil {
			return dir, nil
		}
		c.log("listing the modules of kernel %s", version)
		depmod, err := c.Tool(ctx, "depmod", "-b", base, version)
		if err != nil {
			return "", err
		}
		if _, err := output(depmod); err != nil {
			return "", fmt.Errorf("failed to list kernel modules: %w", err)
		}
		return dir, nil
	}
	return "", fmt.Errorf("contains kernel %s without its modules; both must be in the same package", version)
}

// UnpacksModules reports whether the kernel takes modules that are packed with xz.
func (k Kernel) UnpacksModules() bool {
	config, _ := os.ReadFile(filepath.Join(filepath.Dir(k.Image), "config-"+k.Version)) // if unknown, it does not
	has := func(option string) bool { return strings.Contains(string(config), "\n"+option+"=y\n") }
	return has("CONFIG_MODULE_DECOMPRESS") && has("CONFIG_MODULE_COMPRESS_XZ")
}
