//go:build system

package netboot

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// On a wire that silently drops long frames, a real client fails once,
// the timeline says why, and the next time it gets its file.
//
//tier:no-qemu
func TestTFTPWireOfShortFrames(t *testing.T) {
	testkit.Slow(t)
	testkit.Need(t, "busybox")
	w := newEthernet(t)
	s := newSetup(t, ModeDHCP)
	s.timePasses()
	w.start(s)
	const mac = "52:54:00:12:34:56"
	s.events.SetAddr(mac, netip.MustParseAddr("10.77.0.120"))
	w.inside("ip", "address", "add", "10.77.0.120/24", "dev", "v1")
	w.inside("ip", "link", "set", "v1", "mtu", "1000")
	out := filepath.Join(t.TempDir(), "out")
	get := []string{"busybox", "tftp", "-g", "-b", "1468", "-r", pxe.LoaderUEFI, "-l", out, "10.77.0.1"}
	if said, err := w.command(get...).CombinedOutput(); err == nil {
		t.Fatalf("a block of 1468 bytes passed a wire of 1000: %s", said)
	}
	eventually(t, func() error {
		seen := s.events.Of(mac)
		if len(seen) == 0 || !strings.HasSuffix(seen[len(seen)-1].Text, "over TFTP at block 1: 1468-byte blocks are not reaching the client") {
			return fmt.Errorf("it is told as %+v", seen)
		}
		return nil
	})
	w.inside(get...)
	if got, err := os.ReadFile(out); err != nil || !bytes.Equal(got, testFiles[pxe.LoaderUEFI].Data) {
		t.Errorf("%d bytes: %v", len(got), err)
	}
}
