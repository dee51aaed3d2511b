package consensus

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// asideFolder takes damaged files, which are never deleted. It is created for the first one.
type asideFolder struct {
	parent string

	mu   sync.Mutex
	path string
}

// move moves a file or folder into it.
func (a *asideFolder) move(path string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, err := os.Stat(a.path); err != nil { // there is none yet, or the operator has deleted it
		made, err := os.MkdirTemp(a.parent, "damaged-"+time.Now().UTC().Format("20060102T150405")+"-")
		if err != nil {
			return err
		}
		a.path = made
	}
	if err := os.Rename(path, filepath.Join(a.path, filepath.Base(path))); err != nil {
		return err
	}
	return errors.Join(syncDir(a.path), syncDir(filepath.Dir(path)))
}

// folder returns its path, or "" if nothing was moved or the operator has deleted it.
func (a *asideFolder) folder() string {
	a.mu.Lock()
	path := a.path
	a.mu.Unlock()
	if path == "" {
		return ""
	}
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}
