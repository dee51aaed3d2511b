package support

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

// AddDataDir adds a listing of the data directory and, if the node has not told them, the leases in it.
func (r *Report) AddDataDir(dir string) {
	files, err := listFiles(dir)
	r.Add("files", files, err)
	if r.Sections["leases"] == nil {
		leases, err := storedLeases(dir)
		r.Add("stored_leases", leases, err)
	}
}

// listFiles lists the two top levels of a directory, like ls -l.
func listFiles(dir string) (map[string]string, error) {
	files := map[string]string{}
	return files, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return &fs.PathError{Op: "list", Path: filepath.Join(dir, path), Err: errors.Unwrap(err)}
		}
		if info, err := d.Info(); err == nil { // otherwise the node has just removed it
			files[path] = fs.FormatFileInfo(info)
		}
		if d.IsDir() && strings.Contains(path, "/") {
			return fs.SkipDir
		}
		return nil
	})
}

// maxLeaseFile is far more than a million leases take.
const maxLeaseFile = 1 << 30

// storedLeases reads a copy of the lease store, because opening the original would lock out a node
// that is starting.
func storedLeases(dir string) ([]lease.Lease, error) {
	// Root runs this, and the node's user could have put a link or a pipe there.
	original, err := os.OpenFile(filepath.Join(dir, "leases.db"), os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = original.Close() }()
	if info, err := original.Stat(); err != nil || !info.Mode().IsRegular() || info.Size() > maxLeaseFile {
		return nil, cmp.Or(err, fmt.Errorf("%s is not a regular file or exceeds the limit of %d MiB", original.Name(), maxLeaseFile>>20))
	}
	f, err := os.CreateTemp("", "lpmos-leases-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	_, err = io.Copy(f, io.LimitReader(original, maxLeaseFile))
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	stored, err := lease.Read(f.Name())
	if err != nil {
		return nil, err
	}
	leases := []lease.Lease{}
	for _, h := range lease.New(time.Now, nil, stored.Leases...).Table() {
		leases = append(leases, lease.Lease{MAC: h.MAC, Addr: h.Addr, Until: h.Until})
	}
	return leases, nil
}
