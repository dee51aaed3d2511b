package osimage

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"os"
	"path/filepath"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
)

const (
	mib   = 1 << 20
	align = 4 * mib // partitions start on chunk boundaries
)

// grubDir is where Debian's grub-pc-bin and grub-efi-amd64-bin have GRUB.
const grubDir = "usr/lib/grub"

// biosSector is the only sector size that a BIOS can boot from.
const biosSector = 512

// grubPrefix is where GRUB finds its configuration: the root partition of the disk it
// was itself loaded from, so that a twin of this disk in the same machine is never
// booted by mistake.
func grubPrefix(root int) string { return fmt.Sprintf("(,gpt%d)/boot/grub", root) }

// diskSpec says how large a disk and its parts are, in bytes.
type diskSpec struct {
	size    int64  // of the whole; a multiple of 4 MiB
	esp     int64  // of the EFI system partition
	fat     int    // its FAT bits with sectors of 512 bytes: 16 or 32
	room    int64  // that each file system leaves free at the end of its partition
	root    string // folder that becomes the root file system
	rootUID string // UUID of the root file system
	signed  bool   // UEFI starts Debian's shim and signed GRUB, which Secure Boot accepts
}

// makeDisk lays out the disk: GRUB for BIOS if one can start it, EFI system partition, root. The
// last 4 MiB hold only the backup GPT.
func (b *builder) makeDisk(ctx context.Context, d diskSpec) error {
	b.logf("writing the disk image (%d MiB)", d.size/mib)
	const biosAt, espAt = align, 2 * align
	rootAt := espAt + d.esp
	if rootAt%align != 0 {
		return fmt.Errorf("the size of the EFI system partition, %d, is not a multiple of 4 MiB", d.esp)
	}
	parts := []disk.Partition{
		{Kind: disk.TypeESP, Unique: b.guid("esp"), Label: "EFI system", Start: espAt, Size: d.esp},
		{Kind: disk.TypeLinux, Unique: b.guid("root"), Label: "root", Start: rootAt, Size: d.size - align - rootAt},
	}
	if b.sector == biosSector {
		parts = slices.Insert(parts, 0, disk.Partition{Kind: disk.TypeBIOSBoot, Unique: b.guid("bios boot"), Label: "BIOS boot", Start: biosAt, Size: align})
	}
	f, err := os.Create(b.image)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Truncate(d.size); err != nil {
		return err
	}
	var bootCode []byte
	if b.sector == biosSector {
		var core []byte
		if bootCode, core, err = b.grubBIOS(ctx, grubPrefix(len(parts)), biosAt/biosSector); err != nil {
			return err
		}
		if len(core) > align {
			return fmt.Errorf("GRUB for BIOS (%d bytes) does not fit in its partition", len(core))
		}
		if _, err := f.WriteAt(core, biosAt); err != nil {
			return err
		}
	}
	if err := disk.WriteGPT(f, d.size, b.sector, b.guid("disk"), bootCode, parts); err != nil {
		return err
	}
	if err := b.makeESP(ctx, len(parts), espAt, d); err != nil {
		return err
	}
	if err := b.makeRoot(ctx, rootAt, parts[len(parts)-1].Size-d.room, d); err != nil {
		return err
	}
	return f.Sync()
}

// grubBIOS makes GRUB for BIOS: the code of the MBR, and the image it loads
// from sector lba. What grub-install would patch into them after asking the
// kernel for the disk is known here beforehand (GRUB 2.06,
// include/grub/i386/pc/boot.h and diskboot.S).
func (b *builder) grubBIOS(ctx context.Context, prefix string, lba uint64) (bootCode, core []byte, err error) {
	_, grub, err := b.packages.Unpack(ctx, "grub-pc-bin")
	if err != nil {
		return nil, nil, err
	}
	path := filepath.Join(b.work, "core.img")
	err = b.tool(ctx, "grub-mkimage", "-O", "i386-pc", "-d", filepath.Join(grub, grubDir, "i386-pc"), "-o", path, "-p", prefix,
		"biosdisk", "part_gpt", "ext2", "normal", "linux", "echo", "test", "configfile", "reboot", "halt")
	if err != nil {
		return nil, nil, err
	}
	if core, err = os.ReadFile(path); err != nil {
		return nil, nil, err
	}
	boot, err := os.ReadFile(filepath.Join(grub, grubDir, "i386-pc", "boot.img"))
	if err != nil {
		return nil, nil, err
	}
	if len(boot) != biosSector || len(core) < 2*biosSector {
		return nil, nil, fmt.Errorf("unexpected GRUB file sizes: boot.img is %d bytes and core.img is %d bytes", len(boot), len(core))
	}
	binary.LittleEndian.PutUint64(boot[0x5c:], lba) // where core.img begins
	// Two NOPs over a jump: some BIOSes boot from the first hard disk (0x80) and
	// say it was a diskette (0x00); boot.img then corrects the number.
	boot[0x66], boot[0x67] = 0x90, 0x90
	// The first sector of core.img loads the others by this list of one block.
	binary.LittleEndian.PutUint64(core[0x1f4:], lba+1)
	return boot[:440], core, nil
}

// makeESP makes the EFI system partition, with a loader that starts the system in partition number root.
func (b *builder) makeESP(ctx context.Context, root int, at int64, d diskSpec) error {
	files := filepath.Join(b.work, "esp")
	addLoader := b.addOwnGRUB
	if d.signed {
		addLoader = b.addSignedGRUB
	}
	if err := addLoader(ctx, files, root); err != nil {
		return err
	}
	volume := fmt.Sprintf("%s@@%d", b.image, at)
	format := []string{"-i", volume, "-T", fmt.Sprint((d.esp - d.room) / b.sector), "-h", "64", "-s", "32",
		"-H", fmt.Sprint(at / b.sector), "-N", b.uuid("esp volume")[:8], "-v", "ESP"}
	switch {
	case b.sector != biosSector:
		// The size is given as log2 minus 7. Too few clusters are left for FAT32.
		format = append(format, "-S", fmt.Sprint(bits.Len64(uint64(b.sector))-1-7), "-c", "1")
	case d.fat == 32:
		// One sector a cluster: 64 MiB have enough clusters for FAT32 only then.
		format = append(format, "-F", "-c", "1")
	}
	if err := b.tool(ctx, "mformat", append(format, "::")...); err != nil {
		return err
	}
	if err := dropInnerTable(b.image, at); err != nil {
		return err
	}
	return b.tool(ctx, "mcopy", "-s", "-i", volume, filepath.Join(files, "EFI"), "::")
}

// dropInnerTable clears the partition table that mformat puts into the boot sector at this byte. On an
// array, Linux would make a partition of it.
func dropInnerTable(image string, at int64) error {
	f, err := os.OpenFile(image, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	const tableAt, tableBytes = 446, 64
	_, err = f.WriteAt(make([]byte, tableBytes), at+tableAt)
	return errors.Join(err, f.Close())
}

// makeRoot makes the root file system from a directory. Features that GRUB 2.06
// cannot read, or that older kernels refuse, are left out.
func (b *builder) makeRoot(ctx context.Context, at, size int64, d diskSpec) error {
	return b.tool(ctx, "mke2fs", "-q", "-F", "-t", "ext4", "-b", "4096", "-L", "root", "-U", d.rootUID, "-m", "1",
		"-O", "^metadata_csum_seed,^orphan_file",
		"-E", fmt.Sprintf("offset=%d,hash_seed=%s,root_owner=0:0,nodiscard", at, d.rootUID),
		"-d", d.root, b.image, fmt.Sprintf("%dk", size/1024))
}

// writeFiles writes small files below a directory.
func writeFiles(root string, files map[string]string) error {
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
