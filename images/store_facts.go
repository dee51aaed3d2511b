package images

import (
	"context"
	"io"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/internal/inspect"
	"github.com/lpmos/lpmos/images/rootfs"
)

// Facts looks at an image whose chunks are here. arch is the processor (GOARCH) that it
// is for, empty when nothing on it says so.
func (s *Store) Facts(digest string) (facts wire.ImageFacts, arch string, err error) {
	if e := s.takeExamination(digest); e != nil {
		return e.facts, e.arch, nil
	}
	m, err := s.Manifest(digest)
	if err != nil {
		return facts, "", err
	}
	return s.factsOf(m)
}

// examination is the result of Facts. It takes seconds, so an import keeps its own for the call that follows.
type examination struct {
	facts wire.ImageFacts
	arch  string
}

func (s *Store) keepExamination(digest string, e *examination) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if img := s.images[digest]; img != nil {
		img.examined = e
	}
}

// takeExamination returns an examination only once, because the caller may change its slices.
func (s *Store) takeExamination(digest string) *examination {
	s.mu.Lock()
	defer s.mu.Unlock()
	img := s.images[digest]
	if img == nil {
		return nil
	}
	e := img.examined
	img.examined = nil
	return e
}

// Examine lets f read an image whose chunks are here, as far as any sound system needs. Its error is one of the store.
func (s *Store) Examine(digest string, f func(image io.ReaderAt, size int64)) error {
	m, err := s.Manifest(digest)
	if err != nil {
		return err
	}
	recent := new(recentChunks)
	defer recent.drop()
	budget := &rootfs.Budget{R: &fileReader{ctx: context.Background(), from: s, recent: recent, manifest: m}}
	f(budget, int64(m.SizeBytes))
	return budget.Err()
}

// LacksLogin reports whether an image is known to have no password or authorized key. That is not known of an image
// whose chunks are not here.
func (s *Store) LacksLogin(digest string) (lacks bool) {
	m, err := s.Manifest(digest)
	if err != nil {
		return false
	}
	err = s.Examine(digest, func(image io.ReaderAt, size int64) { lacks = inspect.LacksLogin(image, size, m.SectorBytes) })
	return err == nil && lacks
}

func (s *Store) factsOf(m wire.Manifest) (wire.ImageFacts, string, error) {
	recent := new(recentChunks)
	defer recent.drop()
	r := &fileReader{ctx: context.Background(), from: s, recent: recent, manifest: m}
	return inspect.Facts(r, int64(m.SizeBytes), m.SectorBytes)
}
