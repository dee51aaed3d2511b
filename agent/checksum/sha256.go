package checksum

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
)

// plainSHA256 is SHA-256 as FIPS 180-4 defines it (5.1.1, 5.3.3 and 6.2).
func plainSHA256(b []byte) (sum [sha256.Size]byte) {
	state := [8]uint32{0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19}
	var tail [2 * sha256.BlockSize]byte
	whole := len(b) - len(b)%sha256.BlockSize
	padded := append(append(tail[:0], b[whole:]...), 0x80)
	for len(padded)%sha256.BlockSize != sha256.BlockSize-8 {
		padded = append(padded, 0)
	}
	padded = binary.BigEndian.AppendUint64(padded, 8*uint64(len(b)))
	hashBlocks(&state, b[:whole])
	hashBlocks(&state, padded)
	for i, word := range state {
		binary.BigEndian.PutUint32(sum[4*i:], word)
	}
	return sum
}

func hashBlocks(state *[8]uint32, blocks []byte) {
	var w [64]uint32
	for ; len(blocks) >= sha256.BlockSize; blocks = blocks[sha256.BlockSize:] {
		schedule(&w, (*[sha256.BlockSize]byte)(blocks))
		compress(state, &w)
	}
}

// schedule expands a block into a word for each round. It makes two at a time, from the two before them.
func schedule(w *[64]uint32, block *[sha256.BlockSize]byte) {
	for i := range 8 {
		pair := binary.BigEndian.Uint64(block[8*i:])
		w[2*i], w[2*i+1] = uint32(pair>>32), uint32(pair)
	}
	even, odd, oldest := w[14], w[15], w[0]
	for i := 16; i < 63; i += 2 {
		older, old := w[i-15], w[i-14]
		even = sigma1(even) + w[i-7] + sigma0(older) + oldest
		odd = sigma1(odd) + w[i-6] + sigma0(old) + older
		w[i], w[i+1], oldest = even, odd, old
	}
}

// compress runs the 64 rounds. After eight of them each variable has its first role again, so none is moved.
func compress(state *[8]uint32, w *[64]uint32) {
	a, b, c, d, e, f, g, h := state[0], state[1], state[2], state[3], state[4], state[5], state[6], state[7]
	for i := 0; i < 57; i += 8 {
		h += w[i] + roundConstants[i] + mixE(e, f, g)
		d, h = d+h, h+mixA(a, b, c)
		g += w[i+1] + roundConstants[i+1] + mixE(d, e, f)
		c, g = c+g, g+mixA(h, a, b)
		f += w[i+2] + roundConstants[i+2] + mixE(c, d, e)
		b, f = b+f, f+mixA(g, h, a)
		e += w[i+3] + roundConstants[i+3] + mixE(b, c, d)
		a, e = a+e, e+mixA(f, g, h)
		d += w[i+4] + roundConstants[i+4] + mixE(a, b, c)
		h, d = h+d, d+mixA(e, f, g)
		c += w[i+5] + roundConstants[i+5] + mixE(h, a, b)
		g, c = g+c, c+mixA(d, e, f)
		b += w[i+6] + roundConstants[i+6] + mixE(g, h, a)
		f, b = f+b, b+mixA(c, d, e)
		a += w[i+7] + roundConstants[i+7] + mixE(f, g, h)
		e, a = e+a, a+mixA(b, c, d)
	}
	state[0], state[1], state[2], state[3] = state[0]+a, state[1]+b, state[2]+c, state[3]+d
	state[4], state[5], state[6], state[7] = state[4]+e, state[5]+f, state[6]+g, state[7]+h
}

// mixA is Σ0 + Maj (4.1.2).
func mixA(a, b, c uint32) uint32 {
	return (bits.RotateLeft32(a, -2) ^ bits.RotateLeft32(a, -13) ^ bits.RotateLeft32(a, -22)) + ((a^b)&(b^c) ^ b)
}

// mixE is Σ1 + Ch.
func mixE(e, f, g uint32) uint32 {
	return (bits.RotateLeft32(e, -6) ^ bits.RotateLeft32(e, -11) ^ bits.RotateLeft32(e, -25)) + ((f^g)&e ^ g)
}

func sigma0(w uint32) uint32 { return bits.RotateLeft32(w, -7) ^ bits.RotateLeft32(w, -18) ^ w>>3 }
func sigma1(w uint32) uint32 { return bits.RotateLeft32(w, -17) ^ bits.RotateLeft32(w, -19) ^ w>>10 }

// roundConstants is the first 32 bits of the fractions of the cube roots of the first 64 primes (4.2.2).
var roundConstants = [64]uint32{
	0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
	0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
	0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
	0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
	0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
	0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
	0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
	0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
}
