// Package checksum computes CRC-32 and SHA-256 in the way that is fastest on this processor.
//
// The standard library is fastest where it can use special instructions. Where those are missing, or are
// emulated, an install would spend most of its time in it. So each sum has a second form in plain Go, which
// touches memory as little as it can. Both give the same result.
package checksum

import (
	"crypto/sha256"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"sync"
	"time"
)

// CRC returns gzip's CRC-32 of b (RFC 1952, 8).
func CRC(b []byte) uint32 { return UpdateCRC(0, b) }

// UpdateCRC returns the CRC-32 of the bytes that have given crc, followed by b.
func UpdateCRC(crc uint32, b []byte) uint32 {
	if plainCRCWins() {
		return plainCRC(crc, b)
	}
	return crc32.Update(crc, crc32.IEEETable, b)
}

// SHA256 returns the SHA-256 of b.
func SHA256(b []byte) [sha256.Size]byte {
	if plainSHAWins() {
		return plainSHA256(b)
	}
	return sha256.Sum256(b)
}

// Both forms are tried, because no flag of a processor says that an instruction is slow.
var (
	plainCRCWins = sync.OnceValue(func() bool {
		return faster(func(b []byte) { plainCRC(0, b) }, func(b []byte) { crc32.ChecksumIEEE(b) })
	})
	plainSHAWins = sync.OnceValue(func() bool {
		return faster(func(b []byte) { plainSHA256(b) }, func(b []byte) { sha256.Sum256(b) })
	})
)

// faster reports whether one sum is faster than the other. The best of several short runs counts, since
// any of them may be interrupted.
func faster(one, other func([]byte)) bool {
	sample := make([]byte, 8<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sample) // it never fails
	best := [2]time.Duration{math.MaxInt64, math.MaxInt64}
	for range 8 {
		for i, sum := range []func([]byte){one, other} {
			began := time.Now()
			sum(sample)
			best[i] = min(best[i], time.Since(began))
		}
	}
	return best[0] < best[1]
}
