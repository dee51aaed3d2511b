package lease

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/lpmos/lpmos/consensus/boltcheck"
)

// FileName is the name of the lease file in a data directory.
const FileName = "leases.db"

// IsFile reports whether a name in a data directory is that of the lease file, its mark, or a file that was set aside.
func IsFile(name string) bool {
	return name == FileName || name == markPath(FileName) || strings.HasPrefix(name, FileName+".")
}

var (
	// ErrDamaged means that the lease file cannot be trusted: leases may be missing or wrong.
	ErrDamaged = errors.New("the lease database is corrupt")
	// ErrLocked means that the lease file is open for writing.
	ErrLocked = errors.New("locked by another process; check whether a node is already running")
)

func damaged(path string, err error) error { return fmt.Errorf("%w: %s: %w", ErrDamaged, path, err) }

// Contents is what a lease file holds.
type Contents struct {
	Leases []Lease
	// Hold is how much longer new clients get no address, because an earlier file was lost.
	Hold time.Duration

	generation uint8
}

// Read reads and checks a lease file, and changes nothing. The error is fs.ErrNotExist only if there never was one.
func Read(path string) (Contents, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && existed(path):
		return Contents{}, damaged(path, errors.New("the file is missing"))
	case err != nil:
		return Contents{}, err
	case !info.Mode().IsRegular():
		return Contents{}, fmt.Errorf("lease database %s is not a regular file", path)
	case info.Size() == 0:
		return Contents{}, damaged(path, errors.New("the file is empty"))
	}
	last := readMark(path)
	if err := boltcheck.CheckFile(path, string(leaseBucket)); err != nil {
		var system *fs.PathError
		if errors.As(err, &system) && !errors.Is(err, syscall.EIO) {
			return Contents{}, fmt.Errorf("lease database: %w", err)
		}
		return Contents{}, damaged(path, err)
	}
	db, err := openBolt(path, true)
	if err != nil {
		return Contents{}, err
	}
	defer func() { _ = db.Close() }()
	var c Contents
	err = db.View(func(tx *bolt.Tx) (err error) {
		c, err = readContents(tx, last)
		return err
	})
	if err != nil {
		return Contents{}, damaged(path, err)
	}
	return c, nil
}

// existed reports whether a lease file has left traces beside path.
func existed(path string) bool {
	files, _ := os.ReadDir(filepath.Dir(path)) // creating the lease file reports a directory that cannot be used
	return slices.ContainsFunc(files, func(f fs.DirEntry) bool {
		return f.Name() == filepath.Base(markPath(path)) || strings.HasPrefix(f.Name(), filepath.Base(path)+asideSuffix)
	})
}

func openBolt(path string, readOnly bool) (*bolt.DB, error) {
	db, err := bolt.Open(path, leaseFileMode,
		&bolt.Options{ReadOnly: readOnly, Timeout: leaseFileWait, NoFreelistSync: true, FreelistType: bolt.FreelistMapType})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, fmt.Errorf("lease database %s is %w", path, ErrLocked)
	}
	if err != nil {
		return nil, fmt.Errorf("lease database %s: %w", path, err)
	}
	return db, nil
}

func readContents(tx *bolt.Tx, last mark) (Contents, error) {
	b := tx.Bucket(leaseBucket)
	if b == nil {
		return Contents{}, errors.New("the table of leases is missing")
	}
	s := stampOf(b)
	c := Contents{Hold: min(time.Duration(s.holdMinutes)*time.Minute, MaxTime), generation: s.generation}
	err := b.ForEach(func(key, value []byte) error {
		lease, err := readLease(key, value)
		if err != nil {
			return fmt.Errorf("lease of %.20q: %w", key, err)
		}
		c.Leases = append(c.Leases, lease)
		return nil
	})
	if err != nil {
		return Contents{}, err
	}
	// An older release may have written since the stamp was made, but a stamp is never older than the mark.
	writesSinceStamp := uint64(uint16(tx.ID()) - s.write)
	isCurrent := last.txID+writesSinceStamp <= uint64(tx.ID()) && s.generation == last.generation
	switch {
	case last.txID != 0 && !isCurrent:
		return Contents{}, errors.New("the file lacks the last changes that this node saved")
	case s.describes(tx.ID()) && s.sum != sumOf(b):
		return Contents{}, errors.New("leases are missing or outdated (checksum mismatch)")
	}
	return c, nil
}
