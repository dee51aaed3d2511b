package images

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain/jsonsum"
)

// Unregistered is a stored image or file that the cluster's records do not know.
type Unregistered struct {
	Info
	FormerName string // empty if unknown
	StoredAt   time.Time
}

// nameFile travels with a copy of the store, so that an admin can tell unregistered images apart.
type nameFile struct {
	Name string `json:"name"`
}

func (s *Store) namePath(digest string) string {
	return filepath.Join(s.dir, "manifests", digest+".name")
}

func (s *Store) saveName(digest, name string) error {
	if s.savedName(digest) == name {
		return nil
	}
	data, err := jsonsum.Marshal(nameFile{name})
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.images[digest] == nil {
		return ErrNotFound
	}
	return os.WriteFile(s.namePath(digest), data, 0o600)
}

func (s *Store) savedName(digest string) string {
	var saved nameFile
	data, err := os.ReadFile(s.namePath(digest))
	if err != nil || jsonsum.Unmarshal(data, &saved) != nil {
		return ""
	}
	return saved.Name
}

// Unregistered lists the unregistered images, sorted by digest.
func (s *Store) Unregistered() (list []Unregistered) {
	all := s.stamped()
	for _, digest := range slices.Sorted(maps.Keys(all)) {
		if !all[digest].unregistered {
			continue
		}
		info, err := s.Info(digest)
		if err != nil {
			continue // it was deleted meanwhile
		}
		u := Unregistered{Info: info, FormerName: s.savedName(digest)}
		if file, err := os.Stat(s.manifestPath(digest)); err == nil {
			u.StoredAt = file.ModTime().UTC()
		}
		list = append(list, u)
	}
	return list
}

// DeleteUnregistered deletes an image only if it is unregistered.
func (s *Store) DeleteUnregistered(digest string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if img := s.images[digest]; img == nil || !img.unregistered {
		return fmt.Errorf("unregistered image %.64q: %w", digest, ErrNotFound)
	}
	return s.deleteLocked(digest)
}

// CheckDisk returns a *RefusedError for stored data that Import would not take as a disk, such as a profile's kernel.
func (s *Store) CheckDisk(ctx context.Context, digest string) error {
	m, err := s.Manifest(digest)
	if err != nil {
		return err
	}
	recent := new(recentChunks)
	defer recent.drop()
	data := &fileReader{ctx: ctx, from: s, recent: recent, manifest: m}
	first, err := io.ReadAll(io.NewSectionReader(data, 0, int64(m.ChunkLen(0))))
	if err != nil {
		return err
	}
	_, err = (&importing{store: s}).inspect(first)
	return err
}
