package images

import (
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// sum is an expected digest and the running hash of the file.
type sum struct {
	name string
	want string
	file hash.Hash
	make func() hash.Hash
}

// sums are all that were stated.
type sums []*sum

// newSums checks the syntax of the expected digests.
func newSums(opts ImportOptions) (*sums, error) {
	var all sums
	for _, s := range []*sum{
		{name: "SHA-256", want: opts.SHA256, make: sha256.New},
		{name: "SHA-512", want: opts.SHA512, make: sha512.New},
	} {
		if s.want == "" {
			continue
		}
		s.file = s.make()
		if b, err := hex.DecodeString(s.want); err != nil || len(b) != s.file.Size() {
			return nil, refuse("invalid %s checksum %.140q: must be %d hex digits", s.name, s.want, 2*s.file.Size())
		}
		s.want = strings.ToLower(s.want)
		all = append(all, s)
	}
	return &all, nil
}

func (s *sums) stated() bool { return len(*s) > 0 }

// reader hashes what is read of a file, if a digest is expected.
func (s *sums) reader(r io.Reader) io.Reader {
	for _, one := range *s {
		r = io.TeeReader(r, one.file)
	}
	return r
}

// check compares the digests with the whole file or, failing that, with the raw disk in it.
func (s *sums) check(hashDisk func(hash.Hash) error) error {
	for _, one := range *s {
		file := hex.EncodeToString(one.file.Sum(nil))
		if file == one.want {
			continue
		}
		h := one.make()
		if err := hashDisk(h); err != nil {
			return err
		}
		if raw := hex.EncodeToString(h.Sum(nil)); raw != one.want {
			return refuse("%s checksum mismatch: expected %s, but got %s for the file and %s for the raw disk inside it", one.name, one.want, file, raw)
		}
	}
	return nil
}

// hashDisk hashes a disk whose chunks are stored.
func (s *Store) hashDisk(m wire.Manifest, h hash.Hash) error {
	zeros := make([]byte, wire.ChunkBytes)
	for i, name := range m.Chunks {
		raw := zeros[:m.ChunkLen(i)]
		if name != "" {
			f, err := s.OpenChunk(name)
			if err != nil {
				return err
			}
			raw, err = unpackMember(f, name, len(raw))
			f.Close()
			if err != nil {
				return fmt.Errorf("cannot read the disk image to verify its checksum: %w", err)
			}
		}
		h.Write(raw)
	}
	return nil
}
