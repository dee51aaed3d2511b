//go:build linux

package imagecmd

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/diskfile"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const testMiB = 1 << 20

// importingNode imports uploads into a real store.
type importingNode struct {
	store       *images.Store
	client      *client.Client
	firstStatus int // if set, the response to the first upload, before it is read

	server    *httptest.Server
	mu        sync.Mutex
	announced []int64 // the length of each request
	imported  int
}

func newImportingNode(t testing.TB) *importingNode {
	store, err := images.OpenStore(t.TempDir(), images.StoreOptions{Reserve: 1})
	if err != nil {
		t.Fatal(err)
	}
	n := &importingNode{store: store}
	n.server = httptest.NewServer(n)
	t.Cleanup(n.server.Close)
	if n.client, err = client.New(n.server.URL, n.server.Client()); err != nil {
		t.Fatal(err)
	}
	return n
}

func (n *importingNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.announced = append(n.announced, r.ContentLength)
	if len(n.announced) == 1 && n.firstStatus != 0 {
		w.WriteHeader(n.firstStatus)
		return
	}
	options := images.ImportOptions{SHA256: r.URL.Query().Get("sha256"), FileBytes: uint64(max(r.ContentLength, 0))}
	_, digest, err := n.store.Import(r.Context(), bufio.NewReader(r.Body), options)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	n.imported++
	_ = json.NewEncoder(w).Encode(types.Image{Digest: digest})
}

// diskWithHoles creates a partitioned disk that has data at the given offsets.
func diskWithHoles(t testing.TB, size int64, offsets []int64) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "disk.raw"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	mbr := make([]byte, 512)
	mbr[450], mbr[510], mbr[511] = 0x83, 0x55, 0xaa
	binary.LittleEndian.PutUint32(mbr[454:], 2048)
	binary.LittleEndian.PutUint32(mbr[458:], 2048)
	_, err = f.WriteAt(mbr, 0)
	for _, off := range offsets {
		_, writeErr := f.WriteAt(binary.BigEndian.AppendUint64([]byte("at"), uint64(off)), off)
		err = errors.Join(err, writeErr)
	}
	err = errors.Join(err, f.Truncate(size))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestAnUploadHasTheDigestAndTheChecksumOfItsFile(t *testing.T) {
	t.Parallel()
	const (
		mib       = testMiB
		full      = http.StatusInsufficientStorage
		unknown   = -1
		forbidden = http.StatusForbidden
	)
	qcow2 := diskfile.Qcow2Bytes
	for _, tt := range []struct {
		name        string
		size        int64
		data        []int64
		isVHD       bool
		compress    bool
		firstStatus int
		sent        []int64
		shown       uint64
	}{
		{name: "a hole at the end", size: 24 * mib, data: []int64{5*mib - 4}, sent: []int64{qcow2(3)}, shown: 3 * mib},
		{name: "a partial cluster", size: 24*mib + 512, data: []int64{24*mib + 502}, sent: []int64{qcow2(2)}, shown: mib + 512},
		{name: "a partial sector", size: 8*mib + 100, data: []int64{8*mib + 90}, sent: []int64{8*mib + 100}, shown: 8*mib + 100},
		{name: "a fixed VHD", size: 8 * mib, isVHD: true, sent: []int64{8*mib + 512}, shown: 8*mib + 512},
		{name: "mostly data", size: 4 * mib, data: []int64{mib, 2 * mib}, sent: []int64{4 * mib}, shown: 4 * mib},
		{name: "compressed", size: 24 * mib, compress: true, sent: []int64{unknown}, shown: mib},
		{name: "no space for the copy", size: 24 * mib, firstStatus: full, sent: []int64{qcow2(1), 24 * mib}, shown: 24 * mib},
		{name: "no space, compressed", size: 24 * mib, compress: true, firstStatus: full, sent: []int64{unknown, unknown}, shown: 24 * mib},
		{name: "another error", size: 24 * mib, firstStatus: forbidden, sent: []int64{qcow2(1)}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			node, disk := newImportingNode(t), diskWithHoles(t, tt.size, tt.data)
			node.firstStatus = tt.firstStatus
			var vhdErr error
			if tt.isVHD {
				footer := append([]byte("conectix"), make([]byte, 504)...)
				binary.BigEndian.PutUint64(footer[48:], uint64(tt.size))
				footer[63] = 2
				_, vhdErr = disk.WriteAt(footer, tt.size)
			}
			content, readErr := os.ReadFile(disk.Name())
			_, want, importErr := node.store.Import(t.Context(), bytes.NewReader(content), images.ImportOptions{})
			if err := errors.Join(vhdErr, readErr, importErr); err != nil {
				t.Fatal(err)
			}
			var terminal strings.Builder
			order := types.ImageOrder{Name: "disk", SHA256: fmt.Sprintf("%x", sha256.Sum256(content))}
			got, err := Upload{Order: order, Progress: &terminal, Compress: tt.compress}.Send(t.Context(), node.client, disk)
			node.server.Close()
			if !slices.Equal(node.announced, tt.sent) {
				t.Errorf("sent %d bytes, want %d", node.announced, tt.sent)
			}
			if tt.firstStatus == forbidden {
				if client.StatusOf(err) != forbidden {
					t.Errorf("got %v, want status %d", err, forbidden)
				}
				return
			}
			if err != nil || got.Digest != want {
				t.Errorf("got digest %q (%v), want %q", got.Digest, err, want)
			}
			if end := cli.Transferred(tt.shown, tt.shown) + " sent" + cli.ClearLine; !strings.HasSuffix(terminal.String(), end) {
				t.Errorf("the progress was %q, want it to end with %q", terminal.String(), end)
			}
		})
	}
}

func TestAWrongChecksumOfADiskWithHolesIsRefused(t *testing.T) {
	t.Parallel()
	order := types.ImageOrder{Name: "disk", SHA256: strings.Repeat("0", 64)}
	_, err := Upload{Order: order}.Send(t.Context(), newImportingNode(t).client, diskWithHoles(t, 24*testMiB, nil))
	if _, hasHint := errors.AsType[*cli.Hinted](err); !hasHint {
		t.Errorf("got %v, want a refusal with a hint", err)
	}
}

func TestAPipeIsUploadedToItsEnd(t *testing.T) {
	t.Parallel()
	node, disk := newImportingNode(t), diskWithHoles(t, 8*testMiB, []int64{7 * testMiB})
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	go func() {
		_, _ = io.Copy(w, io.NewSectionReader(disk, 0, 8*testMiB)) // the digest shows a failure
		_ = w.Close()
	}()
	got, pipeErr := Upload{}.Send(t.Context(), node.client, r)
	want, fileErr := Upload{}.Send(t.Context(), node.client, disk)
	if err := errors.Join(pipeErr, fileErr); err != nil || got.Digest != want.Digest {
		t.Errorf("got digest %q (%v), want %q", got.Digest, err, want.Digest)
	}
}

// onProgress calls a function when the progress line is first shown.
type onProgress struct{ once func() }

func (o onProgress) Write(p []byte) (int, error) {
	o.once()
	return len(p), nil
}

func TestAFileThatChangesIsNotImported(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*os.File) error{
		"written": func(f *os.File) error { _, err := f.WriteAt([]byte("new"), 3*testMiB); return err },
		"shrunk":  func(f *os.File) error { return f.Truncate(testMiB) },
		"grown":   func(f *os.File) error { return f.Truncate(99 * testMiB) },
	} {
		for _, size := range []int64{4 * testMiB, 24 * testMiB} {
			for _, compress := range []bool{false, true} {
				node, disk := newImportingNode(t), diskWithHoles(t, size, []int64{testMiB, 2 * testMiB})
				if err := os.Chtimes(disk.Name(), time.Time{}, time.Unix(1, 0)); err != nil { // timestamps are coarse
					t.Fatal(err)
				}
				progress := onProgress{sync.OnceFunc(func() {
					if err := change(disk); err != nil {
						t.Error(err)
					}
				})}
				_, err := Upload{Progress: progress, Compress: compress}.Send(t.Context(), node.client, disk)
				node.server.Close()
				if err == nil || !strings.Contains(err.Error(), "changed during the upload") || node.imported > 0 {
					t.Errorf("%s, %d bytes, compress %t: got %v and %d images", name, size, compress, err, node.imported)
				}
			}
		}
	}
}

// BenchmarkUploadWithHoles compares the CPU time of the client and the store for the same data in a full disk and in a
// disk of 40 GiB.
func BenchmarkUploadWithHoles(b *testing.B) {
	const pieces, pieceBytes = 30, 10 * testMiB
	cpu := func() float64 {
		var used syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
			b.Fatal(err)
		}
		return time.Duration(used.Utime.Nano() + used.Stime.Nano()).Seconds()
	}
	cost := func(stride int64) float64 {
		node, disk := newImportingNode(b), diskWithHoles(b, testMiB+pieces*stride, nil)
		random, half := rand.NewChaCha8([32]byte{}), make([]byte, pieceBytes/2)
		for i := range int64(pieces) {
			_, _ = random.Read(half) // it never fails
			if _, err := disk.WriteAt(fmt.Appendf(nil, "%x", half), testMiB+i*stride); err != nil {
				b.Fatal(err)
			}
		}
		before := cpu()
		if _, err := (Upload{}).Send(b.Context(), node.client, disk); err != nil {
			b.Fatal(err)
		}
		return cpu() - before
	}
	var full, sparse float64
	for b.Loop() {
		full += cost(pieceBytes)
		sparse += cost(1365 * testMiB)
	}
	b.ReportMetric(sparse/float64(b.N), "cpu-s/op")
	b.ReportMetric(sparse/full, "x-full-disk")
}
