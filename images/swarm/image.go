package swarm

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

var K, U, F, HEAD, TAIL, MODE = 3, 3, 3, 6, 50, 0

// image is what a swarm knows of its chunks.
type image struct {
	names   []string
	sizes   []int         // packed
	data    wire.ChunkSet // the chunks that are not zeros
	telling int           // the size from which a transfer's time says more about the links than about round trips
	// slots is how many transfers a host sends at once, and how many it receives.
	slots int
	// probes are dealt first: the smallest chunks that tell how fast a machine is.
	probes wire.ChunkSet
}

// newImage takes size, which is 0 for a chunk that this node does not have yet.
func newImage(m wire.Manifest, size func(name string) int) image {
	img := image{names: m.Chunks, sizes: make([]int, len(m.Chunks))}
	var distinct []int
	seen := map[string]int{}
	total := 0
	for c, name := range m.Chunks {
		if name == "" {
			continue
		}
		if seen[name] == 0 {
			seen[name] = cmp.Or(size(name), wire.ChunkBytes/3) // what operating systems pack to
			total += seen[name]
			distinct = append(distinct, c)
		}
		img.sizes[c] = seen[name]
		img.data.Add(c)
	}
	img.telling = min(128<<10, total/max(1, len(distinct))/2)
	img.slots = K
	slices.SortStableFunc(distinct, func(a, b int) int { return img.sizes[a] - img.sizes[b] })
	for _, c := range distinct {
		if img.sizes[c] >= img.telling && img.probes.Len() < HEAD {
			img.probes.Add(c)
		}
	}
	return img
}
