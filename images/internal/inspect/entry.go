package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/bootmenu"
	"github.com/lpmos/lpmos/images/rootfs"
)

// bootEntry records the image's default boot entry and that entry's drivers. It returns only image store errors.
func (l *inspector) bootEntry(arch string) error {
	// This has a budget of its own, so that a system with many files does not use it up beforehand.
	budget := &rootfs.Budget{R: l.r}
	img := bootmenu.Image{Arch: cmp.Or(arch, "amd64"), Bytes: budget, Volumes: l.volumes(budget)}
	esp, loader := uefiLoader(img)
	if esp != nil {
		l.facts.LoaderSigners = signersOf(budget, bootmenu.File{Volume: esp, Files: esp.Files, Path: strings.ReplaceAll(loader.Path, `\`, "/")})
	}
	entry, err := l.defaultEntry(img, esp, loader)
	if err == nil {
		l.followKernel(entry.Kernel)
		l.listDrivers(l.readInitramfs(entry.Initrds))
		l.facts.Entry, err = locateEntry(img, entry)
	} else {
		l.listDrivers(l.findInitramfs(img.Volumes))
	}
	if err != nil {
		l.facts.NoEntry = disk.Clean(err.Error())
	}
	return budget.Err()
}

// defaultEntry returns what every kind of firmware that can start the image arrives at.
func (l *inspector) defaultEntry(img bootmenu.Image, esp *bootmenu.Volume, loader disk.Loader) (bootmenu.Entry, error) {
	if err := l.needsItsLoader(); err != nil {
		return bootmenu.Entry{}, err
	}
	f := l.facts
	switch {
	case !f.BIOS && !f.UEFI:
		return bootmenu.Entry{}, errors.New("the image has no bootloader")
	case !f.UEFI:
		return bootmenu.OnBIOS(img)
	case esp == nil:
		return bootmenu.Entry{}, errors.New("the image has no readable EFI system partition")
	}
	entry, err := bootmenu.OnUEFI(img, esp, loader)
	if err != nil || !f.BIOS {
		return entry, err
	}
	onBIOS, err := bootmenu.OnBIOS(img)
	if err == nil && !onBIOS.Same(entry) {
		err = errors.New("the kernel, initramfs or kernel command line differs between BIOS and UEFI")
	}
	return entry, err
}

// needsItsLoader returns why the OS cannot boot without its bootloader, regardless of the boot menu, or nil.
func (l *inspector) needsItsLoader() error {
	bsd := slices.ContainsFunc(l.facts.Partitions, func(p wire.Partition) bool { return strings.Contains(p.Type, "BSD") })
	switch {
	case l.setup == "Ignition":
		return errors.New("the image uses Ignition, which relies on the bootloader to signal the first boot")
	case l.setup == "Talos":
		return errors.New("the image is Talos, which must boot through its own bootloader")
	case l.facts.Config == wire.ConfigWindows:
		return errors.New("the OS is Windows")
	case bsd && l.system == nil:
		return errors.New("the OS is BSD")
	}
	return nil
}

// uefiLoader returns the partition and the bootloader that the agent's UEFI boot entry points to. The partition is nil
// if there is none.
func uefiLoader(img bootmenu.Image) (*bootmenu.Volume, disk.Loader) {
	i := slices.IndexFunc(img.Volumes, func(v *bootmenu.Volume) bool { return v.ESP })
	if i < 0 {
		return nil, disk.Loader{}
	}
	fat, isFAT := img.Volumes[i].Files.(*disk.FAT)
	if !isFAT {
		return nil, disk.Loader{}
	}
	return img.Volumes[i], fat.Loader(img.Arch)
}

// typeXBOOTLDR is the partition type of the Boot Loader Specification's second partition.
const typeXBOOTLDR = "bc13c2ff-59e6-4262-a352-b275fd6f7172"

// volumes opens the partitions and logical volumes.
func (l *inspector) volumes(image io.ReaderAt) (list []*bootmenu.Volume) {
	scheme := map[string]string{"gpt": "gpt", "mbr": "msdos"}[l.table.Kind]
	for _, p := range l.table.Partitions {
		if p.Extended() || p.Lost() {
			continue
		}
		v, kind := openVolume(fmt.Sprintf("hd0,%s%d", scheme, p.Number), io.NewSectionReader(image, p.Start, p.Size))
		v.ESP, v.XBOOTLDR = p.ESP(), p.Kind.String() == typeXBOOTLDR
		list = append(list, v)
		if kind != "lvm2" {
			continue
		}
		logical, err := rootfs.LogicalVolumes(v.Bytes)
		v.Unread = err != nil || len(list)+len(logical) > maxPartitions // each keeps its first bytes in memory
		if v.Unread {
			continue
		}
		for _, lv := range logical {
			inner, _ := openVolume("lvm/"+lv.Name, lv.SectionReader)
			list = append(list, inner)
		}
	}
	return list
}

func openVolume(device string, r *io.SectionReader) (v *bootmenu.Volume, kind string) {
	raw := disk.Open(r, 0, r.Size())
	kind, label := raw.Identify()
	v = &bootmenu.Volume{Device: device, UUID: raw.UUID(kind), Label: label, Bytes: r}
	switch kind {
	case "", "swap", "lvm2":
		return v, kind
	case "vfat":
		fat, err := raw.FAT()
		if err == nil {
			v.Files = fat
		}
	default:
		trees, _ := openTrees(kind, r) // without any it is unread
		if len(trees) > 0 {            // btrfs has its default subvolume first, and its top last
			v.Files, _ = trees[len(trees)-1].(bootmenu.Files)
		}
		if len(trees) > 0 && kind == "btrfs" {
			v.Subvolume, _ = trees[0].(bootmenu.Files)
		}
	}
	v.Unread = v.Files == nil
	return v, kind
}
