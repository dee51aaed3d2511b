package checksum

import (
	"crypto/sha256"
	"hash/crc32"
	"math/rand/v2"
	"testing"
)

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(b)
	return b
}

func TestThePlainFormsAgreeWithTheLibrary(t *testing.T) {
	t.Parallel()
	data := noise(1 << 18)
	for n := 0; n <= len(data); n += 1 + min(n/300, 1)*n/8 { // every length below 300
		b, cut := data[:n], n/3
		if got, want := plainSHA256(b), sha256.Sum256(b); got != want || SHA256(b) != want {
			t.Fatalf("SHA-256 of %d bytes: %x, want %x", n, got, want)
		}
		want := crc32.ChecksumIEEE(b)
		for i, got := range []uint32{plainCRC(0, b), plainCRC(plainCRC(0, b[:cut]), b[cut:]), UpdateCRC(CRC(b[:cut]), b[cut:])} {
			if got != want {
				t.Fatalf("CRC-32 of %d bytes, in way %d: %08x, want %08x", n, i, got, want)
			}
		}
	}
}

// BenchmarkSums shows an old processor with GODEBUG=cpu.sha=off,cpu.avx2=off,cpu.pclmulqdq=off.
func BenchmarkSums(b *testing.B) {
	data := noise(32 << 10)
	for name, sum := range map[string]func(){
		"library CRC": func() { crc32.ChecksumIEEE(data) }, "plain CRC": func() { plainCRC(0, data) },
		"library SHA": func() { sha256.Sum256(data) }, "plain SHA": func() { plainSHA256(data) },
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(data)))
			for b.Loop() {
				sum()
			}
		})
	}
}
