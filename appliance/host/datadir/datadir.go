// Package datadir locks a node's data directory, and checks its contents and owner.
package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/appliance/host/confine"
	"github.com/lpmos/lpmos/appliance/hostnet"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/flock"
	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/lease"
)

// NewSocket is the subdirectory in which earlier releases created the local socket. A crash may have left it.
const NewSocket = "socket.new"

// Raft returns the subdirectory of the replicated log.
func Raft(dataDir string) string { return filepath.Join(dataDir, "raft") }

// KnownImages returns the file that lists the images which the log has known. It is kept with the log, so that it is
// lost or rolled back together with it.
func KnownImages(dataDir string) string { return filepath.Join(Raft(dataDir), "images.json") }

// Lock creates the data directory and locks it, so that two processes cannot both initialise it. The
// lock is on the directory itself and writes nothing: a directory of a newer version is refused
// unchanged.
func Lock(path string) (io.Closer, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	held, err := flock.Lock(f)
	if err == nil {
		if _, err := consensus.KeptID(Raft(path)); err != nil {
			return nil, errors.Join(err, held.Close())
		}
		return held, nil
	}
	f.Close()
	if !errors.Is(err, flock.ErrHeld) {
		return nil, fmt.Errorf("cannot lock data directory %s: %w", path, err)
	}
	holder := "another process"
	if b, err := os.ReadFile(filepath.Join(Raft(path), "lock")); err == nil && len(b) > 0 {
		holder = "process " + strings.TrimSpace(string(b))
	}
	return nil, fmt.Errorf("%w by %s (%s); stop that process, or use another data directory", consensus.ErrInUse, holder, path)
}

// holdsState reports whether an entry of the data directory has a node's log or keys.
func holdsState(name string) bool {
	return slices.Contains([]string{"raft", "raft.restoring", "trust", "trust.new", "trust.joining"}, name)
}

// MayContain reports whether a node or its filesystem creates an entry with this name in the data directory.
func MayContain(name string) bool {
	others := []string{"emergency", hostnet.File, hostnet.TempFile, "images", bootfile.BootFilesDir, "lpmos.sock", NewSocket, "lost+found"}
	return holdsState(name) || slices.Contains(others, name) || lease.IsFile(name) || strings.HasPrefix(name, atomicfile.TempPrefix)
}

// Check refuses a directory that is not a node's. If data_dir is mistyped, HandOver would give
// everything in it to another user.
func Check(dir string) error {
	found, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("data directory: %w", err)
	}
	foreign := ""
	for _, f := range found {
		switch name := f.Name(); {
		case holdsState(name):
			return nil // a node's, whatever else somebody keeps there
		case !MayContain(name):
			foreign = name
		}
	}
	if foreign != "" {
		return fmt.Errorf("%s is not empty and is not an LPMOS data directory (it contains %q); use a dedicated directory, because the node takes ownership of every file in it", dir, foreign)
	}
	return nil
}

// KeepOwner notes the directory's owner. The function it returns gives that user everything that root
// has written since, which the node could not open otherwise.
func KeepOwner(dir string) (giveBack func() error) {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return func() error { return nil }
	}
	owner := info.Sys().(*syscall.Stat_t)
	u := confine.User{UID: int(owner.Uid), GID: int(owner.Gid)}
	if u.Root() {
		return func() error { return nil }
	}
	return func() error { return confine.HandOver(dir, u) }
}

// HandOver gives the directory to the node's user. It refuses one that is in use, because the running
// node would lose its files.
func HandOver(dir string, u confine.User) error {
	if _, err := os.Lstat(dir); err == nil {
		held, err := Lock(dir)
		if err != nil {
			return err
		}
		defer held.Close()
	}
	return confine.HandOver(dir, u)
}
