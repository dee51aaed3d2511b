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
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// pipe moves one thing after the other, at a rate that all its users share.
type pipe struct {
	mbit int

	mu   sync.Mutex
	free time.Time
}

func (p *pipe) move(bytes int) {
	p.mu.Lock()
	if now := time.Now(); p.free.Before(now) {
		p.free = now
	}
	p.free = p.free.Add(time.Duration(bytes*8/p.mbit) * time.Microsecond)
	done := p.free
	p.mu.Unlock()
	time.Sleep(time.Until(done))
}

type cappedLink struct {
	*memSource
	*pipe
}

func (l cappedLink) Fetch(ctx context.Context, url string) (share.Body, error) {
	body, err := l.memSource.Fetch(ctx, url)
	l.move(body.Size)
	return body, err
}

type cappedDisk struct {
	Device
	*pipe
}

func (d cappedDisk) ReadAt(p []byte, off int64) (int, error) {
	d.move(len(p))
	return d.Device.ReadAt(p, off)
}

func (d cappedDisk) WriteAt(p []byte, off int64) (int, error) {
	d.move(len(p))
	return d.Device.WriteAt(p, off)
}

// The clock is simulated, and only the link and the disks take time. One of them is much the slower, since
// with an image of four chunks the start and the end would otherwise decide.
func TestAMirrorTakesAsLongAsAPlainInstall(t *testing.T) {
	t.Parallel()
	src := newSource(t, readyImage(t, "One", 512, wire.MirrorRoom), 512)
	for _, c := range []struct{ link, disk int }{{100, 4000}, {10_000, 1600}} { // Mbit/s
		timed := func(approve func(*server, *memSource) wire.Grant) (took time.Duration) {
			synctest.Test(t, func(t *testing.T) {
				s := newServer(t, 512, 26*mib, 26*mib)
				opt := s.options(approve(s, src), cappedLink{src, &pipe{mbit: c.link}})
				opt.After = time.After
				opt.Open = func(d Candidate) (Device, error) { return cappedDisk{s.named(d.Name), &pipe{mbit: c.disk}}, nil }
				began := time.Now()
				must(t, Run(t.Context(), opt))
				took = time.Since(began)
			})
			return took
		}
		plain, mirrored := timed((*server).plain), timed((*server).mirror)
		t.Logf("%+v: plain %v, mirrored %v", c, plain, mirrored)
		if mirrored > plain*11/10 {
			t.Errorf("%+v: a mirror takes %v, and a plain install %v", c, mirrored, plain)
		}
	}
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
				opt := s.direct(approve(src), cappedLink{src, &pipe{mbit: mbit}})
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
