package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/lpmos/lpmos/consensus/boltcheck"
)

// disk is the log and the snapshots of one node.
type disk struct {
	path  string // of the log
	bolt  *raftboltdb.BoltStore
	logs  raft.LogStore
	snaps *snapshots
	// joining means that the node has not caught up with its cluster yet.
	joining bool

	// What verify found.
	base    raft.SnapshotMeta // the newest readable snapshot, zero if there is none
	last    uint64            // index of the newest entry
	term    uint64
	members raft.Configuration
	damaged []damagedSnapshot
}

// keepSnapshots is 2 so that the older one can replace a damaged newer one (see fallbackLog).
const keepSnapshots = 2

// openDisk opens the log and the snapshots, and creates the log if there is none.
func openDisk(d *dataDir, c Config) (*disk, error) {
	if _, err := os.Stat(d.file(dbFile)); errors.Is(err, os.ErrNotExist) {
		if err := makeLog(d, c); err != nil {
			return nil, fmt.Errorf("create the Raft log: %w", err)
		}
	}
	return openLog(d, c.Logger, false)
}

// openLog opens and checks an existing log. Unless it is read-only, bbolt writes to it at once.
func openLog(d *dataDir, log *slog.Logger, readOnly bool) (_ *disk, err error) {
	snaps := readOnlySnapshots(d)
	if !readOnly {
		if snaps, err = openSnapshots(d, log); err != nil {
			return nil, err
		}
	}
	path := d.file(dbFile)
	if err := boltcheck.CheckLog(path); err != nil {
		return nil, unreadable(path, err)
	}
	bolt, err := openBolt(path, readOnly)
	if err != nil {
		return nil, err
	}
	k := &disk{path: path, bolt: bolt, logs: logStore{bolt: bolt}, snaps: snaps, joining: d.has(joiningFile)}
	if err := k.verify(); err != nil {
		return nil, errors.Join(err, bolt.Close())
	}
	if readOnly || len(k.damaged) == 0 {
		return k, nil
	}
	if err := snaps.setAside(k.damaged); err != nil {
		return nil, errors.Join(fmt.Errorf("move a damaged snapshot aside: %w", err), bolt.Close())
	}
	log.Warn("a snapshot was damaged; the log replaces it without loss", "moved_to", snaps.aside.folder())
	return k, nil
}

// makeLog creates a log: an empty one for a node that joins, otherwise one with this node as the only
// voter. It is renamed when complete, so a partial one is never used.
func makeLog(d *dataDir, c Config) error {
	snaps, err := openSnapshots(d, c.Logger)
	if err != nil {
		return err
	}
	if list, err := snaps.List(); err != nil || len(list) > 0 {
		return fmt.Errorf("%w: %s contains snapshots but no Raft log", ErrCorrupt, d.path)
	}
	tmp := d.file(dbFile + ".new")
	if err := os.Remove(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if c.Join {
		if err := d.write(joiningFile, "waiting for the others"); err != nil {
			return err
		}
	}
	bolt, err := openBolt(tmp, false)
	if err != nil {
		return err
	}
	if !c.Join {
		own := d.id
		if c.Network != nil {
			own = c.Network.Address()
		}
		only, trans := clusterOfOne(d.id, own)
		err = raft.BootstrapCluster(c.raftConfig(d.id), logStore{bolt: bolt}, bolt, snaps, trans, only)
	}
	if err = errors.Join(err, bolt.Close()); err != nil {
		return err
	}
	if err := os.Rename(tmp, d.file(dbFile)); err != nil {
		return err
	}
	return syncDir(d.path)
}

// clusterOfOne is the configuration with one voter, and the transport that the library wants to encode it with.
func clusterOfOne(id, address string) (raft.Configuration, raft.Transport) {
	own, trans := raft.NewInmemTransport(raft.ServerAddress(address))
	return raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: own}}}, trans
}

func openBolt(path string, readOnly bool) (store *raftboltdb.BoltStore, err error) {
	defer damaged(&err, path)
	store, err = raftboltdb.New(raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			ReadOnly: readOnly,
			Timeout:  time.Second, // the lock file has settled already who may open it
			// The list of free pages is rebuilt at start instead of written with
			// every entry, and the map keeps its cost flat after truncations.
			NoFreelistSync:  true,
			FreelistType:    bbolt.FreelistMapType,
			InitialMmapSize: 256 << 20, // growing the map stops all readers
		},
		MsgpackUseNewTimeFormat: true,
	})
	if err != nil {
		return nil, unreadable(path, err)
	}
	return store, nil
}

// unreadable distinguishes damage from errors such as missing permissions.
func unreadable(path string, err error) error {
	var system *fs.PathError
	if errors.As(err, &system) && !errors.Is(err, syscall.EIO) {
		return fmt.Errorf("open log: %w", err)
	}
	return fmt.Errorf("%w: read %s: %w", ErrCorrupt, path, err)
}

// verify reads the whole log, so that damage is reported at the start and not in the middle of an
// install. The log is short (see Config.SnapshotBytes), so this takes a fraction of a second.
func (k *disk) verify() (err error) {
	defer damaged(&err, k.path)
	first, errFirst := k.logs.FirstIndex()
	last, errLast := k.logs.LastIndex()
	if err := cmp.Or(errFirst, errLast); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrCorrupt, k.path, err)
	}
	if err := k.findBase(); err != nil {
		return err
	}
	base := k.base.Index
	k.last, k.members = last, k.base.Configuration
	var l raft.Log
	for i := first; i <= last && i > 0; i++ {
		var one raft.Log
		err := k.logs.GetLog(i, &one)
		if errors.Is(err, raft.ErrLogNotFound) && i <= base {
			if !Continues(i, base) { // a recovery was interrupted before it deleted the old entries
				i = base
			}
			continue // the leader sent a snapshot in the place of what came between
		}
		if err != nil {
			return fmt.Errorf("%w: %s: entry %d: %w", ErrCorrupt, k.path, i, err)
		}
		if l = one; l.Type == raft.LogConfiguration && i > base {
			k.members = raft.DecodeConfiguration(l.Data)
		}
	}
	if err := k.checkFallback(); err != nil {
		return err
	}
	// A term is stored before any of its entries.
	promises := stableStore{BoltStore: k.bolt}
	term, err := promises.GetUint64([]byte(boltcheck.KeyTerm))
	k.term = term
	if k.joining && last == 0 && (err == nil || errors.Is(err, raftboltdb.ErrKeyNotFound)) {
		return nil
	}
	if err != nil || term < l.Term {
		return fmt.Errorf("%w: %s: stored term %d is older than log term %d (%v)", ErrCorrupt, k.path, term, l.Term, err)
	}
	_, errTerm := promises.GetUint64([]byte(boltcheck.KeyVoteTerm))
	_, errCand := promises.Get([]byte(boltcheck.KeyVoteCand))
	for _, err := range []error{errTerm, errCand} {
		if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
			return fmt.Errorf("%w: %s: last vote: %w", ErrCorrupt, k.path, err)
		}
	}
	if last > base && (first == 0 || first > base+1) {
		return fmt.Errorf("%w: %s begins at entry %d but the newest readable snapshot ends at %d", ErrCorrupt, k.path, first, base)
	}
	if last == 0 && base == 0 {
		return fmt.Errorf("%w: %s is empty", ErrCorrupt, k.path)
	}
	return nil
}

// findBase finds the newest snapshot whose checksum is right.
func (k *disk) findBase() (err error) {
	k.base, k.damaged, err = k.snaps.examine()
	if err != nil {
		return unreadable(k.snaps.dir, err)
	}
	return nil
}

// checkFallback verifies that the log has everything that the damaged snapshots had. An entry with a snapshot's index
// and term proves that the entries before it are the committed ones.
func (k *disk) checkFallback() error {
	for _, snapshot := range k.damaged {
		if snapshot.index <= k.base.Index {
			continue
		}
		var last raft.Log
		if err := k.logs.GetLog(snapshot.index, &last); err != nil || last.Term != snapshot.term {
			return fmt.Errorf("%w: snapshot %s is damaged, and the log does not have its entries", ErrCorrupt, snapshot.path)
		}
	}
	return nil
}

// damaged turns a panic inside the database code, which trusts its file, into
// an error.
func damaged(err *error, path string) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("%w: read %s: %v", ErrCorrupt, path, r)
	}
}
