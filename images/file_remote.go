package images

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// Remote is an image in the store of a node, for a program that has no store. Every byte that it
// gives has been checked against the image's digest.
type Remote struct{ file fileReader }

// RemoteStore asks a node for one of the paths of Store.Handler, such as "chunk/DIGEST".
type RemoteStore func(path string) (io.ReadCloser, error)

// OpenRemote fetches the manifest. Chunks are fetched when they are read.
func OpenRemote(digest string, get RemoteStore) (*Remote, error) {
	body, err := get("manifest/" + digest)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	var m wire.Manifest
	err = json.NewDecoder(io.LimitReader(body, 16<<20)).Decode(&m)
	if err != nil {
		return nil, fmt.Errorf("manifest %s: %w", digest, err)
	}
	if m.Validate() != nil || m.Digest() != digest {
		return nil, fmt.Errorf("manifest %s: %w: unexpected contents", digest, ErrCorrupt)
	}
	return &Remote{fileReader{ctx: context.Background(), from: get, recent: new(recentChunks), manifest: m}}, nil
}

// Size is that of the disk, in bytes.
func (r *Remote) Size() int64 { return int64(r.file.manifest.SizeBytes) }

// Read fills p with the bytes at off, which must be within the disk. Where the image has only empty
// chunks, it returns false and leaves p unchanged.
func (r *Remote) Read(p []byte, off int64) (held bool, err error) {
	chunks := r.file.manifest.Chunks[off/wire.ChunkBytes : (off+int64(len(p))+wire.ChunkBytes-1)/wire.ChunkBytes]
	if !slices.ContainsFunc(chunks, func(name string) bool { return name != "" }) {
		return false, nil
	}
	_, err = r.file.ReadAt(p, off)
	return true, err
}

func (get RemoteStore) rawChunk(_ context.Context, name string, length int) ([]byte, error) {
	if name == "" {
		return make([]byte, length), nil
	}
	body, err := get("chunk/" + name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	return unpackMember(body, name, length)
}
