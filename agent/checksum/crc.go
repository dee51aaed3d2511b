package checksum

import (
	"encoding/binary"
	"hash/crc32"
)

// plainCRC needs no table. CRC-32's polynomial divides x^300 + x^155 + x^117 + x^89 + 1, so a bit of the
// message can be cleared without changing the CRC if those 145, 183, 211 and 300 places later are flipped.
// That is done a word at a time, until only a few bytes are left for the library.
func plainCRC(crc uint32, b []byte) uint32 {
	const stride, reach = 32, 40 // bytes
	le := binary.LittleEndian
	f0, f1, f2, f3, f4 := uint64(^crc), uint64(0), uint64(0), uint64(0), uint64(0) // to flip in the next five words
	if len(b) < stride+reach {
		return crc32.Update(crc, crc32.IEEETable, b)
	}
	for ; len(b) >= stride+reach; b = b[stride:] {
		f0, f1, f2, f3, f4 = clearWord(le.Uint64(b)^f0, f1, f2, f3, f4)
		f0, f1, f2, f3, f4 = clearWord(le.Uint64(b[8:])^f0, f1, f2, f3, f4)
		f0, f1, f2, f3, f4 = clearWord(le.Uint64(b[16:])^f0, f1, f2, f3, f4)
		f0, f1, f2, f3, f4 = clearWord(le.Uint64(b[24:])^f0, f1, f2, f3, f4)
	}
	rest := make([]byte, len(b))
	copy(rest, b)
	for i, flips := range []uint64{f0, f1, f2, f3, f4} {
		le.PutUint64(rest[8*i:], le.Uint64(rest[8*i:])^flips)
	}
	return crc32.Update(^uint32(0), crc32.IEEETable, rest) // the library inverts this: it starts from zero
}

// clearWord adds what clearing w flips to the flips of the words after it.
func clearWord(w, f1, f2, f3, f4 uint64) (_, _, _, _, _ uint64) {
	return f1, f2 ^ w<<17 ^ w<<55, f3 ^ w>>47 ^ w>>9 ^ w<<19, f4 ^ w>>45 ^ w<<44, w >> 20
}
