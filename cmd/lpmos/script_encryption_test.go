//go:build linux

package main

import (
	"bytes"
	"os"
	"slices"

	"github.com/rogpeppe/go-internal/testscript"

	gpt "github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/imagetest"
)

// encryptingImage is "encrypting-image FILE": ready-image with a placeholder at 8 MiB, before its root.
func encryptingImage(ts *testscript.TestScript, _ bool, args []string) {
	const rootStart = 8 << 20
	volume := gpt.MakeGUID("volume")
	plain := imagetest.Ready(scriptT{ts: ts}, map[string]string{"/etc/crypttab": "root UUID=" + volume.String() + " none luks\n"})
	table, err := gpt.ReadTable(bytes.NewReader(plain), int64(len(plain)), 512)
	ts.Check(err)
	parts := slices.Clone(table.Partitions)
	parts[len(parts)-1].Start += wire.HeaderBytes
	parts = append(parts, gpt.Partition{Kind: gpt.TypeHeaderPlaceholder, Unique: volume, Label: wire.HeaderLabel,
		Start: rootStart, Size: wire.HeaderBytes})

	image := slices.Concat(plain[:rootStart], make([]byte, wire.HeaderBytes), plain[rootStart:])
	written, err := gpt.NewGPT(int64(len(image)), 512, gpt.MakeGUID("disk"), []byte("GRUB"), parts)
	ts.Check(err)
	copy(image, written.Head)
	copy(image[written.BackupOff:], written.Backup)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), image, 0o600))
}
