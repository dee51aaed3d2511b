package install

import (
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/metrics"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// storedImage is a raw image as a node serves it, and what the planner would encrypt of it.
type storedImage struct {
	src        *memSource
	encryption *wire.Encryption
}

func readImage(b *testing.B, path string) storedImage {
	f, err := os.Open(path)
	must(b, err)
	defer func() { _ = f.Close() }()
	size, err := f.Seek(0, io.SeekEnd)
	must(b, err)
	src := &memSource{man: wire.Manifest{Version: 1, SizeBytes: uint64(size), ChunkBytes: chunkBytes, SectorBytes: 512}, members: map[int][]byte{}}
	buf := make([]byte, chunkBytes)
	for off := int64(0); off < size; off += chunkBytes {
		chunk, name := buf[:min(chunkBytes, size-off)], ""
		_, err = f.ReadAt(chunk, off)
		must(b, err)
		if !allZero(chunk) {
			name = digest(chunk)
			src.members[len(src.man.Chunks)] = slices.Clone(gzLevel(b, chunk, gzip.DefaultCompression))
		}
		src.man.Chunks = append(src.man.Chunks, name)
	}
	table, err := disk.ReadTable(f, size, 512)
	must(b, err)
	numbers, err := partitionsToEncrypt(table.Partitions)
	must(b, err)
	if numbers == nil {
		return storedImage{src: src}
	}
	return storedImage{src, &wire.Encryption{Partitions: numbers}}
}

// heapBytes is what is allocated and not yet collected.
func heapBytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// liveBytes is what the last collection found reachable. Unlike heapBytes, it leaves out what is allocated while
// runtime.GC sweeps. The install goes on meanwhile, and the sweep takes longer the more chunks the source holds.
func liveBytes() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// install returns the seconds that it took, and how far heapBytes and liveBytes rose at most, in megabytes.
func (image storedImage) install(b *testing.B, mbit int) (seconds, megabytes, liveMegabytes float64) {
	s, src := newServer(b, 512, int64(image.src.man.SizeBytes)+1024*mib), image.src.again()
	defer func() { must(b, os.Truncate(s.disks[0].file.Name(), 0)) }()
	g := s.plain(src)
	g.Plan.Encryption = image.encryption
	opt := withKeys(s.direct(g, cappedLink{src, &pipe{mbit: mbit}}))
	syscall.Sync()
	runtime.GC()
	before, most := heapBytes(), uint64(0)
	liveBefore, mostLive := liveBytes(), uint64(0)
	began, done := time.Now(), make(chan error)
	go func() { done <- Run(b.Context(), opt) }()
	for {
		select {
		case err := <-done:
			must(b, err)
			return time.Since(began).Seconds(), float64(most) / 1e6, float64(mostLive) / 1e6
		case <-time.After(time.Second):
			runtime.GC()
			most = max(most, max(heapBytes(), before)-before)
			mostLive = max(mostLive, max(liveBytes(), liveBefore)-liveBefore)
		}
	}
}

// BenchmarkEncryptedBesidePlain installs debian-12 and its encrypting version by turns at 100 Mbit/s, and reports the
// medians. The link is simulated, and the disk is a file in TMPDIR. The TPM takes no time.
func BenchmarkEncryptedBesidePlain(b *testing.B) {
	plain := readImage(b, testkit.Made(b, "build/images/debian-12.raw"))
	encrypting := readImage(b, testkit.Made(b, "build/images/debian-12-encrypted.raw"))
	var plainSeconds, encryptedSeconds []float64
	for b.Loop() {
		seconds, _, _ := plain.install(b, 100)
		plainSeconds = append(plainSeconds, seconds)
		seconds, _, _ = encrypting.install(b, 100)
		encryptedSeconds = append(encryptedSeconds, seconds)
	}
	slices.Sort(plainSeconds)
	slices.Sort(encryptedSeconds)
	middle := len(plainSeconds) / 2
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(plainSeconds[middle], "s-plain")
	b.ReportMetric(encryptedSeconds[middle], "s-encrypted")
	b.ReportMetric(encryptedSeconds[middle]/plainSeconds[middle], "ratio")
}

// uniformImage has one encrypted partition, in which every fourth chunk holds the same amount of different data.
func uniformImage(b *testing.B, size int64) storedImage {
	f, err := os.OpenFile(sparse(b, size), os.O_RDWR, 0)
	must(b, err)
	defer func() { _ = f.Close() }()
	const rootStart = 2 * chunkBytes
	must(b, disk.WriteGPT(f, size, 512, disk.MakeGUID("image"), []byte("boot code"), []disk.Partition{
		{Kind: disk.TypeLinux, Unique: disk.MakeGUID("root"), Start: rootStart, Size: size - rootStart - mib},
		{Kind: disk.TypeHeaderPlaceholder, Unique: disk.MakeGUID("volume"), Label: wire.HeaderLabel, Start: chunkBytes, Size: wire.HeaderBytes},
	}))
	data := make([]byte, mib)
	for off := int64(rootStart); off < size-chunkBytes; off += 4 * chunkBytes {
		noise(data, uint64(off/chunkBytes))
		_, err = f.WriteAt(data, off)
		must(b, err)
	}
	return readImage(b, f.Name())
}

// BenchmarkEncryptedMemory reports the heap of an install and its reachable part, sampled every second. The images differ
// only in their size, because the fixed number of chunks in flight takes more memory if they compress less.
func BenchmarkEncryptedMemory(b *testing.B) {
	for _, gib := range []int64{1, 4, 12} {
		b.Run(fmt.Sprintf("%dGiB", gib), func(b *testing.B) {
			image, most := uniformImage(b, gib<<30), 0.0
			mostLive := 0.0
			for b.Loop() {
				_, megabytes, live := image.install(b, 100)
				most = max(most, megabytes)
				mostLive = max(mostLive, live)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(most, "MB-heap")
			b.ReportMetric(mostLive, "MB-live")
		})
	}
}
