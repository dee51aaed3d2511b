package consensus

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/crc64"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/hashicorp/raft"
)

// snapshots is the library's store plus a checksum of each snapshot's metadata, which holds its index
// and the members. A flipped bit there would give this node wrong members, which it would spread as
// leader.
type snapshots struct {
	*raft.FileSnapshotStore // nil if they are only read

	dir   string
	aside *asideFolder
}

const (
	metaFile  = "meta.json" // the library's
	stateFile = "state.bin" // the library's
	sumFile   = "meta.sum"
	hidden    = ".tmp" // the library looks at no folder with this ending
)

func openSnapshots(d *dataDir, log *slog.Logger) (*snapshots, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(d.path, keepSnapshots, newRaftLogger(log))
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	s := readOnlySnapshots(d)
	s.FileSnapshotStore = files
	return s, nil
}

// readOnlySnapshots can be examined and opened. It does without the library's store, which creates a test file: root
// must not do that in a directory of the node's user.
func readOnlySnapshots(d *dataDir) *snapshots {
	return &snapshots{dir: d.file("snapshots"), aside: &asideFolder{parent: d.path}}
}

// Create begins a snapshot.
func (s *snapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, trans raft.Transport) (raft.SnapshotSink, error) {
	inner, err := s.FileSnapshotStore.Create(version, index, term, members, membersIndex, trans)
	if err != nil {
		return nil, err
	}
	return &summedSink{SnapshotSink: inner, of: s}, nil
}

// summedSink is a snapshot that is being written.
type summedSink struct {
	raft.SnapshotSink
	of    *snapshots
	ended bool
}

func (s *summedSink) Cancel() error {
	s.ended = true
	return s.SnapshotSink.Cancel()
}

// Close completes the snapshot and writes the checksum. After a crash in between, the snapshot is
// accepted without one.
func (s *summedSink) Close() error {
	if s.ended { // the library closes it a second time
		return nil
	}
	// The library is about to delete the oldest snapshot, which must not be the only intact one.
	_, damaged, err := s.of.examine()
	if err == nil {
		err = s.of.setAside(damaged)
	}
	if err != nil {
		return errors.Join(err, s.Cancel())
	}
	s.ended = true
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	sum, err := s.of.sum(s.ID())
	if err != nil {
		return err
	}
	d := dataDir{path: filepath.Join(s.of.dir, s.ID())}
	return d.write(sumFile, sum)
}

// damagedSnapshot is a snapshot that cannot be read. Its term and index come from the name of its folder.
type damagedSnapshot struct {
	path        string
	term, index uint64
}

// examine reads every snapshot. It returns the newest intact one, or zero, and all damaged ones.
func (s *snapshots) examine() (newest raft.SnapshotMeta, damaged []damagedSnapshot, err error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return newest, nil, err
	}
	for _, e := range entries {
		found := damagedSnapshot{path: filepath.Join(s.dir, e.Name())}
		_, err := fmt.Sscanf(e.Name(), "%d-%d-", &found.term, &found.index)
		if err != nil || !e.IsDir() || strings.HasSuffix(e.Name(), hidden) {
			continue
		}
		meta, state, err := s.Open(e.Name())
		if err == nil {
			err = state.Close()
		}
		switch {
		case errors.Is(err, os.ErrPermission), errors.Is(err, syscall.EMFILE):
			return newest, nil, err
		case err != nil, meta.ID != e.Name():
			damaged = append(damaged, found)
		case compareSnapshots(*meta, newest) > 0:
			newest = *meta
		}
	}
	return newest, damaged, nil
}

// compareSnapshots orders snapshots as the library does.
func compareSnapshots(a, b raft.SnapshotMeta) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index), strings.Compare(a.ID, b.ID))
}

// setAside hides damaged snapshots from the library. It sorts by their metadata, sends the first to peers and deletes
// the last by the name that it reads there. An empty name would delete all snapshots.
func (s *snapshots) setAside(damaged []damagedSnapshot) error {
	for _, snapshot := range damaged {
		if err := s.aside.move(snapshot.path); err != nil {
			return err
		}
	}
	return nil
}

func (s *snapshots) sum(id string) (string, error) {
	b, err := os.ReadFile(filepath.Join(s.dir, id, metaFile))
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%08x", crc32.Checksum(b, castagnoli)), nil
}

// checkSum verifies the metadata of a snapshot, if it has a checksum.
func (s *snapshots) checkSum(id string) error {
	seal, err := os.ReadFile(filepath.Join(s.dir, id, sumFile))
	if os.IsNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	sum, err := s.sum(id)
	if err != nil {
		return err
	}
	if strings.TrimSpace(string(seal)) != sum {
		return fmt.Errorf("checksum mismatch in the metadata of snapshot %s", id)
	}
	return nil
}

// Open refuses a snapshot whose metadata or state is damaged.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if err := s.checkSum(id); err != nil {
		return nil, nil, err
	}
	text, err := os.ReadFile(filepath.Join(s.dir, id, metaFile))
	if err != nil {
		return nil, nil, err
	}
	var meta struct {
		raft.SnapshotMeta
		CRC []byte
	}
	if err := json.Unmarshal(text, &meta); err != nil {
		return nil, nil, err
	}
	state, err := os.Open(filepath.Join(s.dir, id, stateFile))
	if err != nil {
		return nil, nil, err
	}
	if err := checkState(state, meta.CRC); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("snapshot %s: %w", id, err), state.Close())
	}
	return &meta.SnapshotMeta, state, nil
}

// checkState compares a file with the library's checksum, and rewinds it.
func checkState(state *os.File, want []byte) error {
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	if _, err := io.Copy(sum, state); err != nil {
		return err
	}
	if !bytes.Equal(sum.Sum(nil), want) {
		return errors.New("checksum mismatch")
	}
	_, err := state.Seek(0, io.SeekStart)
	return err
}
