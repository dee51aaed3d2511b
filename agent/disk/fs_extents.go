package disk

import (
	"errors"
	"fmt"
)

// Extent is a run of a file's bytes.
type Extent struct {
	Start int64 // from the volume's first byte; 0 for a hole, which reads as zeros
	Bytes int64
}

// maxExtents is in how many places a file may lie.
const maxExtents = 4096

// Extents collects where a file lies.
type Extents struct {
	list []Extent
	end  int64 // in the file
}

// Add notes that n bytes of the file, from byte from on, lie at start. They come in the file's order.
func (x *Extents) Add(from, start, n int64) error {
	switch {
	case from < x.end || start <= 0 || n <= 0 || from > maxBytes || start > maxBytes || n > maxBytes:
		return errors.New("the file's block map is corrupt")
	case len(x.list) >= maxExtents:
		return fmt.Errorf("the file has more than %d extents", maxExtents)
	}
	x.list = x.UpTo(from)
	x.end = from + n
	last := len(x.list) - 1
	if last >= 0 && x.list[last].Start != 0 && x.list[last].Start+x.list[last].Bytes == start {
		x.list[last].Bytes += n
		return nil
	}
	x.list = append(x.list, Extent{start, n})
	return nil
}

// UpTo returns the extents of a file of this size. What was not added is a hole.
func (x *Extents) UpTo(size int64) []Extent {
	if size > x.end {
		return append(x.list, Extent{Bytes: size - x.end})
	}
	return x.list
}
