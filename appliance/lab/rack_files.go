package lab

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/consensus/flock"
)

const lockName = "lab.lock"

func socketPath(dir string) string { return filepath.Join(dir, "lab.sock") }

// lockRack creates and locks the rack's directory. The lock lasts until it is closed, or every process
// that has its file has ended.
func lockRack(dir string) (*flock.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("rack directory: %w", err)
	}
	path := filepath.Join(dir, lockName)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, fmt.Errorf("rack directory: %w", err)
		}
		if len(entries) > 0 {
			return nil, fmt.Errorf("%s is not a rack directory (it contains %s); choose an empty or new directory", dir, entries[0].Name())
		}
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, fmt.Errorf("rack lock: %w", err)
	}
	lock, err := flock.Lock(f)
	if err != nil {
		owner, _ := io.ReadAll(io.LimitReader(f, 32))
		f.Close()
		if errors.Is(err, flock.ErrHeld) {
			return nil, fmt.Errorf("a rack is already running in %s (process %s): stop it first or choose another directory", dir, strings.TrimSpace(string(owner)))
		}
		return nil, fmt.Errorf("rack lock: %w", err)
	}
	err = f.Truncate(0)
	if err == nil {
		_, err = fmt.Fprintf(f, "%d\n", os.Getpid())
	}
	if err != nil {
		_ = lock.Close()
		return nil, fmt.Errorf("rack lock: %w", err)
	}
	return lock, nil
}

// prepare lays out the directories, the nodes' configurations and the UEFI
// variables. The caller holds the lock.
func prepare(o Options, nodes []Node, machines []Machine) error {
	if o.Reset {
		old, err := filepath.Glob(filepath.Join(o.Dir, "node-n*"))
		if err != nil {
			return fmt.Errorf("cannot reset the rack: %w", err)
		}
		for _, path := range append(old, filepath.Join(o.Dir, "machines")) {
			if err := os.RemoveAll(path); err != nil {
				return fmt.Errorf("cannot reset the rack: %w", err)
			}
		}
	}
	for _, n := range nodes {
		if err := os.MkdirAll(n.Dir, 0o755); err != nil {
			return fmt.Errorf("cannot create the directory for %s: %w", n.Name, err)
		}
		config, err := nodeConfig(o, n)
		if err != nil {
			return err
		}
		if err := os.WriteFile(n.config(), config, 0o600); err != nil {
			return fmt.Errorf("cannot write the configuration for %s: %w", n.Name, err)
		}
	}
	for _, m := range machines {
		if err := os.MkdirAll(m.Dir, 0o755); err != nil {
			return fmt.Errorf("machine directory: %w", err)
		}
		if m.Firmware == "uefi" {
			// Boot entries are kept in here, so a machine built before keeps its own.
			_, vars := m.ovmf()
			if err := copyOnce(vars, m.uefiVars()); err != nil {
				return fmt.Errorf("cannot create the UEFI variables for %s: %w", m.Name, err)
			}
		}
	}
	return nil
}

// makeSparse creates a sparse file of the given size, unless it exists.
func makeSparse(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Truncate(size); err != nil {
		os.Remove(path) // or the next try would take it for an empty disk
		return err
	}
	return nil
}

func copyOnce(from, to string) error {
	if _, err := os.Stat(to); err == nil {
		return nil
	}
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return atomicfile.Write(to, content, 0o644) // a partial file would pass for a complete one next time
}

// lastLine returns the last non-empty line of a log, for an error message.
func lastLine(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return "no log: " + err.Error()
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > maxLine {
		_, _ = f.Seek(-maxLine, io.SeekEnd)
	}
	tail, _ := io.ReadAll(io.LimitReader(f, maxLine))
	tail = bytes.TrimSpace(tail)
	if len(tail) == 0 {
		return "the log is empty"
	}
	return string(tail[bytes.LastIndexByte(tail, '\n')+1:])
}
