package disk

import "fmt"

// ReadRange reads up to n bytes of a file from an offset, without reading what comes before. The caller bounds the
// offset, since a chain of clusters may loop.
func (f *FAT) ReadRange(path string, offset, n int64) ([]byte, error) {
	e, err := f.find(path)
	if err != nil {
		return nil, err
	}
	n = min(n, int64(e.size)-offset)
	if e.folder || offset < 0 || n <= 0 {
		return nil, fmt.Errorf("%s has no data at byte %d", path, offset)
	}
	c := f.valid(e.cluster)
	for ; offset >= f.cluster && c != 0; offset -= f.cluster {
		c = f.next(c)
	}
	b := f.chain(c, offset+n)
	if int64(len(b)) < offset+n {
		return nil, fmt.Errorf("%s: unexpected end of file", path)
	}
	return b[offset:], nil
}
