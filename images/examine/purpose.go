package examine

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// MetalMark keeps plans from advising --for-metal a second time.
const MetalMark = "etc/lpmos/for-metal"

// Purpose is what an image is prepared for. The zero value only adds packages.
type Purpose struct{ Mirror, Split, ForMetal, KernelArgs bool }

// Check refuses a purpose that this system cannot have.
func (s *System) Check(o Purpose) error {
	onBtrfs := slices.IndexFunc(s.Parts, func(p *Volume) bool { return p.Mount != "" && p.FS.Kind == "btrfs" })
	switch {
	case (o.Mirror || o.Split) && onBtrfs >= 0:
		return refuse("--mirror, --split and --var need ext4 or xfs",
			"the %s filesystem is btrfs", cmp.Or(strings.TrimSuffix(s.Parts[onBtrfs].Mount, "/"), "root"))
	case o.Mirror && s.Family == SUSE:
		return fmt.Errorf("the OS is %s, and mirroring requires a Debian- or Red Hat-based distribution", s.Name)
	case (o.Mirror || o.ForMetal) && !s.HasGRUB():
		return errors.New("the bootloader is not GRUB, which is required to set up a mirror or another kernel")
	case o.KernelArgs && !s.HasGRUB():
		return refuse("set the arguments in a --run script", "the bootloader is not GRUB, which --kernel-args requires")
	case o.ForMetal && len(s.GuestFlavours()) > 0 && !s.Has("grub-mkconfig"):
		return errors.New("the image lacks grub-mkconfig, which is required to add a kernel to the boot menu")
	case o.Mirror && !o.ForMetal:
		return s.checkKernels()
	}
	return nil
}

const (
	// A file system with less than MinFree grows by growth, for packages and a larger initramfs.
	MinFree = 256 << 20
	growth  = 512 << 20
	// What a full kernel and all firmware files need free. Those of Ubuntu take about 1 GB.
	KernelFree     = 1536 << 20
	kernelFreeBoot = 512 << 20
)

// BytesWithRoom is the size that its file system needs to take packages, or a kernel.
func (p *Volume) BytesWithRoom(forKernel bool) int64 {
	free := map[string]int64{"/": KernelFree, "/boot": kernelFreeBoot}[p.Mount]
	takesPackages := p.Mount == "/" || p.Mount == "/boot" || p.Mount == "/var"
	switch {
	case forKernel && p.FS.Free < free:
		return (p.FS.Bytes + free - p.FS.Free + growth - 1) / growth * growth
	case takesPackages && p.FS.Free < MinFree:
		const mib = 1 << 20
		return (p.FS.Bytes+mib-1)/mib*mib + growth
	}
	return p.FS.Bytes
}

// GrowMounted has the commands that grow a mounted file system. ext grows before it is mounted.
var GrowMounted = map[string][]string{"xfs": {"xfs_growfs"}, "btrfs": {"btrfs", "filesystem", "resize", "max"}}

// CheckGrowth says why a file system could not grow.
func (s *System) CheckGrowth(p *Volume) error {
	grow := GrowMounted[p.FS.Kind]
	if grow != nil && !s.Has(grow[0]) {
		return fmt.Errorf("%s must be expanded, but the image lacks %s", p.Mount, grow[0])
	}
	return nil
}

// Preparation says what lpmos image prepare would refuse of an image on any host.
func Preparation(image io.ReaderAt, size int64) *wire.Preparation {
	sys, err := Find(io.NewSectionReader(image, 0, size))
	if err != nil {
		return &wire.Preparation{NoPackages: reason(err), NoMetal: reason(err), NoMirror: reason(err)}
	}
	refusal := func(o Purpose) string {
		err := sys.Check(o)
		for _, p := range sys.Parts {
			if p.BytesWithRoom(o.ForMetal) > p.FS.Bytes {
				err = cmp.Or(err, sys.CheckGrowth(p))
			}
		}
		return reason(err)
	}
	return &wire.Preparation{NoPackages: refusal(Purpose{}), NoMetal: refusal(Purpose{ForMetal: true}), NoMirror: refusal(Purpose{Mirror: true}),
		ForMetal: HasFile(sys.Root.Files, MetalMark)}
}
