package diskfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/adler32"
	"io"
	"sync"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/agent/inflate"
)

// Decoders are reused: creating one costs more than unpacking a cluster.
var (
	fastInflaters = sync.Pool{New: func() any { return new(inflate.Decoder) }}
	inflaters     = sync.Pool{New: func() any { return flate.NewReader(nil) }}
	unzstders     = sync.Pool{New: func() any {
		// A frame that wants a larger window than a cluster could need is damaged.
		d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(8<<20))
		if err != nil {
			panic(err) // the options are wrong
		}
		return d
	}}
)

// undeflate fills block from DEFLATE data without a header (RFC 1951); what follows them
// is left alone.
func undeflate(packed, block []byte) error {
	fast := fastInflaters.Get().(*inflate.Decoder)
	defer fastInflaters.Put(fast)
	if fast.Inflate(block, packed) == nil {
		return nil
	}
	// The fast decoder requires the stream to end with the block. QEMU does not, so neither does this decoder.
	r := inflaters.Get().(io.ReadCloser)
	defer inflaters.Put(r)
	if err := r.(flate.Resetter).Reset(bytes.NewReader(packed), nil); err != nil {
		return err
	}
	_, err := io.ReadFull(r, block)
	return err
}

// unzstd fills block from a zstd frame; what follows it is left alone.
func unzstd(packed, block []byte) error {
	d := unzstders.Get().(*zstd.Decoder)
	defer unzstders.Put(d)
	if err := d.Reset(bytes.NewReader(packed)); err != nil {
		return err
	}
	_, err := io.ReadFull(d, block)
	return err
}

// unzlib fills block from zlib data (RFC 1950) and checks their sum. Data that end
// before the block does, as at the end of a disk, leave zeros.
func unzlib(packed, block []byte) error {
	const deflate = 8
	if len(packed) < 2 || packed[0]&0xf != deflate {
		return errors.New("not zlib data")
	}
	src := bytes.NewReader(packed[2:])
	r := inflaters.Get().(io.ReadCloser)
	defer inflaters.Put(r)
	if err := r.(flate.Resetter).Reset(src, nil); err != nil {
		return err
	}
	n, err := readToEnd(r, block)
	if err != nil {
		return err
	}
	clear(block[n:])
	var sum [4]byte // right after the data: the decoder does not read ahead
	if _, err := io.ReadFull(src, sum[:]); err != nil {
		return err
	}
	if binary.BigEndian.Uint32(sum[:]) != adler32.Checksum(block[:n]) {
		return errors.New("checksum mismatch")
	}
	return nil
}

// readToEnd reads all of r, which has to fit into p.
func readToEnd(r io.Reader, p []byte) (n int, err error) {
	var over [1]byte
	for {
		rest := p[n:]
		if len(rest) == 0 {
			rest = over[:]
		}
		k, err := r.Read(rest)
		if n+k > len(p) {
			return n, errors.New("data exceeds the block size")
		}
		n += k
		switch err {
		case nil:
		case io.EOF:
			return n, nil
		default:
			return n, err
		}
	}
}
