package lease

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
)

// mark records the last write of the lease file in a file of its own. It shows that the lease file has vanished or
// gone back to an earlier state. A mark that is behind, missing or damaged does no harm, so no lease waits for it to
// reach the disk.
type mark struct {
	txID       uint64 // 0: there is no mark
	generation uint8
}

const markLen = 13

func markPath(path string) string { return strings.TrimSuffix(path, ".db") + ".mark" }

func (m mark) encode() []byte {
	b := append(binary.BigEndian.AppendUint64(nil, m.txID), m.generation)
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// decodeMark returns the zero mark for anything that encode has not written.
func decodeMark(b []byte) mark {
	if len(b) != markLen {
		return mark{}
	}
	m := mark{txID: binary.BigEndian.Uint64(b), generation: b[8]}
	if string(m.encode()) != string(b) {
		return mark{}
	}
	return m
}

func readMark(path string) mark {
	info, err := os.Stat(markPath(path))
	if err != nil || info.Size() != markLen {
		return mark{}
	}
	b, _ := os.ReadFile(markPath(path)) // an unreadable mark is a missing one
	return decodeMark(b)
}

// write overwrites the mark in place, which needs no free space.
func (m mark) write(path string) error {
	f, err := os.OpenFile(markPath(path), os.O_WRONLY|os.O_CREATE, leaseFileMode)
	if err != nil {
		return err
	}
	_, err = f.Write(m.encode())
	return errors.Join(err, f.Truncate(markLen), f.Close())
}

// syncFiles flushes the mark, and the names of all files, to the disk.
func syncFiles(path string) error {
	_ = syncPath(markPath(path)) // see mark
	return syncPath(filepath.Dir(path))
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
