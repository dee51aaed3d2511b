package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
)

// half is a partition of any size that holds only the metadata of a mirror.
func half(t testing.TB, m Mirror) *Volume {
	t.Helper()
	off, data, err := m.Metadata(1)
	if err != nil {
		t.Fatal(err)
	}
	return Open(sparse{off: string(data)}, 0, m.Partition)
}

func TestTheBitmapCoversWhatIsNotEqual(t *testing.T) {
	t.Parallel()
	const tib = 1 << 40
	for _, c := range []struct {
		partition, equal    int64
		chunk               string
		bits, dirty, resync int64 // the last in sectors
	}{
		{partition: 125*mib + 512, equal: 125*mib + 512, chunk: "64 MB", bits: 2, dirty: 0, resync: -1},
		{partition: 1025 * mib, equal: 128 * mib, chunk: "64 MB", bits: 16, dirty: 14, resync: 128 * 2048},
		{partition: 1026 * mib, equal: 127*mib + 512, chunk: "64 MB", bits: 17, dirty: 16, resync: 127 * 2048},
		{partition: 63*tib + mib, equal: 2048 * mib, chunk: "64 MB", bits: 63 << 14, dirty: 63<<14 - 32, resync: 2048 * 2048},
		{partition: 64*tib + mib, equal: 2048 * mib, chunk: "128 MB", bits: 64 << 13, dirty: 64<<13 - 16, resync: 2048 * 2048},
		{partition: 500*tib + mib, equal: 2048 * mib, chunk: "512 MB", bits: 500 << 11, dirty: 500<<11 - 4, resync: 2048 * 2048},
	} {
		_, data, err := Mirror{Name: "root", Partition: c.partition, Equal: c.equal}.Metadata(0)
		if err != nil {
			t.Fatal(err)
		}
		name := file(t, 0)
		write(t, name, 0, data[:bitmapBytes])
		out := run(t, "mdadm", "-X", name)
		if !strings.Contains(out, "Chunksize : "+c.chunk) || !strings.Contains(out, fmt.Sprintf(": %d bits (chunks), %d dirty", c.bits, c.dirty)) {
			t.Errorf("%+v: mdadm -X says\n%s", c, out)
		}
		if c.dirty > 0 && (data[256]&1 != 0 || data[256+(c.bits-1)/8]>>((c.bits-1)%8) != 1) {
			t.Errorf("%+v: the dirty bits are not the last ones", c)
		}
		if resync := int64(binary.LittleEndian.Uint64(data[bitmapBytes+208:])); resync != c.resync {
			t.Errorf("%+v: the kernel would copy from sector %d", c, resync)
		}
	}
}

func TestMdadmFindsTheSuperblockOfAnyPartition(t *testing.T) {
	t.Parallel()
	for _, size := range []int64{2 * mib, 5*mib + 512, 6*mib - 512, 3<<40 + 4096} {
		m := Mirror{Name: "root", ID: MakeGUID("array"), Partition: size}
		off, data, err := m.Metadata(0)
		if err != nil || off < m.Size() || off+int64(len(data)) > size {
			t.Fatalf("in %d bytes the metadata is at %d: %v", size, off, err)
		}
		name := file(t, size)
		write(t, name, off, data)
		if out := run(t, "mdadm", "-E", name); !strings.Contains(out, "- correct") || !strings.Contains(out, "Version : 1.0") {
			t.Errorf("%d bytes: mdadm -E says\n%s", size, out)
		}
	}
}

func TestWhatCannotBeAMirror(t *testing.T) {
	for _, m := range []Mirror{
		{Name: "root", Partition: 2*mib - 512},
		{Name: "root", Partition: 1 << 52},
		{Name: "", Partition: 8 * mib},
		{Name: strings.Repeat("x", 29), Partition: 8 * mib},
	} {
		if _, _, err := m.Metadata(0); err == nil {
			t.Errorf("%+v is accepted", m)
		}
	}
}

func TestAHalfIsReadBack(t *testing.T) {
	m := Mirror{Name: "root", ID: MakeGUID("array"), Created: 1_700_000_000, Partition: 8 * mib}
	v := half(t, m)
	if got := v.mdMembership(); got.Member != "1" || got.Members != 2 {
		t.Errorf("%+v", got)
	}
	if inner := v.Mirrored(); inner == nil || inner.size != 7*mib {
		t.Errorf("its contents are %+v", inner)
	}
	if !v.UnusedHalf(m.ID) || v.UnusedHalf(MakeGUID("another")) {
		t.Error("it is not known by its array")
	}
	for _, field := range []int{mdEvents, mdUpdated} {
		off, data, _ := m.Metadata(1)
		data[bitmapBytes+field]++
		if Open(sparse{off: string(data)}, 0, m.Partition).UnusedHalf(m.ID) {
			t.Errorf("it is unused although byte %d of its superblock has changed", field)
		}
	}
}

func FuzzHalf(f *testing.F) {
	const size = 2 * mib
	_, data, err := Mirror{Name: "root", Partition: size}.Metadata(0)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(data[bitmapBytes:][:512], []byte("XFSB\x00\x00\x10\x00\xff\xff\xff\xff\xff\xff\xff\xff"))
	f.Add([]byte(nil), append(make([]byte, 1024+56), 0x53, 0xef))
	f.Fuzz(func(t *testing.T, superblock, start []byte) {
		b := make([]byte, size)
		copy(b, start)
		copy(b[md10(size):], superblock)
		v := Open(bytes.NewReader(b), 0, size)
		v.UnusedHalf(GUID{})
		v.FilesystemBytes()
		if inner := v.Mirrored(); inner != nil && inner.size >= size {
			t.Errorf("a half of %d bytes holds %d", size, inner.size)
		}
	})
}
