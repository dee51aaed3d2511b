package wire

import (
	"encoding/hex"
	"strings"
)

// MaxRun is how many chunks an answer deals to a lane, at most.
const MaxRun = 256

// Run is further chunks that a lane fetches from the same source, in this order, before it asks again. It is
// terse because a thousand machines' answers share the node's link with the image.
type Run struct {
	Chunks []int `json:"chunks,omitempty"`
	// For a run from the node: the pieces of each chunk.
	Pieces []Pieces `json:"pieces,omitempty"`
	// For a run from a neighbour: each chunk's ticket and the sum of its pieces, one after another.
	Tickets    []byte `json:"tickets,omitempty"`
	PiecesSums []byte `json:"pieces_sums,omitempty"`
}

// After spells the run out, given the source of the chunk that it follows and the names of the image's chunks.
// It stops at the first chunk that the image lacks, or of which the run does not say enough.
func (r Run) After(first ChunkSource, names []string) (sources []ChunkSource) {
	base, _, _ := strings.Cut(first.URL, "/chunk/")
	_, neighbour := NeighbourOf(first.URL)
	known := len(r.Pieces)
	if neighbour {
		known = min(len(r.Tickets)/ticketBytes, len(r.PiecesSums)/pieceSumBytes)
	}
	for i, chunk := range r.Chunks[:min(len(r.Chunks), known, MaxRun-1)] {
		if chunk < 0 || chunk >= len(names) || names[chunk] == "" {
			break
		}
		source := ChunkSource{Index: chunk, URL: base + "/chunk/" + names[chunk], WithinMS: first.WithinMS}
		if neighbour {
			source.URL += ticketQuery + hex.EncodeToString(r.Tickets[i*ticketBytes:][:ticketBytes])
			source.PiecesSum = r.PiecesSums[i*pieceSumBytes:][:pieceSumBytes]
		} else {
			source.Pieces = r.Pieces[i]
		}
		sources = append(sources, source)
	}
	return sources
}
