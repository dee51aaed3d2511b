package install

import (
	"compress/gzip"
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// cappedLink delivers one chunk after the other, at a rate that all lanes share.
type cappedLink struct {
	*memSource
	mbit int

	mu   sync.Mutex
	free time.Time
}

func (l *cappedLink) Fetch(ctx context.Context, url string) (share.Body, error) {
	body, err := l.memSource.Fetch(ctx, url)
	l.mu.Lock()
	if now := time.Now(); l.free.Before(now) {
		l.free = now
	}
	l.free = l.free.Add(time.Duration(body.Size*8/l.mbit) * time.Microsecond)
	arrival := l.free
	l.mu.Unlock()
	time.Sleep(time.Until(arrival))
	return body, err
}

// largeReadyImage has 384 MiB of data, of which a third does not compress, and 128 MiB of zeros.
func largeReadyImage(b *testing.B) *memSource {
	const size, data = 512 * mib, 384 * mib
	image := make([]byte, size)
	copy(image, readyImage(b, "One", 512, wire.MirrorRoom)[:rootAt])
	for at := rootAt; at < data; at += 64 << 10 {
		noise(image[at:at+20<<10], uint64(at>>16))
	}
	table, err := disk.NewGPT(size, 512, disk.MakeGUID("image"), nil, []disk.Partition{
		{Kind: disk.TypeBIOSBoot, Start: mib, Size: mib},
		{Kind: disk.TypeESP, Unique: disk.MakeGUID("esp"), Start: espAt, Size: espBytes},
		{Kind: disk.TypeLinux, Start: rootAt, Size: size - rootAt - mib},
	})
	must(b, err)
	copy(image, table.Head)
	copy(image[table.BackupOff:], table.Backup)
	src := newSource(b, image, 512)
	for i := range src.members {
		src.members[i] = gzLevel(b, image[i*chunkBytes:][:chunkBytes], gzip.BestSpeed)
	}
	return src
}

// BenchmarkMirrorBesidePlain installs on one disk and on two by turns, and reports the medians and their
// ratio. The disks are files in TMPDIR, so unlike a server's they share one device, unless that is a tmpfs.
func BenchmarkMirrorBesidePlain(b *testing.B) {
	src := largeReadyImage(b)
	for _, mbit := range []int{100, 400, 1000} {
		b.Run(fmt.Sprintf("%dMbit", mbit), func(b *testing.B) {
			var plain, mirrored []float64
			s := newServer(b, 512, 1024*mib, 1024*mib)
			timed := func(approve func(*memSource) wire.Grant) float64 {
				for _, d := range s.disks {
					must(b, os.Truncate(d.file.Name(), 0))
					must(b, os.Truncate(d.file.Name(), d.Size()))
				}
				syscall.Sync()
				opt := s.direct(approve(src), &cappedLink{memSource: src, mbit: mbit})
				began := time.Now()
				must(b, Run(b.Context(), opt))
				return time.Since(began).Seconds()
			}
			for b.Loop() {
				plain, mirrored = append(plain, timed(s.plain)), append(mirrored, timed(s.mirror))
			}
			slices.Sort(plain)
			slices.Sort(mirrored)
			middle := len(plain) / 2
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(plain[middle], "s-plain")
			b.ReportMetric(mirrored[middle], "s-mirrored")
			b.ReportMetric(mirrored[middle]/plain[middle], "ratio")
		})
	}
}
