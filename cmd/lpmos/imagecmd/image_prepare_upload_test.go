//go:build linux

package imagecmd

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/diskfile"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// importingNode imports uploads into a real store, and records their formats.
type importingNode struct {
	store       *images.Store
	qcow2Status int // if set, the response to a qcow2

	mu      sync.Mutex
	formats []diskfile.Format
}

func (n *importingNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	unpacked, err := zstd.NewReader(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer unpacked.Close()
	file, err := io.ReadAll(unpacked)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	format := diskfile.Detect(file)
	n.mu.Lock()
	n.formats = append(n.formats, format)
	n.mu.Unlock()
	if format == diskfile.Qcow2 && n.qcow2Status != 0 {
		w.WriteHeader(n.qcow2Status)
		return
	}
	_, digest, err := n.store.Import(r.Context(), bytes.NewReader(file), images.ImportOptions{})
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_ = json.NewEncoder(w).Encode(types.Image{Digest: digest})
}

// diskWithHoles creates a partitioned disk that has data at the given offsets.
func diskWithHoles(t *testing.T, size int64, offsets []int64) *os.File {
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

func TestAnUploadHasTheDigestOfTheRawDisk(t *testing.T) {
	t.Parallel()
	const (
		mib        = 1 << 20
		raw, qcow2 = diskfile.Format(""), diskfile.Qcow2
	)
	for _, tt := range []struct {
		name        string
		size        int64
		data        []int64
		qcow2Status int
		formats     []diskfile.Format
		status      int
	}{
		{"a hole at the end", 24 * mib, []int64{5*mib - 4}, 0, []diskfile.Format{qcow2}, 0},
		{"data in a partial last cluster", 24*mib + 512, []int64{24*mib + 502}, 0, []diskfile.Format{qcow2}, 0},
		{"mostly data", 4 * mib, []int64{mib, 2 * mib}, 0, []diskfile.Format{raw}, 0},
		{"no space for the copy", 24 * mib, []int64{9 * mib}, http.StatusInsufficientStorage, []diskfile.Format{qcow2, raw}, 0},
		{"another error", 24 * mib, nil, http.StatusForbidden, []diskfile.Format{qcow2}, http.StatusForbidden},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			store, err := images.OpenStore(t.TempDir(), images.StoreOptions{Reserve: 1})
			if err != nil {
				t.Fatal(err)
			}
			node := &importingNode{store: store, qcow2Status: tt.qcow2Status}
			server := httptest.NewServer(node)
			defer server.Close()
			c, err := client.New(server.URL, server.Client())
			if err != nil {
				t.Fatal(err)
			}
			disk := diskWithHoles(t, tt.size, tt.data)
			var p preparing
			p.Log = t.Logf
			got, uploadErr := p.upload(t.Context(), c, types.ImageOrder{Name: "disk"}, disk.Name())
			node.mu.Lock()
			defer node.mu.Unlock()
			if !slices.Equal(node.formats, tt.formats) {
				t.Errorf("uploaded the formats %q, want %q", node.formats, tt.formats)
			}
			if client.StatusOf(uploadErr) != tt.status {
				t.Fatalf("got %v, want status %d", uploadErr, tt.status)
			}
			if tt.status != 0 {
				return
			}
			_, want, err := store.Import(t.Context(), disk, images.ImportOptions{})
			if err != nil || got.Digest != want {
				t.Errorf("got digest %q (%v), want %q (%v)", got.Digest, uploadErr, want, err)
			}
		})
	}
}

type seekerFunc func(off int64) (int64, error)

func (s seekerFunc) Seek(off int64, _ int) (int64, error) { return s(off) }

func TestADiskIsSentRawUnlessItsHolesAreKnown(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		size int64
		seek seekerFunc
	}{
		{"everything is reported as data", 1 << 30, func(off int64) (int64, error) { return off, nil }},
		{"SEEK_DATA is not supported", 1 << 30, func(int64) (int64, error) { return 0, unix.EINVAL }},
		{"SEEK_DATA does not move", 1 << 30, func(int64) (int64, error) { return 0, nil }},
		{"too large for a qcow2", diskfile.MaxWriteBytes + 1, func(int64) (int64, error) { return 0, unix.ENXIO }},
	} {
		clusters, sparse := dataClusters(tt.seek, tt.size)
		if sparse {
			t.Errorf("%s: got a qcow2 of %d clusters, want a raw upload", tt.name, len(clusters))
		}
	}
}
