// Package atomicfile replaces files so that a crash or a full disk leaves the old contents or the new ones, never a
// part. A write that succeeds also survives a power cut.
package atomicfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// TempPrefix begins the name of a file that is still being written. Only a crash leaves one behind.
const TempPrefix = ".lpmos-new-"

// Write replaces the file at path with a new one that has the given mode, less the umask.
func Write(path string, data []byte, mode fs.FileMode) error {
	return WriteFunc(path, mode, func(f *os.File) error {
		_, err := f.Write(data)
		return err
	})
}

// WriteFunc is Write for contents that fill writes. It may also change the new file's owner or mode.
func WriteFunc(path string, mode fs.FileMode, fill func(*os.File) error) error {
	root, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(WriteIn(root, filepath.Base(path), mode, fill), root.Close())
}

// WriteIn is WriteFunc for a name that must not lead out of root.
func WriteIn(root *os.Root, name string, mode fs.FileMode, fill func(*os.File) error) error {
	dir := filepath.Dir(name)
	temp := filepath.Join(dir, TempPrefix+rand.Text())
	f, err := root.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return fmt.Errorf("cannot create a file in %s: %w", filepath.Join(root.Name(), dir), err)
	}
	err = fill(f)
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil {
		err = root.Rename(temp, name)
	}
	if err != nil {
		return errors.Join(err, root.Remove(temp))
	}
	return syncDir(root.Open, dir)
}

// SyncDir makes the names in a directory survive a power cut.
func SyncDir(path string) error { return syncDir(os.Open, path) }

func syncDir(open func(string) (*os.File, error), path string) error {
	if runtime.GOOS == "windows" {
		return nil // it refuses to sync a directory that is open for reading
	}
	dir, err := open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
