//go:build system

package tftp

import (
	"bytes"
	"io"
	"net/netip"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// A file of more than 65535 blocks, whose numbers begin again at 0, arrives whole.
//
//tier:no-qemu
func TestMoreBlocksThanNumbers(t *testing.T) {
	t.Parallel()
	long := make([]byte, 66_000*8)
	for i := range long {
		long[i] = byte(i * i >> 7)
	}
	r := newRig(t, false, func(s *Server) {
		s.Open = func(string, netip.Addr) (*io.SectionReader, func(), error) { return fileOf(long), nil, nil }
	})
	for _, command := range [][]string{
		{"atftp", "--option", "blksize 8", "--option", "windowsize 64", "-g", "-r", "FILE", "-l", "OUT", "HOST", "PORT"},
		{"curl", "-s", "--tftp-blksize", "8", "-o", "OUT", "tftp://HOST:PORT/FILE"},
	} {
		testkit.Need(t, command[0])
		if got, err := fetch(t, command, r.port, "snponly.efi"); err != nil || !bytes.Equal(got, long) {
			t.Errorf("%s: %d bytes of %d: %v", command[0], len(got), len(long), err)
		}
	}
}
