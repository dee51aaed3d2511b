package boltcheck

import "io"

// UsedBytes returns where the pages in use end. bbolt writes beyond that only when it has no free page left.
func UsedBytes(f io.ReaderAt, size int64) (int64, error) {
	c := &checker{f: f}
	if _, err := c.meta(size); err != nil {
		return 0, err
	}
	return int64(c.end) * c.pageSize, nil
}
