package debian

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Kernel is an unpacked kernel. Since Linux 6.19, Debian splits one into linux-binary, linux-modules and linux-base.
type Kernel struct {
	Package        Package // that has vmlinuz
	ModulesPackage Package
	Version        string // "6.1.0-56-amd64"
	Image          string // path of vmlinuz
	Modules        string // path of …/lib/modules/VERSION
}

// Unpacked is a package and the directory with its files.
type Unpacked struct {
	Package
	Tree string
}

// Kernel fetches and unpacks a kernel. The name is that of its package, or of one that depends on the
// current version of it, as linux-image-amd64 does.
func (c Cache) Kernel(ctx context.Context, name string) (Kernel, error) {
	packages, err := c.UnpackKernel(ctx, name)
	if err != nil {
		return Kernel{}, err
	}
	return c.KernelIn(ctx, packages)
}

// kernelPart matches a dependency on another package of a kernel, with its exact version if there is one.
var kernelPart = regexp.MustCompile(`(?:^|, )(linux-(?:image|binary|modules|base)-[a-z0-9+.-]+)(?: \(= ([^)]+)\))?`)

// UnpackKernel unpacks a package and the kernel packages that it depends on.
func (c Cache) UnpackKernel(ctx context.Context, name string) ([]Unpacked, error) {
	var packages []Unpacked
	wanted := []string{name}
	for i := 0; i < len(wanted); i++ {
		p, tree, err := c.Unpack(ctx, wanted[i])
		if err != nil {
			return nil, err
		}
		packages = append(packages, Unpacked{p, tree})
		for _, match := range kernelPart.FindAllStringSubmatch(p.Depends, -1) {
			part := strings.TrimSuffix(match[1]+"="+match[2], "=")
			if !slices.Contains(wanted, part) {
				wanted = append(wanted, part)
			}
		}
	}
	return packages, nil
}

// KernelIn puts a kernel together from its packages. It ignores those without kernel files, such as metapackages.
func (c Cache) KernelIn(ctx context.Context, packages []Unpacked) (Kernel, error) {
	k, err := findImage(packages)
	if err != nil {
		return Kernel{}, err
	}
	var parts []Unpacked // with files in the directory of the modules
	hasList := false
	for _, p := range packages {
		if firstMatch(p.Tree, "lib/modules/*") == "" {
			continue
		}
		dir := "lib/modules/" + k.Version
		if p.Version != k.Package.Version || firstMatch(p.Tree, dir) == "" {
			return Kernel{}, fmt.Errorf("package %s %s does not belong to %s %s; specify packages of the same kernel version",
				p.Name, p.Version, k.Package.Name, k.Package.Version)
		}
		parts = append(parts, p)
		hasList = hasList || firstMatch(p.Tree, dir+"/modules.builtin") != ""
		if firstMatch(p.Tree, dir+"/kernel") != "" {
			k.ModulesPackage = p.Package
		}
	}
	switch {
	case k.ModulesPackage.Name == "":
		return Kernel{}, fmt.Errorf("package %s contains kernel %s without its modules; also specify linux-modules-%[2]s", k.Package.Name, k.Version)
	case !hasList:
		return Kernel{}, fmt.Errorf("no package has modules.builtin of kernel %s; also specify linux-base-%[1]s", k.Version)
	}
	tree, err := c.merge(ctx, parts)
	if err != nil {
		return Kernel{}, err
	}
	k.Modules = firstMatch(tree, "lib/modules/"+k.Version)
	return k, nil
}

// findImage finds the one vmlinuz among packages.
func findImage(packages []Unpacked) (k Kernel, _ error) {
	for _, p := range packages {
		image := firstMatch(p.Tree, "boot/vmlinuz-*")
		version := strings.TrimPrefix(filepath.Base(image), "vmlinuz-")
		if image == "" {
			image = firstMatch(p.Tree, "lib/modules/*/vmlinuz")
			version = filepath.Base(filepath.Dir(image))
		}
		switch {
		case image == "":
		case k.Image != "" && p.SHA256 != k.Package.SHA256:
			return Kernel{}, fmt.Errorf("%s and %s both contain a kernel; specify only one kernel per architecture", k.Package.Name, p.Name)
		default:
			k = Kernel{Package: p.Package, Version: version, Image: image}
		}
	}
	if k.Image == "" {
		return Kernel{}, fmt.Errorf("package %s contains no kernel; for a split kernel, specify its linux-binary, linux-modules and linux-base packages", packages[0].Name)
	}
	return k, nil
}

// firstMatch returns the first path in a tree that matches a pattern, or "". Since Debian 13, lib is below usr.
func firstMatch(tree, pattern string) string {
	for _, prefix := range []string{"", "usr/"} {
		matches, _ := fs.Glob(os.DirFS(tree), prefix+pattern) // a malformed pattern matches nothing
		if len(matches) > 0 {
			return filepath.Join(tree, matches[0])
		}
	}
	return ""
}

// merge returns one tree with the files of all packages.
func (c Cache) merge(ctx context.Context, packages []Unpacked) (string, error) {
	if len(packages) == 1 {
		return packages[0].Tree, nil
	}
	var sums []string
	args := []string{"-a", "--remove-destination", "--"}
	for _, p := range packages {
		sums = append(sums, p.SHA256[:16])
		args = append(args, p.Tree+"/.")
	}
	slices.Sort(sums)
	dir := filepath.Join(c.Dir, "kernel_"+strings.Join(slices.Compact(sums), "_"))
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	work, err := c.workDir()
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(work) }()
	if _, err := run(ctx, "", "cp", append(args, work)...); err != nil {
		return "", fmt.Errorf("package cache: %w", err)
	}
	return dir, publish(work, dir)
}

// UnpacksModules reports whether the kernel takes modules that are packed with xz.
func (k Kernel) UnpacksModules() bool {
	config, err := os.ReadFile(filepath.Join(filepath.Dir(k.Image), "config-"+k.Version))
	if err != nil {
		config, _ = os.ReadFile(filepath.Join(k.Modules, "config")) // if unknown, it does not
	}
	has := func(option string) bool { return strings.Contains(string(config), "\n"+option+"=y\n") }
	return has("CONFIG_MODULE_DECOMPRESS") && has("CONFIG_MODULE_COMPRESS_XZ")
}
