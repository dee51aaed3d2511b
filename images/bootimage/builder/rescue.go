package builder

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/images/initramfs"
)

// rescueInit is the first process of the rescue system, udhcpcScript what sets an address
// there.
var (
	//go:embed rescue.sh
	rescueInit []byte
	//go:embed udhcpc.sh
	udhcpcScript []byte
)

// memtests are Memtest86+ for each firmware.
var memtests = []struct{ name, path string }{
	{bootimage.MemtestBIOS, "boot/memtest86+x64.bin"},
	{bootimage.MemtestUEFI, "boot/memtest86+x64.efi"},
}

func addMemtests(ctx context.Context, packages debian.Cache, set *fileSet) error {
	p, tree, err := packages.Unpack(ctx, "memtest86+")
	if err != nil {
		return err
	}
	for _, m := range memtests {
		data, err := os.ReadFile(filepath.Join(tree, m.path))
		if err != nil {
			return fmt.Errorf("package memtest86+: %w", err)
		}
		set.add(m.name, data, p)
	}
	return nil
}

// rescueModules are what its tools and mount need beside the agent's drivers.
var rescueModules = []string{
	"dm_mod", "dm_snapshot", "dm_raid", "raid0", "raid1", "raid10", "raid456", "ext4", "xfs",
	"dm_crypt", "ecb", "xts", "aes_generic", "aesni_intel", "aes_ce_blk",
}

// addRescue adds what is laid over the agent's initramfs, whose drivers it uses.
func (b *build) addRescue(ctx context.Context, a arch, k *kernel) error {
	b.log("packing the rescue system for %s", a.debian)
	p, tree, err := a.from(b.packages).Unpack(ctx, "busybox-static")
	if err != nil {
		return err
	}
	busybox, err := os.ReadFile(filepath.Join(tree, "bin/busybox"))
	if err != nil {
		return fmt.Errorf("package busybox-static: %w", err)
	}
	archive := initramfs.New()
	archive.File("bin/busybox", 0o755, busybox)
	archive.File("rescue", 0o755, rescueInit)
	archive.File("usr/share/udhcpc/default.script", 0o755, udhcpcScript)
	parts, err := addTools(ctx, a.from(b.packages), archive)
	if err := cmp.Or(err, addRescueModules(archive, k.modules)); err != nil {
		return err
	}
	var packed bytes.Buffer
	if err := archive.WriteZstd(&packed); err != nil {
		return err
	}
	b.set.add(a.rescue, packed.Bytes(), p, parts...)
	return nil
}

// addRescueModules numbers the files in the order in which they load. A kernel of the operator's may lack some.
func addRescueModules(archive *initramfs.Archive, modules *initramfs.Modules) error {
	files, err := modules.Resolve(slices.DeleteFunc(slices.Clone(rescueModules), func(name string) bool { return !modules.Has(name) }))
	for i, file := range files {
		data, err := modules.ReadStored(file)
		if err != nil {
			return err
		}
		archive.File(fmt.Sprintf("lib/rescue/%02d-%s", i, filepath.Base(modules.Stored(file))), 0o644, data)
	}
	return err
}
