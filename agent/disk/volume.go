package disk

import (
	"errors"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/plain"
)

// Volume is a range of a disk that may hold a file system: a partition, or all of it.
type Volume struct {
	r    io.ReaderAt
	base int64
	size int64
	head []byte // its first bytes
	err  error  // the first read that failed
}

// headBytes reaches past the last superblock that is looked for at a start (UFS).
const headBytes = 272 << 10

// Open looks at size bytes of a disk from byte base on.
func Open(r io.ReaderAt, base, size int64) *Volume {
	v := &Volume{r: r, base: base, size: max(size, 0)}
	if base < 0 || base > maxBytes || v.size > maxBytes {
		v.size = 0
	}
	if b, err := readAt(r, v.base, int(min(v.size, headBytes))); err == nil {
		v.head = b
	}
	// On failure, later reads fetch what they need and report their own errors.
	return v
}

// Err returns the first read error. What was found is still valid, but may be incomplete.
func (v *Volume) Err() error { return v.err }

// at returns n bytes at an offset, nil when they lie outside or cannot be read.
func (v *Volume) at(off int64, n int) []byte {
	if off < 0 || n < 0 || off > v.size-int64(n) {
		return nil
	}
	if off+int64(n) <= int64(len(v.head)) {
		return v.head[off : off+int64(n)]
	}
	b, err := readAt(v.r, v.base+off, n)
	if err != nil {
		if v.err == nil {
			v.err = err
		}
		return nil
	}
	return b
}

// has reports whether the bytes at an offset are these.
func (v *Volume) has(off int64, want string) bool { return string(v.at(off, len(want))) == want }

// Tolerant reads a disk that may be failing. Unreadable sectors read as zeros, so that the rest
// can be identified, and Failed reports them. A disk may take minutes to give up on a sector, so
// attempts are limited.
type Tolerant struct {
	R   io.ReaderAt
	Now func() time.Time // time.Now if nil

	failures int
	spent    time.Duration  // on reads that failed
	bad      map[int64]bool // sectors
	place    int64
	err      error
}

const (
	sectorBytes = 512
	page        = 4096 // what a kernel reads at least
	maxFailed   = 24   // reads
	maxWaiting  = time.Minute
)

// ReadAt never fails.
func (t *Tolerant) ReadAt(b []byte, off int64) (int, error) {
	if t.failures == 0 && t.read(b, off) == nil {
		return len(b), nil
	}
	row := 0 // of pages of which nothing can be read: the rest of such a stretch is bad, too
	each(b, off, page, func(b []byte, off int64) {
		switch {
		case row == 2:
			clear(b)
		case !t.known(b, off) && t.read(b, off) == nil, t.sectors(b, off):
			row = 0
		default:
			row++
		}
	})
	return len(b), nil
}

// known reports whether a part of these bytes is known to be bad.
func (t *Tolerant) known(b []byte, off int64) (is bool) {
	each(b, off, sectorBytes, func(_ []byte, off int64) { is = is || t.bad[off/sectorBytes] })
	return is
}

// sectors reads a failed page sector by sector and reports whether any succeeded. If the kernel
// caches whole pages they all fail, and two attempts are enough to tell.
func (t *Tolerant) sectors(b []byte, off int64) (some bool) {
	failed := 0
	each(b, off, sectorBytes, func(b []byte, off int64) {
		if failed < 2 && !t.bad[off/sectorBytes] {
			err := t.read(b, off)
			if err == nil {
				some = true
				return
			}
			failed++
			if t.err == nil {
				t.place, t.err = off, err
			}
		}
		clear(b)
		if t.bad == nil {
			t.bad = map[int64]bool{}
		}
		t.bad[off/sectorBytes] = true
	})
	return some
}

// errGivenUp is returned for reads that are no longer attempted.
var errGivenUp = errors.New("the disk is failing")

func (t *Tolerant) read(b []byte, off int64) error {
	if t.failures >= maxFailed || t.spent >= maxWaiting {
		return errGivenUp
	}
	now := t.Now
	if now == nil {
		now = time.Now
	}
	began := now()
	_, err := io.ReadFull(io.NewSectionReader(t.R, off, int64(len(b))), b)
	if err != nil {
		t.failures++
		t.spent += now().Sub(began)
	}
	return err
}

// each splits a range at multiples of size.
func each(b []byte, off, size int64, f func(b []byte, off int64)) {
	for len(b) > 0 {
		n := min(size-off%size, int64(len(b)))
		f(b[:n], off)
		b, off = b[n:], off+n
	}
}

// Failed returns the first place that could not be read, and why; nil if all could.
func (t *Tolerant) Failed() (off int64, err error) { return t.place, t.err }

// MaxString is how much of a string from a disk or firmware is kept, in bytes.
const MaxString = 128

// Clean sanitises a string from a disk: printable characters, single spaces, limited length. Nodes
// apply the same rules: a label that they altered would never match the approved one.
func Clean(s string) string {
	var b strings.Builder
	space := false
	for _, r := range s {
		if r == ' ' || r == utf8.RuneError || !plain.IsPrint(r) {
			space = true
			continue
		}
		gap := ""
		if space && b.Len() > 0 {
			gap = " "
		}
		space = false
		if b.Len()+len(gap)+utf8.UTFMax > MaxString {
			break
		}
		b.WriteString(gap)
		b.WriteRune(r)
	}
	return b.String()
}
