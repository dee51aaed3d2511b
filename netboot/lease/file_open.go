package lease

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"
)

// asideSuffix follows the name of a damaged file, and is followed by the generation of the file that replaced it.
const asideSuffix = ".damaged-"

func asidePath(path string, generation uint8) string {
	return fmt.Sprintf("%s%s%d", path, asideSuffix, generation)
}

// Open opens or creates the store at path. A damaged file is set aside, and the store starts with a hold (hold.go).
func Open(path string, now func() time.Time) (*Store, error) {
	var damage error
	c, err := Read(path)
	switch {
	case errors.Is(err, ErrDamaged):
		damage = err
		c, err = replace(path)
		if err != nil {
			return nil, fmt.Errorf("%w; it cannot be replaced: %w; free up space or fix the disk, then start the node again", damage, err)
		}
	case errors.Is(err, fs.ErrNotExist):
		err = create(path, c, "")
		if err != nil {
			return nil, fmt.Errorf("cannot create the lease database %s: %w", path, err)
		}
	case err != nil:
		return nil, err
	}
	db, err := openBolt(path, false)
	if err != nil {
		return nil, err
	}
	l := New(now, nil, c.Leases...)
	l.db = db
	l.damage = damage
	if c.Hold > 0 {
		l.lost = newHold(now().Add(c.Hold), asidePath(path, c.generation))
	}
	l.writer = newWriter(db, l.HoldLeft)
	l.put = l.writer.put
	return l, nil
}

// Damage says why Open has replaced the lease file, or is nil.
func (l *Store) Damage() error { return l.damage }

// replace sets a damaged lease file aside, if it exists, and creates one without leases.
func replace(path string) (Contents, error) {
	c := Contents{Hold: MaxTime, generation: readMark(path).generation}
	for range math.MaxUint8 {
		c.generation++
		aside := asidePath(path, c.generation)
		if _, err := os.Lstat(aside); !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		info, err := os.Stat(path)
		if err != nil {
			return c, create(path, c, "")
		}
		_ = os.Truncate(path, info.Size()) // frees only the reserve beyond its end, in case the disk is full
		return c, create(path, c, aside)
	}
	return c, fmt.Errorf("there are too many files named %s%s*", path, asideSuffix)
}

// create makes a lease file that is complete, with its hold, before it gets its name. If aside is set, the existing
// file is moved there.
func create(path string, c Contents, aside string) error {
	tmp := path + ".new"
	if err := os.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	db, err := openBolt(tmp, false)
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucket(leaseBucket)
		if err != nil {
			return err
		}
		return b.SetSequence(stamp{write: uint16(tx.ID()), generation: c.generation, holdMinutes: minutesOf(c.Hold)}.encode())
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	if aside != "" {
		if err := os.Rename(path, aside); err != nil {
			return err
		}
	}
	if err := os.Rename(tmp, path); err != nil {
		return err
	}
	return syncFiles(path)
}
