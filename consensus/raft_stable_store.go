package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/lpmos/lpmos/consensus/boltcheck"
)

// stableStore keeps the term and the vote. Its writes block instead of failing, because Raft would
// panic, and a node that cannot store them must not vote.
type stableStore struct {
	*raftboltdb.BoltStore
	health *diskHealth
}

var errStopping = errors.New("the node is stopping")

func (v stableStore) persist(f func() error) error {
	for v.health.room() {
		err := f()
		if err == nil {
			return nil
		}
		if !full(v.health.note(err)) {
			<-v.health.stop
			break
		}
	}
	return errStopping
}

// Set keeps a value.
func (v stableStore) Set(key, val []byte) error {
	return v.persist(func() error { return v.BoltStore.Set(key, withChecksum(key, val)) })
}

// Get reads a value.
func (v stableStore) Get(key []byte) ([]byte, error) {
	b, err := v.BoltStore.Get(key)
	if at := len(b) - checksumBytes; err == nil && at >= 0 && b[at] == 0 { // values written while the log is created have no checksum
		return stripChecksum(key, b)
	}
	return b, err
}

// GetUint64 reads a number.
func (v stableStore) GetUint64(key []byte) (uint64, error) {
	b, err := v.BoltStore.Get(key)
	if err == nil && len(b) != 8 { // as in Get
		if b, err = stripChecksum(key, b); err == nil && len(b) != 8 {
			err = fmt.Errorf("%w: %s has an invalid length of %d bytes", ErrCorrupt, key, len(b))
		}
	}
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(b), nil
}

// checksumBytes follow a value: a zero, which no address contains, and a checksum of key and value. A
// node that misremembers its vote could vote twice.
const checksumBytes = 5

func withChecksum(key, val []byte) []byte {
	out := append(slices.Clone(val), 0)
	return binary.BigEndian.AppendUint32(out, crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, val))
}

func stripChecksum(key, b []byte) ([]byte, error) {
	at := max(0, len(b)-checksumBytes)
	if !bytes.Equal(b, withChecksum(key, b[:at])) {
		return nil, fmt.Errorf("%w: checksum mismatch in %s", ErrCorrupt, key)
	}
	return b[:at], nil
}

// SetUint64 keeps a number.
func (v stableStore) SetUint64(key []byte, val uint64) error {
	value := withChecksum(key, binary.BigEndian.AppendUint64(nil, val))
	// Raft starts by storing the term that it has just read, which must not wait for room on the disk.
	stored, unread := v.BoltStore.Get(key)
	if unread == nil && bytes.Equal(stored, value) {
		return nil
	}
	err := v.persist(func() error { return v.BoltStore.Set(key, value) })
	if errors.Is(err, errStopping) && string(key) == boltcheck.KeyTerm {
		// Raft panics over this one. A term that is forgotten does no harm while no
		// vote is given in it, and none is: those are refused below.
		return nil
	}
	return err
}
