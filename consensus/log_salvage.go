package consensus

import (
	"bytes"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
)

// A damaged or truncated bbolt file may have lost the pages that lead to its values. But every stored part of an entry
// names its own index, and each entry has a checksum. So entries can be found without the tree, even in freed pages.

// partMarker begins every stored part: a MessagePack map with six fields, and the name of the first.
const partMarker = "\x86\xaaAppendedAt"

// maxStoredPart is more than the encoded size of any part.
const maxStoredPart = partBytes + 200

// foundParts holds the distinct copies of each part in a file, by partKey.
type foundParts map[uint64][]raft.Log

func findParts(file []byte) foundParts {
	found := foundParts{}
	handle := &codec.MsgpackHandle{}
	for {
		at := bytes.Index(file, []byte(partMarker))
		if at < 0 {
			return found
		}
		var part raft.Log
		err := codec.NewDecoderBytes(file[at:min(len(file), at+maxStoredPart)], handle).Decode(&part)
		if err == nil && !slices.ContainsFunc(found[part.Index], func(known raft.Log) bool { return samePart(known, part) }) {
			found[part.Index] = append(found[part.Index], part)
		}
		file = file[at+len(partMarker):]
	}
}

func samePart(a, b raft.Log) bool {
	return a.Term == b.Term && a.Type == b.Type && bytes.Equal(a.Extensions, b.Extensions) && bytes.Equal(a.Data, b.Data)
}

// entry returns the entry with an index, if it is intact. Only the highest term counts: an entry of a lower term was
// replaced, and must not take the place of its damaged successor.
func (f foundParts) entry(index uint64) (raft.Log, bool) {
	var term uint64
	for _, first := range f[partKey(index, 0)] {
		term = max(term, first.Term)
	}
	for _, first := range f[partKey(index, 0)] {
		if first.Term != term {
			continue
		}
		if whole, ok := f.join(index, first); ok {
			return whole, true
		}
	}
	return raft.Log{}, false
}

// join completes a first part. If another part has several copies, it tries each of them.
func (f foundParts) join(index uint64, first raft.Log) (raft.Log, bool) {
	count := parts(first.Extensions)
	if count == 0 || count > 1<<partBits {
		return raft.Log{}, false
	}
	chosen := [][]byte{first.Data}
	type alternative struct {
		part int
		data []byte
	}
	alternatives := []alternative{{0, first.Data}}
	for part := 1; part < count; part++ {
		for _, stored := range f[partKey(index, part)] {
			switch {
			case stored.Term != first.Term:
			case len(chosen) == part:
				chosen = append(chosen, stored.Data)
			default:
				alternatives = append(alternatives, alternative{part, stored.Data})
			}
		}
		if len(chosen) == part {
			return raft.Log{}, false
		}
	}
	for _, a := range alternatives {
		data := slices.Clone(chosen)
		data[a.part] = a.data
		whole := raft.Log{Index: index, Term: first.Term, Type: first.Type, Data: slices.Concat(data...)}
		if bytes.Equal(entryHeader(&whole), first.Extensions) {
			return whole, true
		}
	}
	return raft.Log{}, false
}

// newest returns the highest index and the highest term of all intact entries.
func (f foundParts) newest() (index, term uint64) {
	for key := range f {
		if key != partKey(key>>partBits, 0) {
			continue
		}
		if e, ok := f.entry(key >> partBits); ok {
			index = max(index, e.Index)
			term = max(term, e.Term)
		}
	}
	return index, term
}
