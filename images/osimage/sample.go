package osimage

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// buildSample writes an image for simulated machines, which never run what is on their disks. It has
// the partitions of a system and no system, so it needs no packages, no tools and no network.
func buildSample(_ context.Context, b *builder) (err error) {
	const (
		mib  = 1 << 20
		size = 32 * mib
	)
	b.logf("writing an image for simulated machines; it contains no OS and will not boot on a real machine")
	f, err := os.Create(b.image)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	err = f.Truncate(size)
	if err != nil {
		return err
	}
	bios := disk.Partition{Kind: disk.TypeBIOSBoot, Unique: b.guid("bios"), Label: wire.SampleLabel, Start: mib, Size: mib}
	esp := disk.Partition{Kind: disk.TypeESP, Unique: b.guid("esp"), Label: "esp", Start: 4 * mib, Size: 4 * mib}
	root := disk.Partition{Kind: disk.TypeLinux, Unique: b.guid("root"), Label: "root", Start: 8 * mib, Size: 20 * mib}
	// "int 0x18" tells a BIOS to try its next device, and "jmp $" stops one that returns.
	bootCode := []byte{0xcd, 0x18, 0xeb, 0xfe}
	err = disk.WriteGPT(f, size, b.sector, b.guid("disk"), bootCode, []disk.Partition{bios, esp, root})
	if err != nil {
		return err
	}
	// Zeros are neither stored nor sent, so an install would have nothing to download.
	filler := rand.NewChaCha8([32]byte{})
	_, err = io.CopyN(io.NewOffsetWriter(f, root.Start+4*mib), filler, root.Size-4*mib)
	return err
}
