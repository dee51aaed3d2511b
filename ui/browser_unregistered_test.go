//go:build system

package ui

import (
	"context"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

// storedImages fakes the unregistered images on a node's disk.
type storedImages struct {
	mu     sync.Mutex
	images []types.UnregisteredImage
}

func (s *storedImages) List() []types.UnregisteredImage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.images)
}

func (s *storedImages) Inspect(_ context.Context, digest string) (api.ImportedImage, error) {
	return api.ImportedImage{Digest: digest, SizeBytes: 2 << 30, StoredBytes: 300 << 20, SectorBytes: 512}, nil
}

func (s *storedImages) Delete(digest string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.images = slices.DeleteFunc(s.images, func(image types.UnregisteredImage) bool { return image.Digest == digest })
	return nil
}
