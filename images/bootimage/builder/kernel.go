package builder

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/images/efi"
	"github.com/lpmos/lpmos/images/initramfs"
)

// series is the version of Linux that the lists of drivers are written for. Debian 12 has it, signed, in
// bookworm-security. The cloud kernel is smaller but has no drivers for real machines.
const series = "6.12"

// kernel is the agent's kernel for one architecture.
type kernel struct {
	debian.Kernel
	image   []byte
	modules *initramfs.Modules
	drivers []string // patterns of the modules that the initramfs gets
	added   []string // names of those among them that were given as files
}

// kernelFor returns the kernel that was given for an architecture, or else Debian's.
func (b *build) kernelFor(ctx context.Context, a arch) (*kernel, error) {
	if given, ok := b.kernels[a.debian]; ok {
		return b.openOther(given, a)
	}
	packages := a.from(b.packages)
	name := "linux-image-" + series + "-" + a.debian
	_, missing := packages.Lookup(ctx, name)
	if missing != nil {
		name = "linux-image-" + a.debian
	}
	k, err := packages.Kernel(ctx, name)
	if err != nil {
		return nil, &unavailable{err}
	}
	if missing != nil {
		b.log("warning: the mirror does not have Linux %s for %s, so the agent will use %s, which lacks drivers for recent hardware; set LPMOS_DEBIAN_SECURITY_MIRROR to a bookworm-security mirror and build again",
			series, a.debian, k.Version)
		return b.openOther(k, a)
	}
	return openKernel(k, a)
}

func openKernel(k debian.Kernel, a arch) (*kernel, error) {
	image, err := os.ReadFile(k.Image)
	if err != nil {
		return nil, err
	}
	modules, err := initramfs.Open(k.Modules)
	if err != nil {
		return nil, err
	}
	modules.KeepXZ = k.UnpacksModules()
	return &kernel{Kernel: k, image: image, modules: modules, drivers: slices.Clone(a.drivers)}, nil
}

// openOther opens a kernel that the lists were not written for, and says what it lacks.
func (b *build) openOther(other debian.Kernel, a arch) (*kernel, error) {
	k, err := openKernel(other, a)
	if err != nil {
		return nil, err
	}
	program, err := efi.Read(bytes.NewReader(k.image), int64(len(k.image)))
	if err != nil {
		return nil, fmt.Errorf("kernel %s cannot boot on UEFI (CONFIG_EFI_STUB is required): %w", k.Version, err)
	}
	if len(program.SignedBy) == 0 {
		b.log("warning: kernel %s is not signed, so machines with Secure Boot will not boot it", k.Version)
	}
	var lacks []string
	k.drivers = nil
	for _, driver := range a.drivers {
		if k.modules.Has(driver) {
			k.drivers = append(k.drivers, driver)
		} else {
			lacks = append(lacks, driver)
		}
	}
	if len(lacks) > 0 {
		b.log("warning: kernel %s lacks these drivers: %s", k.Version, strings.Join(lacks, ", "))
	}
	return k, nil
}
