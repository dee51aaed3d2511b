package wire

import (
	"bytes"
	"crypto/sha256"
	"slices"
)

// PieceBytes is the unit in which a machine verifies and passes on a chunk that it is still receiving.
// Passing on only whole chunks would add a chunk's transfer time at every hop.
const PieceBytes = 32 << 10

// HeaderPieces carries Pieces, in base64, with a chunk from a neighbour.
const HeaderPieces = "Lpmos-Pieces"

// pieceSumBytes is half a SHA-256, which leaves 128 bits against a forged piece.
const pieceSumBytes = 16

// Pieces is the hashes of a gzip member's pieces, one after another.
type Pieces []byte

// PiecesOf hashes a member.
func PiecesOf(member []byte) (p Pieces) {
	for piece := range slices.Chunk(member, PieceBytes) {
		p = append(p, pieceSum(piece)...)
	}
	return p
}

// Match reports whether the piece at an offset in the member has this SHA-256.
func (p Pieces) Match(offset int, sum [sha256.Size]byte) bool {
	at := offset / PieceBytes * pieceSumBytes
	return at < len(p) && bytes.HasPrefix(p[at:], sum[:pieceSumBytes])
}

// Sum identifies the list, so that a node can vouch for it without sending it to every machine.
func (p Pieces) Sum() []byte { return pieceSum(p) }

func pieceSum(b []byte) []byte {
	sum := sha256.Sum256(b)
	return sum[:pieceSumBytes]
}

// End reports whether the list ends with the piece that ends at an offset.
func (p Pieces) End(offset int) bool { return len(p) == (offset+PieceBytes-1)/PieceBytes*pieceSumBytes }
