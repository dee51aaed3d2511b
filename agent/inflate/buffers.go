package inflate

import (
	"encoding/binary"
	"hash/crc32"
)

// Input and output pass through arrays inside the Decoder, which is worth the copying. The
// compiler can prove that a masked index is in bounds, and one register addresses everything.
// Both arrays have room to spare, so whole words can be moved up to the last byte of a member.
const (
	inSize  = 1 << 14
	inLimit = inSize - 32 // one round of Decoder.decode advances by at most two words

	outSize  = 1 << 18
	outLimit = outSize - 512 // one round writes a few literals and 258 bytes, rounded up

	maxDistance = 1 << 15
)

// move is copy for a dst that does not begin inside src. Without AVX, Go copies more than 2 KiB between odd
// addresses byte by byte, which takes an emulated processor eight times as long.
func move(dst, src []byte) int {
	const step = 2 << 10
	n := min(len(dst), len(src))
	for at := 0; at < n; at += step {
		copy(dst[at:min(at+step, n)], src[at:])
	}
	return n
}

// input reads bits from src. It reads zeros beyond the end, which overrun then reports.
type input struct {
	src   []byte
	start int  // where buf starts in src
	at    uint // the next bit of buf
	buf   [inSize + 8]byte
}

func (in *input) reset(src []byte) {
	in.src, in.start, in.at = src, 0, 0
	in.load()
}

// load moves buf forward to the current byte.
func (in *input) load() {
	in.start += int(in.at / 8)
	in.at %= 8
	n := move(in.buf[:], in.src[min(in.start, len(in.src)):])
	clear(in.buf[n:])
}

// word returns the eight bytes from buf[i] on.
func (in *input) word(i uint) uint64 {
	i %= inSize
	return binary.LittleEndian.Uint64(in.buf[i : i+8])
}

// peek returns at least the next 57 bits, and leaves room for a round of Decoder.decode.
func (in *input) peek() uint64 {
	if in.at/8 >= inLimit-8 {
		in.load()
	}
	return in.word(in.at/8) >> (in.at % 8)
}

// take reads a number of n bits.
func (in *input) take(n uint) int {
	v := in.peek() & (1<<n - 1)
	in.at += n
	return int(v)
}

// overrun reports whether more bits were read than src has.
func (in *input) overrun() bool {
	return in.start+int((in.at+7)/8) > len(in.src)
}

// rest skips to a byte boundary and returns the unread bytes.
func (in *input) rest() []byte {
	in.at = (in.at + 7) &^ 7
	return in.src[min(in.start+int(in.at/8), len(in.src)):]
}

// output collects bytes for dst, and keeps those that a match can refer to.
type output struct {
	dst     []byte // the part that is still to be filled
	crc     uint32 // of the part that is filled
	flushed uint   // buf[flushed:at] is not yet in dst
	at      uint
	buf     [outSize + 32]byte
}

func (out *output) reset(dst []byte) {
	out.dst, out.crc, out.flushed, out.at = dst, 0, 0, 0
}

// flush moves the new bytes to dst and makes room in buf.
func (out *output) flush() error {
	fresh := out.buf[out.flushed:out.at]
	if len(fresh) > len(out.dst) {
		return errLong
	}
	out.crc = crc32.Update(out.crc, crc32.IEEETable, fresh)
	out.dst = out.dst[move(out.dst, fresh):]
	keep := min(out.at, maxDistance)
	move(out.buf[:], out.buf[out.at-keep:out.at])
	out.flushed, out.at = keep, keep
	return nil
}

// makeRoom flushes if buf is full.
func (out *output) makeRoom() error {
	if out.at < outLimit {
		return nil
	}
	return out.flush()
}

func (out *output) write(b []byte) error {
	for len(b) > 0 {
		if err := out.makeRoom(); err != nil {
			return err
		}
		n := move(out.buf[out.at:outLimit], b)
		out.at += uint(n)
		b = b[n:]
	}
	return nil
}

// span returns the 32 bytes from buf[i] on.
func (out *output) span(i uint) *[32]byte {
	i %= outSize
	return (*[32]byte)(out.buf[i : i+32])
}
