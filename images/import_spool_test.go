package images

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"runtime"
	"testing"
	"testing/iotest"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/diskfile"
)

// orderedQcow2 returns a disk, and a qcow2 file that has all of its clusters in order.
func orderedQcow2(t *testing.T, chunks int) (raw, file []byte) {
	raw = diskImage(chunks*wire.ChunkBytes, 1)
	var clusters []int64
	for at := int64(0); at < int64(len(raw)); at += diskfile.ClusterBytes {
		clusters = append(clusters, at)
	}
	var out bytes.Buffer
	check(t, diskfile.WriteQcow2(&out, bytes.NewReader(raw), int64(len(raw)), clusters))
	return raw, out.Bytes()
}

func TestQcow2IsConvertedWhileItArrives(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2)) // more workers would read further ahead
	raw, file := orderedQcow2(t, 8)
	s := openStore(t, t.TempDir())
	var early uint64
	progress := func(p ImportProgress) {
		if p.FileRead < p.FileBytes {
			early = p.RawBytes
		}
	}
	opts := ImportOptions{FileBytes: uint64(len(file)), SHA256: sha(file), Progress: progress}
	m, _, err := s.Import(t.Context(), bytes.NewReader(file), opts)
	check(t, err)
	if !bytes.Equal(readBack(t, s, m), raw) {
		t.Error("the image differs from the disk in the file")
	}
	if early < uint64(len(raw)/2) {
		t.Errorf("%d of %d bytes were converted before the download ended, want at least half", early, len(raw))
	}
}

func TestQcow2DownloadThatFailsLeavesTheStoreAsItWas(t *testing.T) {
	_, file := orderedQcow2(t, 4)
	half := file[:len(file)/2]
	changed := bytes.Clone(file)
	changed[len(changed)-1] ^= 1
	reset := errors.New("connection reset")
	isReset := func(err error) bool { return errors.Is(err, reset) }
	isRefusal := func(err error) bool { return errors.As(err, new(*RefusedError)) }
	for name, tt := range map[string]struct {
		from io.Reader
		want func(error) bool
	}{
		"reset":            {io.MultiReader(bytes.NewReader(half), iotest.ErrReader(reset)), isReset},
		"reset at the end": {io.MultiReader(bytes.NewReader(file), iotest.ErrReader(reset)), isReset},
		"truncated":        {bytes.NewReader(half), isRefusal},
		"changed":          {bytes.NewReader(changed), isRefusal},
		"longer":           {io.MultiReader(bytes.NewReader(file), bytes.NewReader(make([]byte, 3<<20))), isRefusal},
	} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, t.TempDir())
			mustImport(t, s, diskImage(wire.ChunkBytes, 2))
			before := files(t, s.dir)
			_, _, err := s.Import(t.Context(), tt.from, ImportOptions{FileBytes: uint64(len(file)), SHA256: sha(file)})
			if !tt.want(err) {
				t.Errorf("got the wrong kind of error: %v", err)
			}
			if after := files(t, s.dir); !reflect.DeepEqual(after, before) {
				t.Errorf("the store has %v, want %v", after, before)
			}
		})
	}
}

func TestFactsAfterAnImportReadNoChunk(t *testing.T) {
	s := openStore(t, t.TempDir())
	m, digest := mustImport(t, s, diskImage(wire.ChunkBytes, 1))
	want, _, err := s.factsOf(m)
	check(t, err)
	flipChecksum(t, s.chunkPath(m.Chunks[0]))
	if got, _, err := s.Facts(digest); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if _, _, err := s.Facts(digest); err == nil {
		t.Error("a second call did not read the damaged chunk")
	}
}
