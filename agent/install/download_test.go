package install

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/inflate"
	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// silent is a peer that vanished without notice.
type silent struct{ closed chan struct{} }

func (s silent) Read([]byte) (int, error) { <-s.closed; return 0, errors.New("closed") }
func (s silent) Close() error             { close(s.closed); return nil }

type inMemory struct{ *bytes.Reader }

func (inMemory) Close() error { return nil }

func member(b []byte) (io.ReadCloser, error) { return inMemory{bytes.NewReader(b)}, nil }

// Any damage a source does to a chunk is detected and reported to the node. The chunk is refetched and
// the disk ends up correct.
func TestSourceFaults(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		image := gptImage(t, 17*mib)
		const size = 32 * mib
		raw := image[3*chunkBytes : 4*chunkBytes]
		wrong := bytes.Clone(raw)
		wrong[0]++
		sound := newSource(t, image, 512)
		for _, c := range []struct {
			name   string
			serve  func(m []byte) (io.ReadCloser, error)
			reason string
		}{
			{"no connection", func([]byte) (io.ReadCloser, error) { return nil, errors.New("connection refused") }, "connection refused"},
			{"cut", func(m []byte) (io.ReadCloser, error) { return member(m[:len(m)/2]) }, "truncated"},
			{"cut in the checksum", func(m []byte) (io.ReadCloser, error) { return member(m[:len(m)-3]) }, "truncated"},
			{"a broken line", func(m []byte) (io.ReadCloser, error) {
				return io.NopCloser(io.MultiReader(bytes.NewReader(m[:1000]), broken{})), nil
			}, "reset by peer"},
			{"nothing", func([]byte) (io.ReadCloser, error) { return member(nil) }, "truncated"},
			{"no gzip", func([]byte) (io.ReadCloser, error) { return member([]byte(strings.Repeat("<html>", 9))) }, "invalid gzip header"},
			{"other bytes", func([]byte) (io.ReadCloser, error) { return member(gz(t, wrong)) }, "unexpected SHA-256"},
			{"another chunk of the image", func([]byte) (io.ReadCloser, error) { return member(sound.members[0]) }, "unexpected SHA-256"},
			{"a short chunk", func([]byte) (io.ReadCloser, error) { return member(gz(t, raw[:len(raw)-1])) }, "truncated"},
			{"a long chunk", func([]byte) (io.ReadCloser, error) { return member(gz(t, append(bytes.Clone(raw), 0))) }, "larger than expected"},
			{"a second member", func(m []byte) (io.ReadCloser, error) { return member(append(bytes.Clone(m), gz(t, nil)...)) }, "trailing bytes"},
			{"a broken checksum", func(m []byte) (io.ReadCloser, error) {
				m = bytes.Clone(m)
				m[len(m)-8]++
				return member(m)
			}, "checksum"},
			{"no end", func([]byte) (io.ReadCloser, error) { return io.NopCloser(new(emptyBlocks)), nil }, "received more than"},
			{"silence", func([]byte) (io.ReadCloser, error) { return silent{make(chan struct{})}, nil }, "no data received for"},
		} {
			src := sound.again()
			src.pieces = map[int]wire.Pieces{3: wire.PiecesOf(sound.members[3])}
			src.fault = func(i, attempt int, m []byte) (io.ReadCloser, error) {
				if i == 3 && attempt <= 2 {
					return c.serve(m)
				}
				return nil, nil
			}
			g := grantFor(src.man, size, wire.Contents{})
			d := newMemDisk(size, 512)
			err := installTo(context.Background(), g, src, d, func(o *Options) {
				if c.name == "silence" {
					o.StallTimeout = 100 * time.Millisecond
				}
			})
			if err != nil {
				t.Errorf("%s: %v", c.name, err)
				continue
			}
			if !bytes.Equal(d.view[3*chunkBytes:4*chunkBytes], raw) {
				t.Errorf("%s: the chunk on the disk is wrong", c.name)
			}
			if src.fetches[3] != 3 || len(src.bad) != 2 {
				t.Errorf("%s: %d fetches, and the node was told of %v", c.name, src.fetches[3], src.bad)
				continue
			}
			if b := src.bad[0]; b.Index != 3 || b.URL != "3" || !strings.Contains(b.Reason, c.reason) {
				t.Errorf("%s: the node was told %+v, want %q in it", c.name, b, c.reason)
			}
		}
	})
}

// The chunk's name is wrong here, so only a member that is not hashed again can pass.
func TestOnlyAWholeVouchedMemberIsSparedTheSecondHash(t *testing.T) {
	t.Parallel()
	raw := make([]byte, 3*wire.PieceBytes)
	noise(raw, 1)
	sound := gz(t, raw)
	pieces := wire.PiecesOf(sound)
	rotten, repacked := bytes.Clone(sound), bytes.Clone(sound)
	rotten[100]++
	repacked[4]++ // the time in the header
	for name, c := range map[string]struct {
		from    wire.ChunkSource
		member  []byte
		refusal string
	}{
		"from the node":            {wire.ChunkSource{Pieces: pieces}, sound, ""},
		"from a neighbour":         {wire.ChunkSource{PiecesSum: pieces.Sum()}, sound, ""},
		"only the source vouches":  {wire.ChunkSource{}, sound, "unexpected SHA-256"},
		"packed anew":              {wire.ChunkSource{PiecesSum: pieces.Sum()}, repacked, "unexpected SHA-256"},
		"a list that is too short": {wire.ChunkSource{Pieces: pieces[:len(pieces)/2]}, sound, "unexpected SHA-256"},
		"a list that is too long":  {wire.ChunkSource{Pieces: slices.Concat(pieces, pieces)}, sound, "unexpected SHA-256"},
		"rotten in memory":         {wire.ChunkSource{Pieces: wire.PiecesOf(rotten)}, rotten, "checksum"},
	} {
		a := arrival{from: c.from, chunk: share.NewCache(0).Add(1, "wrong")}
		body := share.Body{ReadCloser: io.NopCloser(bytes.NewReader(c.member)), Size: len(c.member), Pieces: wire.PiecesOf(c.member)}
		var err error
		a.member, err = a.chunk.Receive(c.from, body)
		must(t, err)
		err = a.unpack(new(inflate.Decoder), make([]byte, len(raw)), "wrong")
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: %v, want %q", name, err, c.refusal)
		}
	}
}

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, errors.New("connection reset by peer") }

// emptyBlocks is a gzip member that goes on forever without giving a byte.
type emptyBlocks struct{ header bool }

func (e *emptyBlocks) Read(p []byte) (int, error) {
	if !e.header {
		e.header = true
		return copy(p, []byte{0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255}), nil
	}
	// Stored blocks of no bytes: 00, length 0, its complement.
	n := len(p) / 5 * 5
	if n == 0 {
		return len(p), nil
	}
	for i := 0; i < n; i += 5 {
		copy(p[i:], []byte{0, 0, 0, 0xff, 0xff})
	}
	return n, nil
}

func TestTheNodeAnswersOddly(t *testing.T) {
	image := gptImage(t, 17*mib)
	const size = 32 * mib
	src := newSource(t, image, 512)
	src.next = func(n int, req wire.NextRequest) (wire.NextResponse, error) {
		switch n {
		case 1, 2, 5:
			return wire.NextResponse{}, errors.New("no route to host")
		case 3:
			return wire.NextResponse{RetryAfterMS: 10}, nil
		case 6: // what nobody asked for, and one chunk twice
			i := append(req.Need, 0)[0]
			return wire.NextResponse{Fetch: []wire.ChunkSource{{Index: -1}, {Index: 99}, {Index: 1 << 30}, {Index: i, URL: fmt.Sprint(i)}, {Index: i, URL: fmt.Sprint(i)}}}, nil
		}
		return wire.NextResponse{}, nil
	}
	var messages []string
	g := grantFor(src.man, size, wire.Contents{})
	d := newMemDisk(size, 512)
	err := installTo(context.Background(), g, src, d, func(o *Options) {
		o.Report = func(p wire.Progress) { messages = append(messages, p.Message) }
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, why := range []string{"no route to host", "no source is available"} {
		if !slices.ContainsFunc(messages, func(m string) bool { return strings.Contains(m, why) }) {
			t.Errorf("people were not told that the install waits because of %q", why)
		}
	}
	for i, n := range src.fetches {
		if n != 1 {
			t.Errorf("chunk %d was fetched %d times", i, n)
		}
	}
}

func TestAFinalAnswerEndsTheInstall(t *testing.T) {
	src := newSource(t, gptImage(t, 17*mib), 512)
	src.next = func(n int, _ wire.NextRequest) (wire.NextResponse, error) {
		if n == 1 {
			return wire.NextResponse{}, nil
		}
		return wire.NextResponse{}, &wire.TaskError{Code: wire.CodeInternal, Message: "the task was cancelled"}
	}
	g := grantFor(src.man, 32*mib, wire.Contents{})
	err := installTo(context.Background(), g, src, newMemDisk(32*mib, 512), nil)
	if code(err) != wire.CodeInternal || !strings.Contains(err.Error(), "cancelled") {
		t.Errorf("%v", err)
	}
}

func TestADiskThatFails(t *testing.T) {
	t.Parallel()
	image := gptImage(t, 17*mib)
	src := newSource(t, image, 512)
	const size = 32 * mib
	g := grantFor(src.man, size, wire.Contents{})
	const seedAt = size - seedFromEnd
	for _, c := range []struct {
		name string
		off  int64
	}{
		{"a chunk", 3 * chunkBytes},
		{"a zero chunk", 2 * chunkBytes},
		{"the seed", seedAt},
		{"the boot record", 0},
		{"the partition table", 512},
		{"the first chunk", 8192},
	} {
		d := newMemDisk(size, 512)
		d.spoil = func(off int64, p []byte) []byte {
			// The wipe goes well: it writes other bytes at these places.
			if off == c.off && (len(p) == chunkBytes || len(p) == chunkBytes-8192 || len(p) == 8192-512 || len(p) == 512 && !allZero(p)) {
				p[len(p)-1] ^= 0x10
			}
			return p
		}
		err := installTo(context.Background(), g, src, d, nil)
		says := fmt.Sprintf("disk sdb (serial SN1) is failing: read-back verification failed for the data at byte %d; replace it", c.off)
		if code(err) != wire.CodeVerifyFailed || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", c.name, err, says)
		}
		if !allZero(d.view[:512]) {
			t.Errorf("%s: the disk would start", c.name)
		}
	}
	d := newMemDisk(size, 512)
	d.spoil = func(off int64, p []byte) []byte {
		if off == 0 && allZero(p) {
			p[1] = 1 // a wipe that does not take
		}
		return p
	}
	if err := installTo(context.Background(), g, src, d, nil); code(err) != wire.CodeDiskError || !strings.Contains(err.(*wire.TaskError).Details, "still contains the old data") {
		t.Errorf("a wipe that does not take: %v", err)
	}
}

func FuzzInflate(f *testing.F) {
	raw := []byte("a chunk of a few bytes")
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(raw)
	w.Close()
	f.Add(b.Bytes())
	f.Add(b.Bytes()[:10])
	name := digest(raw)
	f.Fuzz(func(t *testing.T, in []byte) {
		var z inflate.Decoder
		out := make([]byte, len(raw))
		a := arrival{chunk: share.NewCache(0).Add(1, name), member: in}
		if err := a.unpack(&z, out, name); err == nil && !bytes.Equal(out, raw) {
			t.Errorf("%x passes for the chunk", in)
		}
	})
}
