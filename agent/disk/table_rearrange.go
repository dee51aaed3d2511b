package disk

import (
	"errors"
	"fmt"
	"io"
)

// Rearrange writes the GPT t to a disk of size bytes, with its partitions where parts puts them. Those
// that t has keep their types, GUIDs, names and attributes, and the others are added. first is the
// disk's first sector.
func (t *Table) Rearrange(w io.WriterAt, first []byte, size int64, parts []Partition) error {
	if t.gpt == nil || t.NoHead || len(first) != t.Sector {
		return errors.New("the disk has no GPT")
	}
	g := t.gpt.clone()
	g.primary()
	sector := int64(t.Sector)
	head := g.entryOffset() + int64(len(g.entries))
	tail := int64(1+g.entrySectors()) * sector
	for _, p := range parts {
		if p.Number < 1 || p.Number > g.count() || p.Start < head || p.End() > size-tail {
			return fmt.Errorf("the GPT has no room for partition %d", p.Number)
		}
		e, used := g.entry(p.Number - 1)
		if !used {
			e = gptEntry{kind: p.Kind, unique: p.Unique, name: p.Label}
		}
		e.first, e.last = uint64(p.Start/sector), uint64(p.End()/sector-1)
		g.setEntry(p.Number-1, e)
	}
	f := Fitted{Head: make([]byte, head), gpt: g, sectors: uint64(size / sector)}
	copy(f.Head, first)
	f.put()
	f.fixProtective(f.sectors)
	if len(f.Notes) > 0 {
		return errors.New("the disk has a hybrid MBR")
	}
	// Boards keep their firmware between the header and the entries.
	_, headerErr := w.WriteAt(f.Head[:2*sector], 0)
	_, entriesErr := w.WriteAt(g.entries, g.entryOffset())
	_, backupErr := w.WriteAt(f.Backup, f.BackupOff)
	return errors.Join(headerErr, entriesErr, backupErr)
}
