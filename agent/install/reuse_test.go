package install

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestAReinstallFetchesOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	const size = 104 * mib
	image := gptImage(t, 89*mib) // more chunks than are sampled
	src := newSource(t, image, 512)
	d := newMemDisk(size, 512)
	copy(d.view, image)
	d.view[7*chunkBytes+5]++
	d.view[2*chunkBytes+5]++ // zeros in the image
	d.view[len(image)] = 1   // an old partition that begins right after the image's short last chunk
	old := wire.Contents{Table: "gpt", Partitions: []wire.Partition{{StartBytes: 12 * mib, SizeBytes: 77 * mib}, {StartBytes: 89 * mib, SizeBytes: mib}}}
	var last wire.Progress
	err := installTo(t.Context(), grantFor(src.man, size, old), src, d, func(o *Options) { o.Report = func(p wire.Progress) { last = p } })
	if err != nil {
		t.Fatal(err)
	}
	if got := slices.Sorted(maps.Keys(src.fetches)); !slices.Equal(got, []int{0, 7}) {
		t.Errorf("fetched chunks %v, want the partition table and the changed one", got)
	}
	if !bytes.Equal(d.view[chunkBytes:len(image)], image[chunkBytes:]) || d.view[len(image)] != 0 {
		t.Error("old data is left on the disk")
	}
	if want := uint64(len(image) - 3*chunkBytes); last.Details.BytesKept != want {
		t.Errorf("%d bytes are reported as kept, want %d", last.Details.BytesKept, want)
	}
}

func TestEqualChunksAreFetchedOnce(t *testing.T) {
	t.Parallel()
	image := gptImage(t, 25*mib)
	copy(image[5*chunkBytes:], image[3*chunkBytes:4*chunkBytes])
	src := newSource(t, image, 512)
	d := newMemDisk(40*mib, 512)
	if err := installTo(t.Context(), grantFor(src.man, 40*mib, wire.Contents{}), src, d, nil); err != nil {
		t.Fatal(err)
	}
	if n := src.fetches[3] + src.fetches[5]; n != 1 || !bytes.Equal(d.view[chunkBytes:len(image)], image[chunkBytes:]) {
		t.Errorf("fetched %d times, or the disk differs from the image", n)
	}
}

// wrapping is a disk with a faked size: chunk 4 lands on another, once that has been read back.
type wrapping struct {
	*memDisk
	victim   int64
	readBack chan struct{}
}

func (d wrapping) ReadAt(p []byte, off int64) (int, error) {
	if off == d.victim*chunkBytes && len(p) == chunkBytes {
		defer close(d.readBack)
	}
	return d.memDisk.ReadAt(p, off)
}

func (d wrapping) WriteAt(p []byte, off int64) (int, error) {
	if off == 4*chunkBytes {
		<-d.readBack
		d.memDisk.WriteAt(p, d.victim*chunkBytes)
	}
	return d.memDisk.WriteAt(p, off)
}

func TestAChunkThatIsOverwrittenAfterItsReadBackIsNoticed(t *testing.T) {
	t.Parallel()
	image := gptImage(t, 25*mib)
	src := newSource(t, image, 512)
	for kind, victim := range map[string]int64{"written": 1, "zeroed": 2, "kept": 3} {
		d := wrapping{newMemDisk(40*mib, 512), victim, make(chan struct{})}
		var old wire.Contents
		if kind == "kept" {
			old.Table = "gpt"
			copy(d.view, image[:4*chunkBytes])
		}
		if err := installTo(t.Context(), grantFor(src.man, 40*mib, old), src, d, nil); code(err) != wire.CodeVerifyFailed {
			t.Errorf("a %s chunk: got %v, want a failed verification", kind, err)
		}
	}
}

func TestAGUIDIsFoundAtEveryOffset(t *testing.T) {
	const id = "0fc63daf-8483-4772-8e79-3d69d8477de4"
	for at := range 200 - len(id) + 1 {
		for text, want := range map[string]bool{id: true, strings.ToUpper(id): true, id[1:]: false} {
			b := make([]byte, 200)
			if copy(b[at:], text); names(b, id) != want {
				t.Errorf("%s at %d: found is %v", text, at, !want)
			}
		}
	}
}
