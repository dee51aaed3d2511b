package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/flock"
)

// format is the version of the data directory's layout. It is raised when an
// older node could not read the directory correctly.
const format = 2

const (
	formatFile = "format"
	lockFile   = "lock"
	idFile     = "node-id"
	dbFile     = "raft.db"
	// joiningFile exists until the node has caught up with the cluster that it joins.
	joiningFile = "joining"
)

// dataDir is a data directory that this process has locked.
type dataDir struct {
	path string
	id   string
	lock *flock.File
}

// openDir creates or opens the directory. One written by a newer version is not touched.
func openDir(path, wantID string) (*dataDir, error) {
	if err := unfinishedRestore(path); err != nil {
		return nil, err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	if _, err := readFormat(path); err != nil {
		return nil, err
	}
	lock, err := lockDir(path)
	if err != nil {
		return nil, err
	}
	d := &dataDir{path: path, lock: lock}
	if err := d.prepare(wantID); err != nil {
		lock.Close()
		return nil, err
	}
	return d, nil
}

// inspectDir opens a node's directory without writing to it, and keeps the node from starting meanwhile.
func inspectDir(path string) (*dataDir, error) {
	if err := unfinishedRestore(path); err != nil {
		return nil, err
	}
	id, err := KeptID(path)
	if err != nil {
		return nil, err
	}
	d := &dataDir{path: path, id: id}
	if d.has(dbFile) && !d.has(formatFile) {
		return nil, fmt.Errorf("%w: %s contains a Raft log, but file %q is missing", ErrCorrupt, path, formatFile)
	}
	f, err := os.Open(d.file(lockFile))
	if errors.Is(err, os.ErrNotExist) { // a copy may lack it, and then no node runs
		return d, nil
	}
	if err != nil {
		return nil, err
	}
	d.lock, err = flock.Lock(f)
	if errors.Is(err, flock.ErrHeld) {
		err = fmt.Errorf("%w (%s)", ErrInUse, path)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return d, nil
}

// prepare writes what a new directory lacks. The format is read again: another
// process may have raised it before the lock was ours.
func (d *dataDir) prepare(wantID string) error {
	have, err := readFormat(d.path)
	if err != nil {
		return err
	}
	if have == 0 {
		if d.has(dbFile) {
			return fmt.Errorf("%w: %s contains a Raft log, but file %q is missing", ErrCorrupt, d.path, formatFile)
		}
		if err := d.write(formatFile, strconv.Itoa(format)); err != nil {
			return err
		}
	}
	switch d.id, err = KeptID(d.path); {
	case err != nil:
		return err
	case d.id == "":
		d.id = cmp.Or(wantID, newID())
		return d.write(idFile, d.id)
	case wantID != "" && wantID != d.id:
		return fmt.Errorf("data directory %s belongs to node %s, not to %s; if its files were not mixed up, %s is damaged and must contain %[3]s",
			d.path, d.id, wantID, d.file(idFile))
	}
	return nil
}

// KeptID is the id of the node whose data directory this is, and empty for a
// directory that no node has used. It changes nothing.
func KeptID(dir string) (string, error) {
	if _, err := readFormat(dir); err != nil {
		return "", err
	}
	b, err := os.ReadFile(filepath.Join(dir, idFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", fmt.Errorf("read node ID: %w", err)
	}
	id := strings.TrimSpace(string(b))
	if _, err := os.Stat(filepath.Join(dir, dbFile)); err == nil && id == "" {
		return "", fmt.Errorf("%w: %s contains a Raft log, but file %q is missing", ErrCorrupt, dir, idFile)
	}
	return id, nil
}

func (d *dataDir) file(name string) string { return filepath.Join(d.path, name) }

// write replaces a small file atomically and durably.
func (d *dataDir) write(name, content string) error {
	tmp, err := os.OpenFile(d.file(name+".new"), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	_, err = tmp.WriteString(content + "\n")
	err = errors.Join(err, tmp.Sync(), tmp.Close())
	if err == nil {
		err = os.Rename(tmp.Name(), d.file(name))
	}
	if err == nil {
		err = syncDir(d.path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", d.file(name), err)
	}
	return nil
}

func (d *dataDir) has(name string) bool {
	_, err := os.Stat(d.file(name))
	return err == nil
}

// remove deletes a file durably.
func (d *dataDir) remove(name string) error {
	if err := os.Remove(d.file(name)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return syncDir(d.path)
}

// notUnderstood explains why a snapshot with a valid checksum cannot be read.
func (d *dataDir) notUnderstood(err error) error {
	if errors.Is(err, fleet.ErrNewerSnapshot) {
		return fmt.Errorf("data directory %s was %w: %w", d.path, ErrNewer, err)
	}
	if errors.Is(err, fleet.ErrOldFormat) {
		return fmt.Errorf("data directory %s: %w", d.path, err)
	}
	return fmt.Errorf("%w: %w", ErrCorrupt, err)
}

func (d *dataDir) close() error {
	if d.lock == nil { // see inspectDir
		return nil
	}
	return d.lock.Close()
}

func syncDir(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// CheckDir refuses a data directory that a newer version has written, without
// touching it.
func CheckDir(path string) error {
	_, err := readFormat(path)
	return err
}

// readFormat returns the version of the directory, or 0 for a new one.
func readFormat(path string) (int, error) {
	name := filepath.Join(path, formatFile)
	b, err := os.ReadFile(name)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read data directory: %w", err)
	}
	v, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || v < 1 {
		return 0, fmt.Errorf("%w: %s does not contain a version number (this version writes %d)", ErrCorrupt, name, format)
	}
	if v > format {
		return 0, fmt.Errorf("data directory %s was %w (format %d); upgrade this node. If no newer version has used it, %s is damaged and must contain %d",
			path, ErrNewer, v, name, format)
	}
	if v < format {
		return 0, fmt.Errorf("data directory %s was written by a pre-release lpmos (format %d); create a backup with that version, then restore it into a new directory with this version", path, v)
	}
	return v, nil
}

// lockDir locks the directory. The process id in the file is only for messages.
func lockDir(path string) (*flock.File, error) {
	f, err := os.OpenFile(filepath.Join(path, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock data directory: %w", err)
	}
	held, err := flock.Lock(f)
	if err != nil {
		defer f.Close()
		if !errors.Is(err, flock.ErrHeld) {
			return nil, fmt.Errorf("lock data directory %s: %w", path, err)
		}
		holder := "another process"
		if b, err := io.ReadAll(io.LimitReader(f, 20)); err == nil && len(b) > 0 {
			holder = "process " + strings.TrimSpace(string(b))
		}
		return nil, fmt.Errorf("%w by %s (%s); stop that process, or use another data directory", ErrInUse, holder, path)
	}
	err = f.Truncate(0)
	if err == nil {
		_, err = f.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	}
	if err != nil && !full(err) {
		return nil, errors.Join(fmt.Errorf("lock data directory %s: %w", path, err), held.Close())
	}
	return held, nil
}
