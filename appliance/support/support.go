// Package support builds the file of lpmos support: what somebody else needs to find a fault, without
// secrets. Only the fields in fields.go and the kinds of log lines in log.go get in, so whatever is
// added to the API, the configuration or the log later stays out until it is listed there.
package support

import (
	"cmp"
	"context"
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
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/client"
)

// Report is the content of the file.
type Report struct {
	Version   string            `json:"version"`
	CreatedAt time.Time         `json:"created_at"`
	Missing   map[string]string `json:"missing"` // why a section could not be collected
	Sections  map[string]any    `json:"sections"`
}

// New returns an empty report.
func New(version string, now time.Time) *Report {
	return &Report{version, now.UTC(), map[string]string{}, map[string]any{}}
}

// Add stores the allowed fields of v as a section or, given an error, why that section is missing.
func (r *Report) Add(section string, v any, err error) {
	if err == nil {
		v, err = allowed(v, fields[section])
	}
	if err != nil {
		r.Missing[section] = scrub(err.Error())
		return
	}
	r.Sections[section] = v
}

// AddState adds what a running node knows. It fails only if the node does not answer at all.
func (r *Report) AddState(ctx context.Context, c *client.Client) error {
	if err := fetch(ctx, r, "health", c.Health); err != nil {
		return err
	}
	// Each failure is recorded in Missing.
	_ = fetch(ctx, r, "cluster", c.Cluster)
	_ = fetch(ctx, r, "network", c.Network)
	_ = fetch(ctx, r, "policy", c.Policy)
	_ = fetch(ctx, r, "machines", c.Machines)
	_ = fetch(ctx, r, "batches", c.Batches)
	_ = fetch(ctx, r, "images", c.Images)
	_ = fetch(ctx, r, "profiles", c.Profiles)
	_ = fetch(ctx, r, "leases", func(ctx context.Context) ([]api.Lease, error) { return c.Leases(ctx, true) })
	_ = fetch(ctx, r, "tasks", func(ctx context.Context) ([]api.Task, error) { return c.Tasks(ctx, client.TaskFilter{}) })
	return nil
}

// patience is how long the node has for each section: one that hangs is a reason to want a report.
const patience = 20 * time.Second

func fetch[T any](ctx context.Context, r *Report, section string, get func(context.Context) (T, error)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	v, err := get(ctx)
	r.Add(section, v, err)
	return err
}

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
	defer original.Close()
	if info, err := original.Stat(); err != nil || !info.Mode().IsRegular() || info.Size() > maxLeaseFile {
		return nil, cmp.Or(err, fmt.Errorf("%s is not a regular file of at most %d MiB", original.Name(), maxLeaseFile>>20))
	}
	f, err := os.CreateTemp("", "lpmos-leases-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name())
	_, err = io.Copy(f, io.LimitReader(original, maxLeaseFile))
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	store, err := lease.Open(f.Name(), time.Now)
	if err != nil {
		return nil, err
	}
	leases := []lease.Lease{}
	for _, h := range store.Table() {
		leases = append(leases, lease.Lease{MAC: h.MAC, Addr: h.Addr, Until: h.Until})
	}
	return leases, store.Close()
}
