package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/boltcheck"
)

// A cluster's only node has no peer to copy from. If it can prove that the damage cost no entry, it repairs its
// directory and starts. Otherwise it refuses to start, and the operator decides with lpmos recover.

// Loss describes the entries that a cluster's only node cannot read any more.
type Loss struct {
	Files   []string  // the damaged files and snapshots
	Kept    uint64    // the last entry before the damage
	KeptAt  time.Time // of the newest change that is kept
	AtLeast uint64    // entries are lost; 0 if it is unknown whether any followed
}

// Describe says what is lost.
func (l Loss) Describe() string {
	after := fmt.Sprintf("after entry %d (%s)", l.Kept, l.KeptAt.UTC().Format("2006-01-02 15:04:05 MST"))
	if l.AtLeast == 0 {
		return "any changes " + after
	}
	return fmt.Sprintf("the changes %s, up to entry %d or later", after, l.Kept+l.AtLeast)
}

// LostEntriesError is an ErrCorrupt that lpmos recover can repair, at the cost of the entries after the damage.
type LostEntriesError struct{ Loss }

func (e *LostEntriesError) Unwrap() error { return ErrCorrupt }

func (e *LostEntriesError) Error() string {
	return fmt.Sprintf("damage to %s has lost %s, and no other node has a copy", strings.Join(e.Files, " and "), e.Describe())
}

// salvage is what can be read from a damaged directory.
type salvage struct {
	replayed *replayed
	aside    *asideFolder // set by rebuild
	members  raft.Configuration
	loss     Loss
	complete bool   // no entry is lost
	index    uint64 // the highest that was ever used, as far as is known
	term     uint64
}

// openAlone opens the log of a cluster's only node, and also notices a log that is missing or has lost its end.
func openAlone(d *dataDir, open func() (*disk, error)) (*disk, error) {
	hasRun := d.has(membersFile) && !d.has(joiningFile)
	if hasRun && !d.has(dbFile) {
		return nil, fmt.Errorf("%w: %s is missing", ErrCorrupt, d.file(dbFile))
	}
	k, err := open()
	if err != nil {
		return nil, err
	}
	if end := d.logEnd(); !k.joining && max(k.last, k.base.Index) < end.Index {
		return nil, errors.Join(fmt.Errorf("%w: %s ends before entry %d", ErrCorrupt, k.path, end.Index), k.bolt.Close())
	}
	if k.term < k.base.Term {
		return nil, errors.Join(fmt.Errorf("%w: a repair of %s was interrupted", ErrCorrupt, k.path), k.bolt.Close())
	}
	return k, nil
}

// readSalvage reads the newest intact snapshot and the intact entries that follow it. It changes nothing. If that is of
// no use, or the node has peers, it returns damage, which is the reason why the log could not be opened.
func readSalvage(d *dataDir, damage error) (*salvage, error) {
	k := &disk{path: d.file(dbFile), snaps: readOnlySnapshots(d)}
	if err := k.findBase(); err != nil {
		return nil, err
	}
	file, err := os.ReadFile(k.path)
	if err != nil && !errors.Is(err, os.ErrNotExist) && !errors.Is(unreadable(k.path, err), ErrCorrupt) {
		return nil, err
	}
	found := findParts(file)
	s := &salvage{members: k.base.Configuration}
	s.index, s.term = found.newest()
	end, isKnown := lastIndexOf(d, s.index)
	if s.replayed, err = k.replay(d); err != nil { // only the snapshot, because k.last is 0
		return nil, err
	}
	// The entries after a known end count too, as in relinkTail.
	kept, term := k.base.Index, k.base.Term
	for {
		e, ok := found.entry(kept + 1)
		if !ok || e.Term < term { // freed pages may hold an entry that a leader has replaced
			break
		}
		term = e.Term
		if e.Type == raft.LogConfiguration {
			s.members = raft.DecodeConfiguration(e.Data)
		}
		s.replayed.Apply(&e)
		kept++
	}
	if s.replayed.err != nil {
		return nil, s.replayed.err
	}
	isAlone := len(s.members.Servers) == 1 && string(s.members.Servers[0].ID) == d.id
	if !isAlone || s.replayed.state.Index() == 0 {
		return nil, damage
	}

	reached := max(kept, d.logEnd().Index)
	s.term = max(s.term, k.base.Term)
	s.loss = Loss{Kept: kept, KeptAt: s.replayed.newestTime()}
	for _, snapshot := range k.damaged {
		reached = max(reached, snapshot.index)
		s.term = max(s.term, snapshot.term)
		s.loss.Files = append(s.loss.Files, snapshot.path)
	}
	s.complete = isKnown && kept >= max(end, reached)
	if !s.complete && s.replayed.state.Cluster() == nil {
		return nil, damage // no node could start on what is left
	}
	s.index = max(s.index, reached)
	s.loss.AtLeast = s.index - kept
	if len(s.loss.Files) == 0 {
		s.loss.Files = []string{k.path}
	}
	return s, nil
}

// lastIndexOf returns the index of the last entry that was written, if the directory still proves it.
func lastIndexOf(d *dataDir, newestFound uint64) (index uint64, isKnown bool) {
	end := d.logEnd()
	if end.Final && newestFound <= end.Index { // a full disk can keep a later start from clearing Final
		return end.Index, true
	}
	if boltcheck.CheckLog(d.file(dbFile)) != nil {
		return 0, false
	}
	bolt, err := openBolt(d.file(dbFile), true)
	if err != nil {
		return 0, false
	}
	index, err = lastIndexInTree(logStore{bolt: bolt})
	return index, errors.Join(err, bolt.Close()) == nil && index >= end.Index
}

func lastIndexInTree(logs logStore) (index uint64, err error) {
	defer damaged(&err, dbFile)
	return logs.LastIndex()
}

// rebuild stores the salvaged state as a snapshot with an empty log, and returns the folder that has the old log.
// After a crash at any step, the directory can be salvaged again.
func (s *salvage) rebuild(d *dataDir, log *slog.Logger) (aside string, err error) {
	snaps, err := openSnapshots(d, log)
	if err != nil {
		return "", err
	}
	s.aside = snaps.aside
	_, trans := clusterOfOne(d.id, d.id)
	sink, err := snaps.Create(1, s.index+1, s.term+1, s.members, 1, trans)
	if err != nil {
		return "", err
	}
	if err := (stateSnapshot{s.replayed.state.Snapshot()}).Persist(sink); err != nil {
		return "", err
	}
	// The old history belongs to the old log. The new one proves that nothing is lost while there is no log at all.
	if err := d.startHistory(s.index + 1); err != nil {
		return "", err
	}
	fresh := d.file(dbFile + ".new")
	if err := os.Remove(fresh); err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	if err := makeRestoredLog(fresh, s.term+1); err != nil {
		return "", err
	}
	if d.has(dbFile) {
		if err := s.aside.move(d.file(dbFile)); err != nil {
			return "", err
		}
	}
	if err := os.Rename(fresh, d.file(dbFile)); err != nil {
		return "", err
	}
	return s.aside.folder(), syncDir(d.path)
}

// openOrRepair opens the log of a node that knows no peers.
func (n *Node) openOrRepair(cfg Config) (*disk, error) {
	k, damage := openAlone(n.dir, func() (*disk, error) { return openDisk(n.dir, cfg) })
	if damage == nil {
		if err := n.relinkTail(k); err != nil {
			return nil, errors.Join(err, k.bolt.Close())
		}
	}
	if !errors.Is(damage, ErrCorrupt) {
		return k, damage
	}
	s, err := readSalvage(n.dir, damage)
	if err != nil {
		return nil, err
	}
	if !s.complete {
		return nil, &LostEntriesError{s.loss}
	}
	aside, err := s.rebuild(n.dir, n.log)
	if err != nil {
		return nil, errors.Join(damage, fmt.Errorf("repair the Raft log: %w", err))
	}
	n.log.Warn("the Raft log was damaged, and has been repaired without loss", "damaged", s.loss.Files, "moved_to", aside)
	k, err = openDisk(n.dir, cfg)
	if err == nil && aside != "" {
		k.snaps.aside = s.aside
	}
	return k, err
}

// ErrNeedsCopy means that a node's log is damaged or missing, and that it will ask its peers for a copy.
var ErrNeedsCopy = errors.New("the Raft log or a snapshot is damaged or missing")

// CheckStopped reads the log and the snapshots of a stopped node as its next start would, and writes nothing. It
// returns the damaged files that the start will replace without loss, or the reason why it will fail.
func CheckStopped(path string, log *slog.Logger) (repairable []string, err error) {
	d, err := inspectDir(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	if _, err := openDeferred(d); err != nil {
		return nil, err
	}
	open := func() (*disk, error) { return openLog(d, log, true) }
	hasPeers := len(d.rememberedPeers()) > 0
	var k *disk
	if hasPeers {
		k, err = open()
	} else {
		k, err = openAlone(d, open)
	}
	switch {
	case err == nil:
		for _, snapshot := range k.damaged {
			repairable = append(repairable, snapshot.path)
		}
		return repairable, k.bolt.Close()
	case hasPeers && (errors.Is(err, ErrCorrupt) || errors.Is(err, os.ErrNotExist)):
		return nil, ErrNeedsCopy
	case !errors.Is(err, ErrCorrupt):
		return nil, err
	}
	s, err := readSalvage(d, err)
	if err != nil {
		return nil, err
	}
	if !s.complete {
		return nil, &LostEntriesError{s.loss}
	}
	return s.loss.Files, nil
}
