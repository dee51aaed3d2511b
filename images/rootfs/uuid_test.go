package rootfs

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
)

func TestUUIDsAreThoseOfBlkid(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"mkfs.ext4 -q -O ^has_journal", "mkfs.xfs -q", "mkfs.btrfs -q", "mkfs.vfat -F 16", "mkfs.vfat -F 32", "mkswap"} {
		words := strings.Fields(command)
		image := mkfs(t, words[0], words[1:]...)
		out, err := exec.Command("blkid", "-p", "-s", "UUID", "-o", "value", image.Name()).Output()
		must(t, err)
		kind, _, err := disk.Identify(image, 0, 320<<20)
		must(t, err)
		if got, want := UUID(kind, image), strings.ToLower(strings.TrimSpace(string(out))); got != want || got == "" {
			t.Errorf("%s: %q, want %q", command, got, want)
		}
	}
}

func FuzzUUID(f *testing.F) {
	f.Add("vfat", make([]byte, 512))
	f.Add("xfs", make([]byte, 47))
	f.Fuzz(func(t *testing.T, kind string, volume []byte) {
		if id := UUID(kind, bytes.NewReader(volume)); len(id) > 36 || strings.Trim(id, "0123456789abcdef-") != "" {
			t.Errorf("%q", id)
		}
	})
}
