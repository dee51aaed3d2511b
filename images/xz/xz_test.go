package xz

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/lpmos/lpmos/appliance/testkit"
)

const testDictionary = 64 << 20

// pack has the xz tool pack data.
func pack(t testing.TB, data []byte, args ...string) []byte {
	t.Helper()
	testkit.Need(t, "xz")
	cmd := exec.Command("xz", append([]string{"-c"}, args...)...)
	cmd.Stdin = bytes.NewReader(data)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("xz %v: %v: %s", args, err, stderr.Bytes())
	}
	return out
}

func unpack(file []byte) ([]byte, error) {
	r, err := NewReader(bytes.NewReader(file), testDictionary)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// mixed is data of several kinds: machine code, zeros, noise, and words that repeat
// at all distances.
func mixed(t testing.TB, size int) []byte {
	t.Helper()
	program, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(1, 2))
	data := bytes.Clone(program[4096:min(len(program), 4096+size/2)])
	data = append(data, make([]byte, size/8)...)
	for range size / 64 {
		data = append(data, byte(rng.Uint32()))
	}
	for len(data) < size {
		from := rng.IntN(len(data) - 300)
		data = append(data, data[from:from+1+rng.IntN(299)]...)
		data = append(data, byte(rng.IntN(4)))
	}
	return data[:size]
}

func TestUnpacksWhatXzPacks(t *testing.T) {
	t.Parallel()
	unpackWhatXzPacks(t, false)
}

func unpackWhatXzPacks(t *testing.T, exhaustive bool) {
	size, levels := 150_000, []int{0, 6}
	if exhaustive {
		size, levels = 600_000, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}
	}
	data := mixed(t, size)
	var all [][]string
	for _, level := range levels {
		all = append(all, []string{fmt.Sprintf("-%d", level)})
	}
	for _, check := range []string{"none", "crc32", "crc64", "sha256"} {
		all = append(all, []string{"-1", "--check=" + check})
	}
	for _, filter := range []string{"--x86", "--x86=start=4096", "--arm64", "--arm64=start=65536", "--delta=dist=1", "--delta=dist=256"} {
		all = append(all, []string{filter, "--lzma2=preset=1"})
	}
	all = append(all,
		[]string{"--delta=dist=4", "--x86", "--arm64", "--lzma2=preset=1"},
		[]string{"--lzma2=preset=1,lc=0,lp=4,pb=4"},
		[]string{"--lzma2=preset=1,lc=4,lp=0,pb=0"},
		[]string{"--lzma2=preset=1,dict=4KiB"},
		[]string{"-1", "-T2", "--block-size=100000"}, // headers with sizes
		[]string{"-1", "-T1", "--block-size=99999"},  // headers without
	)
	for _, args := range all {
		got, err := unpack(pack(t, data, args...))
		if err != nil || !bytes.Equal(got, data) {
			t.Errorf("%v: %d bytes of %d, %v", args, len(got), len(data), err)
		}
	}
}

func TestUnpacksFewBytes(t *testing.T) {
	t.Parallel()
	for size := range 20 {
		data := bytes.Repeat([]byte{0xe8}, size)
		for _, args := range [][]string{{"-6"}, {"--x86", "--arm64", "--lzma2"}} {
			if got, err := unpack(pack(t, data, args...)); err != nil || !bytes.Equal(got, data) {
				t.Errorf("%d bytes with %v: %x, %v", size, args, got, err)
			}
		}
	}
}

// More than a window holds, so that it is moved.
func TestUnpacksMoreThanTheWindow(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	data := bytes.Repeat(mixed(t, 1<<20), 12)
	for _, args := range [][]string{{"--lzma2=preset=0,dict=64KiB"}, {"--lzma2=preset=0,dict=4MiB"}} {
		got, err := unpack(pack(t, data, args...))
		if err != nil || !bytes.Equal(got, data) {
			t.Errorf("%v: %d bytes of %d, %v", args, len(got), len(data), err)
		}
	}
}

func TestUnpacksStreamsAndPadding(t *testing.T) {
	t.Parallel()
	a, b, none := pack(t, []byte("one, "), "--check=crc32"), pack(t, []byte("two")), pack(t, nil)
	zeros := make([]byte, 512)
	for name, file := range map[string][]byte{
		"two streams":    bytes.Join([][]byte{a, b}, nil),
		"padded":         bytes.Join([][]byte{a, zeros[:4], b, zeros}, nil),
		"one of nothing": bytes.Join([][]byte{none, a, none, b}, nil),
	} {
		if got, err := unpack(file); err != nil || string(got) != "one, two" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for name, file := range map[string][]byte{
		"a tail":          append(bytes.Clone(a), "tail"...),
		"another format":  []byte("no xz file at all"),
		"half a magic":    []byte("\xfd7zXY\x00 and so on"),
		"odd padding":     append(bytes.Clone(a), 0),
		"nothing":         nil,
		"padding at once": append(zeros[:4:4], a...),
	} {
		if _, err := unpack(file); !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrCutShort) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func small(t testing.TB) (data, file []byte) {
	data = mixed(t, 3000)
	return data, pack(t, data, "-6", "--block-size=1700")
}

func TestEveryTruncationIsCutShort(t *testing.T) {
	t.Parallel()
	data, file := small(t)
	for n := range file {
		got, err := unpack(file[:n])
		if !errors.Is(err, ErrCutShort) || !bytes.HasPrefix(data, got) {
			t.Errorf("%d of %d bytes: %d bytes, %v", n, len(file), len(got), err)
		}
	}
}

func TestEveryFlippedBitIsFound(t *testing.T) {
	t.Parallel()
	flipBits(t, false)
}

func flipBits(t *testing.T, exhaustive bool) {
	_, file := small(t)
	for i := range file {
		for bit := range 8 {
			if !exhaustive && bit != i%8 {
				continue
			}
			file[i] ^= 1 << bit
			_, err := unpack(file)
			file[i] ^= 1 << bit
			if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrCutShort) {
				t.Errorf("bit %d of byte %d of %d: %v", bit, i, len(file), err)
			}
		}
	}
}

func TestSaysWhatIsNotSupported(t *testing.T) {
	t.Parallel()
	for want, args := range map[string][]string{
		"the xz filter for PowerPC":                                         {"--powerpc", "--lzma2=preset=0"},
		"dictionary size of 96 MiB exceeds the limit of 64 MiB; recompress": {"--lzma2=preset=0,dict=96MiB"},
	} {
		_, err := NewReader(bytes.NewReader(pack(t, []byte("x"), args...)), testDictionary)
		if !errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", args, err, want)
		}
	}
}

func TestABrokenSourceIsNoDamage(t *testing.T) {
	t.Parallel()
	_, file := small(t)
	gone := errors.New("the cable is out")
	r, err := NewReader(io.MultiReader(bytes.NewReader(file[:1000]), iotest.ErrReader(gone)), testDictionary)
	if err == nil {
		_, err = io.Copy(io.Discard, r)
	}
	if !errors.Is(err, gone) || errors.Is(err, ErrDamaged) {
		t.Error(err)
	}
}

func TestCloseEndsTheDecoders(t *testing.T) {
	t.Parallel()
	file := bytes.Repeat(pack(t, make([]byte, 40<<20), "-0"), 3)
	r, err := NewReader(bytes.NewReader(file), testDictionary)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(r, make([]byte, 1000)); err != nil {
		t.Fatal(err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	for _, b := range r.blocks {
		for range b.out { // ends when the decoder does
		}
	}
	if _, err := r.Read(make([]byte, 1)); err == nil || err == io.EOF {
		t.Errorf("read after Close: %v", err)
	}
}

func BenchmarkReader(b *testing.B) {
	data := mixed(b, 8<<20)
	file := pack(b, data, "-6")
	b.SetBytes(int64(len(data)))
	for b.Loop() {
		if _, err := unpack(file); err != nil {
			b.Fatal(err)
		}
	}
}

// FuzzReader tries whole files, and, behind good headers without a check, the data alone.
func FuzzReader(f *testing.F) {
	_, file := small(f)
	plain := pack(f, mixed(f, 3000), "--check=none", "--lzma2=preset=6,dict=4KiB")
	const headers = 24
	f.Add(file, false)
	f.Add(plain[headers:], true)
	f.Add(pack(f, []byte("hello"), "--x86", "--arm64", "--lzma2=preset=0"), false)
	f.Fuzz(func(t *testing.T, data []byte, alone bool) {
		if alone {
			data = append(plain[:headers:headers], data...)
		}
		r, err := NewReader(bytes.NewReader(data), 1<<20)
		if err == nil {
			defer r.Close()
			_, err = io.CopyN(io.Discard, r, 8<<20)
		}
		if err != nil && err != io.EOF && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrCutShort) && !errors.Is(err, ErrUnsupported) {
			t.Errorf("%T %v", err, err)
		}
	})
}
