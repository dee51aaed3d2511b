package images

import (
	"io"
	"os"
	"path/filepath"
	"strings"
)

// ManifestFile returns the path of an image's manifest in the store at dir.
func ManifestFile(dir, digest string) string { return (&Store{dir: dir}).manifestPath(digest) }

// IsManifestFile reports whether a path has the form that ManifestFile returns.
func IsManifestFile(path string) bool {
	return filepath.Base(filepath.Dir(path)) == "manifests" && filepath.Ext(path) == ".json"
}

// OpenManifestFile reads an image from a store without changing that store, which may be another user's.
func OpenManifestFile(manifest string) (*Remote, error) {
	store := &Store{dir: filepath.Dir(filepath.Dir(manifest))}
	return OpenRemote(strings.TrimSuffix(filepath.Base(manifest), ".json"), func(path string) (io.ReadCloser, error) {
		digest, isChunk := strings.CutPrefix(path, "chunk/")
		if isChunk {
			return os.Open(store.chunkPath(digest))
		}
		return os.Open(manifest)
	})
}
