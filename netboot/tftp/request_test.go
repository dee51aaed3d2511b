package tftp

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"
)

// FuzzTFTPRequest: an accepted request has a name and can be served, and the reply is at most slightly
// longer than the request.
func FuzzTFTPRequest(f *testing.F) {
	f.Add(rrq("undionly.kpxe", "octet", "tsize", "0", "blksize", "1468"))
	f.Add(rrq("snponly.efi", "OCTET", "blksize", "65464", "windowsize", "4", "timeout", "1"))
	f.Add(rrq("snponly.efi", "octet", "WINDOWSIZE", "65535", "windowsize", "0", "timeout", "255", "multicast", ""))
	f.Add(rrq("x", "mail"))
	f.Add([]byte("\x00\x02x\x00octet\x00"))
	f.Add([]byte("\x00\x01\x00\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		req, err := parseRequest(b)
		if err != nil {
			f, ok := err.(fault)
			if !ok || !f.silent && len(f.packet()) > 64 {
				t.Fatalf("%v", err)
			}
			return
		}
		if strings.Contains(req.name, "\x00") || len(req.name) > len(b) {
			t.Fatalf("%+v", req)
		}
		if again, err := parseRequest(req.packet()); err != nil || again != req {
			t.Fatalf("%+v became %+v, %v", req, again, err)
		}
		got := req.limit(MaxBlock)
		if got.block != 0 && got.block < 8 || got.block > min(req.block, MaxBlock) || got.window > min(req.window, maxWindow) ||
			got.wait > 255*time.Second || (got.block == 0) != (req.block == 0) || (got.window == 0) != (req.window == 0) {
			t.Fatalf("%+v is granted %+v", req, got)
		}
		if answer := got.answer(math.MaxInt64); len(answer) > len(b)+32 {
			t.Fatalf("%d bytes are answered with %q", len(b), answer)
		}
	})
}

// packet is the request in canonical wire form.
func (r request) packet() []byte {
	b := fmt.Appendf([]byte{0, opRead}, "%s\x00octet\x00", r.name)
	if r.size {
		b = append(b, "tsize\x000\x00"...)
	}
	sizeless := r
	sizeless.size = false
	if options := sizeless.answer(0); options != nil {
		b = append(b, options[2:]...)
	}
	return b
}
