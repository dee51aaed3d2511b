package netboot

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"net/netip"
	"strings"
	"time"
)

// pathLife is how long a boot path is valid.
const pathLife = 10 * time.Minute

// paths creates and verifies boot paths: the unguessable part of a script's URL, signed for one
// machine, address and period. They are stateless, so they survive floods and restarts.
type paths struct {
	key [32]byte
	now func() time.Time
}

// A path is its Unix expiry time and a truncated HMAC, in 32 characters of lower-case base32.
const (
	pathEndBytes = 4
	pathMACBytes = 16
)

const pathLetters = "abcdefghijklmnopqrstuvwxyz234567"

var pathCoding = base32.NewEncoding(pathLetters).WithPadding(base32.NoPadding)

// new creates a path for a MAC ("": any) at an address (zero: any).
func (p paths) new(mac string, addr netip.Addr) string {
	end := binary.BigEndian.AppendUint32(nil, uint32(p.now().Add(pathLife).Unix()))
	return pathCoding.EncodeToString(append(end, p.proof(end, mac, addr)...))
}

func (p paths) proof(end []byte, mac string, addr netip.Addr) []byte {
	h := hmac.New(sha256.New, p.key[:])
	h.Write(end)
	h.Write([]byte(mac + " " + addr.String()))
	return h.Sum(nil)[:pathMACBytes]
}

// wellFormed checks the format, which is all that can be checked without the MAC.
func (p paths) wellFormed(path string) bool {
	_, ok := p.read(path)
	return ok
}

func (p paths) read(path string) ([]byte, bool) {
	if len(path) != pathCoding.EncodedLen(pathEndBytes+pathMACBytes) {
		return nil, false
	}
	b, err := pathCoding.DecodeString(path)
	return b, err == nil && len(b) == pathEndBytes+pathMACBytes
}

// hidePath masks boot paths in a name, for logs and events. Longer runs could contain one and are
// masked too.
func hidePath(name string) string {
	least := pathCoding.EncodedLen(pathEndBytes + pathMACBytes)
	var out strings.Builder
	for len(name) > 0 {
		n := 0
		for n < len(name) && strings.IndexByte(pathLetters, name[n]) >= 0 {
			n++
		}
		if n >= least {
			out.WriteString("PATH")
		} else {
			out.WriteString(name[:n])
		}
		if n < len(name) {
			out.WriteByte(name[n])
			n++
		}
		name = name[n:]
	}
	return out.String()
}

// valid reports whether a path is unexpired and for this address, with this MAC or with none.
func (p paths) valid(path, mac string, addr netip.Addr) bool {
	return p.unexpired(path) && (p.exactly(path, mac, addr) || p.exactly(path, "", addr))
}

// anywhere reports whether a path is unexpired and for this MAC without an address; see pathBindings.
func (p paths) anywhere(path, mac string) bool {
	return p.unexpired(path) && p.exactly(path, mac, netip.Addr{})
}

// unexpired reports whether a path is well formed and has not expired.
func (p paths) unexpired(path string) bool {
	b, ok := p.read(path)
	return ok && p.now().Unix() <= int64(binary.BigEndian.Uint32(b[:pathEndBytes]))
}

// exactly reports whether a path was signed for this MAC and this address.
func (p paths) exactly(path, mac string, addr netip.Addr) bool {
	b, ok := p.read(path)
	return ok && hmac.Equal(b[pathEndBytes:], p.proof(b[:pathEndBytes], mac, addr))
}

// pathOf extracts the boot path from a URL below BootPath.
func pathOf(name string) (path string, ok bool) {
	path, ok = strings.CutSuffix(name, ipxe{}.name(""))
	return path, ok && path != "" && !strings.Contains(path, "/")
}
