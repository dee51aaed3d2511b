package netboot

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/netboot/internal/socket"
)

// manyMachines is the range size from which the kernel's defaults may be too small.
const manyMachines = 500

// kernelLimits lists the sysctls below root that are too small for the link's range, with the fix.
// Their only symptom is that some machines get no reply under load.
func kernelLimits(root string, l link) (short []string) {
	if l.Mode != ModeDHCP || !l.Range.First.Is4() {
		return nil
	}
	first, last := l.Range.First.As4(), l.Range.Last.As4()
	machines := int64(binary.BigEndian.Uint32(last[:])) - int64(binary.BigEndian.Uint32(first[:])) + 1
	if machines < manyMachines {
		return nil
	}
	read := func(name string) (n int64, ok bool) {
		b, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return 0, false
		}
		n, err = strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
		return n, err == nil
	}
	// A full table also drops packets to existing clients, and eviction starts at half full.
	if n, ok := read("ipv4/neigh/default/gc_thresh3"); ok && n < 2*machines {
		short = append(short, fmt.Sprintf("the ARP table limit of %d entries is too low for a DHCP range of %d addresses; run: sysctl -w net.ipv4.neigh.default.gc_thresh2=%d net.ipv4.neigh.default.gc_thresh3=%d",
			n, machines, machines, 2*machines))
	}
	if n, ok := read("core/rmem_max"); ok && n < socket.WaitingBytes {
		short = append(short, fmt.Sprintf("socket receive buffers are limited to %d bytes, which a few hundred machines can fill; run: sysctl -w net.core.rmem_max=%d", n, socket.WaitingBytes))
	}
	return short
}
