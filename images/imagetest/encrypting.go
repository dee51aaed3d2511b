package imagetest

import (
	"bytes"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// Encrypting returns Ready with a placeholder before its root, so that it is installed encrypted.
func Encrypting(t testing.TB) []byte {
	t.Helper()
	const rootStart = 8 << 20
	volume := disk.MakeGUID("volume")
	plain := Ready(t, map[string]string{"/etc/crypttab": "root UUID=" + volume.String() + " none luks\n"})
	table, err := disk.ReadTable(bytes.NewReader(plain), int64(len(plain)), 512)
	if err != nil {
		t.Fatal(err)
	}
	parts := slices.Clone(table.Partitions)
	parts[len(parts)-1].Start += wire.HeaderBytes
	parts = append(parts, disk.Partition{Kind: disk.TypeHeaderPlaceholder, Unique: volume, Label: wire.HeaderLabel,
		Start: rootStart, Size: wire.HeaderBytes})

	image := slices.Concat(plain[:rootStart], make([]byte, wire.HeaderBytes), plain[rootStart:])
	written, err := disk.NewGPT(int64(len(image)), 512, disk.MakeGUID("disk"), []byte("GRUB"), parts)
	if err != nil {
		t.Fatal(err)
	}
	copy(image, written.Head)
	copy(image[written.BackupOff:], written.Backup)
	return image
}
