package consensus

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/boltcheck"
)

// relinkTail gives a cluster's only node the entries that are in its log file, but after the end of the tree. A flipped
// page number can lead to an earlier, valid tree, and logEnd misses the last second before a crash. A crash during a
// write leaves such entries too. Nobody was told their outcome, so keeping them is right as well.
func (n *Node) relinkTail(k *disk) error {
	isAlone := len(k.members.Servers) == 1 && string(k.members.Servers[0].ID) == n.dir.id
	if !isAlone || k.joining || k.last < k.base.Index || n.dir.logEnd() == newLogEnd(k.last, true) {
		return nil
	}
	pages, err := readUsedPages(k.path)
	if err != nil {
		return unreadable(k.path, err)
	}
	found := findParts(pages)
	var tail []*raft.Log
	for {
		e, ok := found.entry(k.last + 1 + uint64(len(tail)))
		if !ok || e.Term != k.term || e.Type == raft.LogConfiguration {
			break
		}
		tail = append(tail, &e)
	}
	if len(tail) == 0 {
		return nil
	}
	err = k.logs.StoreLogs(tail)
	if full(err) {
		return nil // that is why they were not stored the first time
	}
	if err != nil {
		return fmt.Errorf("store the last entries of %s again: %w", k.path, err)
	}
	k.last += uint64(len(tail))
	n.log.Info("kept the last entries from before the crash", "entries", len(tail))
	return nil
}

func readUsedPages(path string) (pages []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	used, err := boltcheck.UsedBytes(f, info.Size())
	if err != nil {
		return nil, err
	}
	pages = make([]byte, used)
	_, err = io.ReadFull(f, pages)
	return pages, err
}
