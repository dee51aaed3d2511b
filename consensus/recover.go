package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// Survivor is a stopped node whose cluster has lost its majority for good. It locks the directory
// until it is closed.
type Survivor struct {
	Node    string          // id
	Members []roster.Member // of the cluster as this node last knew it; this node first
	// Everything up to index Snapshot is known to be committed. Last is the newest entry here, and LastAt
	// when it was proposed. Entries in between may never have been acknowledged.
	Snapshot, Last uint64
	LastAt         time.Time

	dir   *dataDir
	disk  *disk
	log   *slog.Logger
	state *fleet.State
}

// OpenSurvivor reads what a stopped node holds. Nothing is changed.
func OpenSurvivor(path string, log *slog.Logger) (*Survivor, error) {
	if found, err := os.ReadDir(path); err != nil {
		return nil, fmt.Errorf("recover: %w", err)
	} else if len(found) == 0 {
		return nil, fmt.Errorf("recover: %s is empty and is not a node's data directory", path)
	}
	d, k, err := openStopped(path, log)
	if err != nil {
		return nil, err
	}
	s := &Survivor{Node: d.id, dir: d, disk: k, log: log}
	if err := s.read(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Close unlocks the directory.
func (s *Survivor) Close() error { return errors.Join(s.disk.bolt.Close(), s.dir.close()) }

// openStopped opens a directory that holds a log, and changes nothing in it.
func openStopped(path string, log *slog.Logger) (*dataDir, *disk, error) {
	for _, name := range []string{formatFile, idFile, dbFile} {
		if _, err := os.Stat(filepath.Join(path, name)); err != nil {
			return nil, nil, fmt.Errorf("%s is not a node's data directory: %w", path, err)
		}
	}
	d, err := openDir(path, "")
	if err != nil {
		return nil, nil, err
	}
	k, err := openLog(d, log, true)
	if err != nil {
		return nil, nil, errors.Join(err, d.close())
	}
	return d, k, nil
}

// read works out the state and who the members are.
func (s *Survivor) read() error {
	r, err := s.disk.replay(s.dir)
	if err = cmp.Or(err, r.err); err != nil {
		return err
	}
	s.state, s.Snapshot, s.Last, s.LastAt = r.state, s.disk.base.Index, r.state.Index(), r.newestTime()
	for _, server := range s.disk.members.Servers {
		m := roster.Member{ID: string(server.ID), Address: string(server.Address), Voter: server.Suffrage == raft.Voter}
		if node := s.state.Node(m.ID); node != nil {
			m.Name, m.Region = node.Name, node.RegionID
		}
		s.Members = append(s.Members, m)
	}
	slices.SortStableFunc(s.Members, func(a, b roster.Member) int { return compareBool(a.ID != s.Node, b.ID != s.Node) })
	return nil
}

// Others are all members but the survivor itself.
func (s *Survivor) Others() []roster.Member {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m roster.Member) bool { return m.ID == s.Node })
}

// Recover makes the node the only voter and keeps every entry that it has, committed or not. At its
// next start it begins a new epoch; by and reason go into the audit. After a crash, call it again.
func (s *Survivor) Recover(by, reason string) error {
	if len(s.Members) == 1 && s.Members[0].ID == s.Node && s.Members[0].Voter {
		return fmt.Errorf("node %s is already a single-node cluster; start it with lpmos up", s.Node)
	}
	return s.ScheduleEpoch(by, reason)
}

// ScheduleEpoch makes the node begin a new epoch at its next start, as the only voter and as after a restore.
func (s *Survivor) ScheduleEpoch(by, reason string) error {
	own := s.Node
	if s.Members[0].ID == s.Node {
		own = s.Members[0].Address
	}
	// Schedule the epoch first. If the rest fails, the node is still in its old cluster, where another
	// epoch does no harm.
	if err := s.dir.scheduleEpoch(newEpoch{By: by, Reason: reason}); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	// The person has decided that this log counts, however old it is.
	if err := errors.Join(s.dir.remove(historyFile), s.dir.remove(joiningFile), s.dir.remove(divergedFile)); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	rc := raft.DefaultConfig()
	rc.LocalID = raft.ServerID(s.Node)
	rc.Logger = newRaftLogger(s.log)
	alone, trans := clusterOfOne(s.Node, own)
	s.disk.bolt.Close() // it was only read
	writable, err := openLog(s.dir, s.log, false)
	if err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	s.disk = writable
	if err := raft.RecoverCluster(rc, &replayed{state: fleet.NewState()}, s.disk.logs, s.disk.bolt, nextSnapshot{s.disk.snaps}, trans, alone); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	// Otherwise the node would ask the lost nodes for a copy if its log were damaged.
	if err := s.dir.storeMembers(alone.Servers); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	return nil
}

// nextSnapshot gives the recovered snapshot a later index; see jumpFrom. The library would use that of the last entry.
type nextSnapshot struct{ *snapshots }

// Create begins a snapshot.
func (s nextSnapshot) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration,
	membersIndex uint64, trans raft.Transport) (raft.SnapshotSink, error) {
	return s.snapshots.Create(version, jumpFrom(index), term, members, membersIndex, trans)
}
