package swarm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// probes is how many small chunks are dealt first. Machines pass on only whole chunks until they have been
// timed, and links idle meanwhile.
const probes = 12

// Store is a node's chunks.
type Store interface {
	// PackedSize is 0 for a chunk that is not there.
	PackedSize(name string) int
	// Holds must not wait for a disk.
	Holds(name string) bool
}

// image is what a swarm knows of its chunks.
type image struct {
	names   []string
	store   Store
	sizes   []int         // packed; a guess for chunks that the node did not have yet
	data    wire.ChunkSet // the chunks that are not zeros
	telling int           // the size from which a transfer's time says more about the links than about round trips
	offsets []int         // where each chunk begins among the packed bytes
	gauge   int           // a chunk of middling size
	probes  []int         // the smallest telling chunks, smallest first
}

func newImage(m wire.Manifest, store Store) image {
	img := image{store: store, names: m.Chunks, sizes: make([]int, len(m.Chunks))}
	var distinct []int
	seen := map[string]int{}
	total := 0
	for c, name := range m.Chunks {
		img.offsets = append(img.offsets, total)
		if name == "" {
			continue
		}
		if seen[name] == 0 {
			seen[name] = cmp.Or(store.PackedSize(name), wire.ChunkBytes/3) // what operating systems pack to
			total += seen[name]
			distinct = append(distinct, c)
		}
		img.sizes[c] = seen[name]
		img.data.Add(c)
	}
	img.telling = min(128<<10, total/max(1, len(distinct))/2)
	slices.SortStableFunc(distinct, func(a, b int) int { return img.sizes[a] - img.sizes[b] })
	if len(distinct) > 0 {
		img.gauge = distinct[len(distinct)/2]
	}
	for _, c := range distinct {
		if img.sizes[c] >= img.telling && len(img.probes) < probes {
			img.probes = append(img.probes, c)
		}
	}
	return img
}

// here reports whether the node has a chunk, without which it cannot vouch for its pieces.
func (img image) here(chunk int) bool { return img.store.Holds(img.names[chunk]) }

// check validates what a machine says of itself.
func (img image) check(state wire.SwarmState) error {
	switch {
	case state.Lane < 0 || state.Lane >= wire.MaxLanes:
		return fmt.Errorf("lane %d is out of range (%d lanes)", state.Lane, wire.MaxLanes)
	case len(state.Key) > maxKey:
		return fmt.Errorf("the key is longer than %d bytes", maxKey)
	case img.lacks(state.Has), img.lacks(state.Wants), img.lacks(state.Repacked):
		return errors.New("the request refers to a chunk that is all zeros or not in the image")
	}
	return nil
}

func (img image) lacks(chunks wire.ChunkSet) bool { return exists(chunks.Select(chunks, img.data)) }
