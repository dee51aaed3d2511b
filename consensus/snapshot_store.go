package consensus

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"
)

// snapshots is the library's store plus a checksum of each snapshot's metadata, which holds its index
// and the members. A flipped bit there would give this node wrong members, which it would spread as
// leader.
type snapshots struct {
	*raft.FileSnapshotStore
	dir string
}

const (
	metaFile = "meta.json" // the library's
	sumFile  = "meta.sum"
	hidden   = ".tmp" // the library looks at no folder with this ending
)

func openSnapshots(d *dataDir, log *slog.Logger) (*snapshots, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(d.path, keepSnapshots, newRaftLogger(log))
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	return &snapshots{FileSnapshotStore: files, dir: d.file("snapshots")}, nil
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
	of        *snapshots
	cancelled bool
}

func (s *summedSink) Cancel() error {
	s.cancelled = true
	return s.SnapshotSink.Cancel()
}

// Close completes the snapshot and writes the checksum. After a crash in between, the snapshot is
// accepted without one.
func (s *summedSink) Close() error {
	aside, err := s.of.setDamagedAside()
	if err != nil {
		return errors.Join(err, s.Cancel())
	}
	if err := s.SnapshotSink.Close(); err != nil || s.cancelled {
		return err
	}
	for _, path := range aside {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	sum, err := s.of.sum(s.ID())
	if err != nil {
		return err
	}
	d := dataDir{path: filepath.Join(s.of.dir, s.ID())}
	return d.write(sumFile, sum)
}

// setDamagedAside hides snapshots with damaged metadata. The library sorts by it, sends the first to
// peers and deletes the last by the name that it reads there. An empty name would delete all
// snapshots.
func (s *snapshots) setDamagedAside() (aside []string, err error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if !e.IsDir() || strings.HasSuffix(e.Name(), hidden) {
			continue
		}
		var meta raft.SnapshotMeta
		b, err := os.ReadFile(filepath.Join(s.dir, e.Name(), metaFile))
		if err != nil || json.Unmarshal(b, &meta) != nil {
			continue // the library leaves out what it cannot read
		}
		if meta.ID == e.Name() && s.checkSum(e.Name()) == nil {
			continue
		}
		path := filepath.Join(s.dir, e.Name()+".damaged"+hidden)
		if err := os.Rename(filepath.Join(s.dir, e.Name()), path); err != nil {
			return nil, err
		}
		aside = append(aside, path)
	}
	return aside, nil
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

// Open refuses a snapshot with damaged metadata.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if err := s.checkSum(id); err != nil {
		return nil, nil, err
	}
	return s.FileSnapshotStore.Open(id)
}
