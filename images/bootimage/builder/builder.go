// Package builder makes the files a netbooting machine is given: Debian's generic kernel, an
// initramfs with the agent as /init and drivers and firmware for common servers, and the loaders: iPXE, and the
// signed ones; the same again for arm64, if its packages are available.
//
// The same packages and the same agent give the same bytes.
package builder

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/images/drivers"
)

// sizeLimit is what a machine fetches of kernel and initramfs together, in bytes:
// firmware loads them into memory, over links as slow as 100 Mbit/s.
const sizeLimit = 32 << 20

// additionsLimit is how much more it may be with Additions.
const additionsLimit = 32 << 20

// loader is what firmware is given, and where Debian has it.
type loader struct{ name, pkg, path string }

// arch is what is made for one architecture.
type arch struct {
	debian         string // its name, which is also Go's
	drivers        []string
	kernel, initrd string // the files
	rescue         string
	packed         bool // the kernel is packed here, since Debian does not
	limit          int  // of kernel and initramfs, in bytes
	loaders        []loader
}

var amd64 = arch{debian: "amd64", drivers: drivers.OfAgent("amd64"), kernel: bootimage.Kernel, initrd: bootimage.Initrd, rescue: bootimage.Rescue, limit: sizeLimit, loaders: []loader{
	{bootimage.Undionly2019, "ipxe", "usr/lib/ipxe/undionly.kpxe"},
	{bootimage.SNPOnly2019, "ipxe", "usr/lib/ipxe/snponly.efi"},
	{bootimage.Shim, "shim-signed", "usr/lib/shim/shimx64.efi.signed"},
	{bootimage.GRUB, "grub-efi-amd64-signed", "usr/lib/grub/x86_64-efi-signed/grubnetx64.efi.signed"},
	{bootimage.Stub, "systemd-boot-efi", "usr/lib/systemd/boot/efi/linuxx64.efi.stub"},
}}

// Debian 12 has no iPXE for arm64. The kernel alone is 42 MiB.
var arm64 = arch{debian: "arm64", drivers: drivers.OfAgent("arm64"), kernel: bootimage.KernelARM64, initrd: bootimage.InitrdARM64, rescue: bootimage.RescueARM64, packed: true, limit: 2 * sizeLimit, loaders: []loader{
	{bootimage.ShimARM64, "shim-signed", "usr/lib/shim/shimaa64.efi.signed"},
	{bootimage.GRUBARM64, "grub-efi-arm64-signed", "usr/lib/grub/arm64-efi-signed/grubnetaa64.efi.signed"},
}}

// Agent returns the agent's static binary for an architecture.
type Agent func(ctx context.Context, arch string) ([]byte, error)

// build is one run of Build.
type build struct {
	packages debian.Cache
	log      func(format string, args ...any)
	agent    Agent
	more     Additions
	x86Only  bool
	kernels  map[string]debian.Kernel // those that were given, by architecture
	firmware []firmwareSource
	set      fileSet
}

// Build gathers every file in memory, then writes them to the directory out; SOURCES.json comes last,
// so that its presence means that the others are whole. Progress goes to packages.Log, which is required.
func Build(ctx context.Context, packages debian.Cache, agent Agent, more Additions, out string) error {
	b := &build{packages: packages, log: packages.Log, agent: agent, more: more}
	return b.run(ctx, out)
}

// BuildX86 is Build without arm64, in half the time.
func BuildX86(ctx context.Context, packages debian.Cache, agent Agent, more Additions, out string) error {
	b := &build{packages: packages, log: packages.Log, agent: agent, more: more, x86Only: true}
	return b.run(ctx, out)
}

func (b *build) run(ctx context.Context, out string) error {
	b.set = fileSet{data: map[string][]byte{}}
	if err := b.takeKernels(ctx); err != nil {
		return err
	}
	newer, err := b.chooseNewer(ctx)
	if err != nil {
		return err
	}
	if err := b.addIPXE(ctx, newer); err != nil {
		return err
	}
	if err := b.fetchFirmware(ctx, newer); err != nil {
		return err
	}
	if err := b.takeFirmware(ctx); err != nil {
		return err
	}
	arches, kernels, err := b.fetchArches(ctx)
	if err != nil {
		return err
	}
	all, err := b.chooseContents(kernels)
	if err != nil {
		return err
	}
	for i, a := range arches {
		if err := b.addAgent(ctx, a, all[i]); err != nil {
			return err
		}
		if err := b.addRescue(ctx, a, kernels[i]); err != nil {
			return err
		}
	}
	if err := addMemtests(ctx, amd64.from(b.packages), &b.set); err != nil {
		return err
	}
	return b.set.write(out)
}

// fetchArches returns the architectures whose packages are available, and the kernel of each.
func (b *build) fetchArches(ctx context.Context) ([]arch, []*kernel, error) {
	x86, err := b.fetch(ctx, amd64)
	if err != nil {
		return nil, nil, err
	}
	if b.x86Only {
		return []arch{amd64}, []*kernel{x86}, nil
	}
	arm, err := b.fetch(ctx, arm64)
	if ctx.Err() != nil {
		return nil, nil, ctx.Err()
	}
	_, wanted := b.kernels[arm64.debian]
	if _, missing := errors.AsType[*unavailable](err); missing && !wanted {
		b.log("warning: this boot image will not support arm64, because the packages are not available: %v", err)
		return []arch{amd64}, []*kernel{x86}, nil
	}
	return []arch{amd64, arm64}, []*kernel{x86, arm}, err
}

// from returns the packages of the architecture.
func (a arch) from(packages debian.Cache) debian.Cache {
	packages.Arch = a.debian
	return packages
}

// unavailable says that a package of an architecture is unavailable.
type unavailable struct{ error }

func (u *unavailable) Unwrap() error { return u.error }

// fetch returns the kernel of an architecture, and adds its loaders, all or none.
func (b *build) fetch(ctx context.Context, a arch) (*kernel, error) {
	b.log("looking up the kernel and bootloaders for %s", a.debian)
	k, err := b.kernelFor(ctx, a)
	if err != nil {
		return nil, err
	}
	own := &fileSet{data: map[string][]byte{}}
	for _, l := range a.loaders {
		p, tree, err := b.packagesFor(ctx, a, l).Unpack(ctx, l.pkg)
		if err != nil {
			return nil, &unavailable{err}
		}
		data, err := os.ReadFile(filepath.Join(tree, l.path))
		if err == nil && filepath.Ext(l.name) == ".zst" {
			data, err = pack(data)
		}
		if err != nil {
			return nil, fmt.Errorf("package %s: %w", l.pkg, err)
		}
		if l.name == bootimage.Shim || l.name == bootimage.ShimARM64 {
			if err := checkSBATLevel(l.name, p.Version, data, b.more.SBATLevels); err != nil {
				return nil, err
			}
		}
		own.add(l.name, data, p)
	}
	maps.Copy(b.set.data, own.data)
	b.set.sources = append(b.set.sources, own.sources...)
	return k, nil
}

// addAgent adds the kernel of an architecture, its initramfs, and the drivers that lie beside it.
func (b *build) addAgent(ctx context.Context, a arch, c contents) error {
	agent, err := b.agent(ctx, a.debian)
	if err != nil {
		return err
	}
	if err := checkAgent(agent, a.debian); err != nil {
		return err
	}
	b.log("packing the agent and its drivers for %s", a.debian)
	k := c.kernel
	fetched, err := b.addFilesystems(k, a.debian)
	if err != nil {
		return err
	}
	initrd, err := c.initrd(agent, fetched)
	if err != nil {
		return err
	}
	parts, err := c.parts()
	if err != nil {
		return err
	}
	limit := a.limit
	if !b.more.None() {
		limit += additionsLimit
	}
	if size := len(k.image) + len(initrd); size > limit {
		return fmt.Errorf("the kernel and initramfs for %s total %d bytes, which exceeds the limit of %d; remove some modules or firmware", a.debian, size, limit)
	}
	b.log("kernel %s: %d bytes; initramfs with %d modules and %d firmware files: %d bytes", k.Version, len(k.image), len(c.modules), len(c.firmware), len(initrd))
	vmlinuz := k.image
	if a.packed {
		vmlinuz, err = pack(vmlinuz)
		if err != nil {
			return err
		}
	}
	b.set.add(a.kernel, vmlinuz, k.Package)
	b.set.add(a.initrd, initrd, k.ModulesPackage, parts...)
	return nil
}

// pack compresses a file reproducibly.
func pack(data []byte) ([]byte, error) {
	zw, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	return zw.EncodeAll(data, nil), nil
}

// fileSet is the files to be written and where they came from.
type fileSet struct {
	data    map[string][]byte
	sources []bootimage.Source
}

func (s *fileSet) add(name string, data []byte, from debian.Package, parts ...bootimage.Part) {
	s.data[name] = data
	s.sources = append(s.sources, bootimage.Source{
		File: name, SHA256: digest(data), Parts: parts,
		Package: from.Name, Version: from.Version, Architecture: from.Architecture, PackageSHA256: from.SHA256,
	})
}

// write writes the files. The list is removed first and comes back last.
func (s *fileSet) write(dir string) error {
	list := filepath.Join(dir, bootimage.Sources)
	if err := os.Remove(list); err != nil && !os.IsNotExist(err) {
		return err
	}
	others := []string{bootimage.RescueARM64, "grubx64.efi", "grubaa64.efi"} // earlier builds did not pack GRUB
	for _, name := range slices.Concat(bootimage.NamesARM64(), bootimage.DriversNames(), others) {
		if _, ok := s.data[name]; ok {
			continue
		}
		if err := os.Remove(filepath.Join(dir, name)); err != nil && !os.IsNotExist(err) {
			return err // a stale file would be embedded unnoticed
		}
	}
	for name, data := range s.data {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o644); err != nil {
			return err
		}
	}
	doc, err := json.MarshalIndent(s.sources, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(list, append(doc, '\n'), 0o644)
}
