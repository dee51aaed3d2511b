package inflate

import "math/bits"

// An entry says what a code means:
//
//	bits  0-5   the length of the code and of the extra bits after it
//	bits  8-13  the length of the code alone
//	bits 16-31  a literal, the start of a subtable, or the number to add the extra bits to
//
// The other bits are flags. An entry without any is a number, such as a length or a distance.
type entry uint32

const (
	isLiteral entry = 1 << 6
	isLink    entry = 1 << 7 // the code continues in a subtable
	isEnd     entry = 1 << 14
	isInvalid entry = 1 << 15
)

func newEntry(base, extraBits int) entry { return entry(base<<16 | extraBits) }

func (e entry) width() uint { return uint(e) & 63 }
func (e entry) base() uint  { return uint(e >> 16) }

// number returns the base plus the extra bits, given input that starts with e's code.
func (e entry) number(next uint64) uint {
	return e.base() + uint(next&(1<<e.width()-1)>>(e>>8&63))
}

const (
	endOfBlock      = 256
	litLenSymbols   = 286
	distanceSymbols = 30
	maxCodeBits     = 15

	// How many bits index the root of each table.
	litLenRoot     = 11
	distanceRoot   = 9
	codeLengthRoot = 7

	// A subtable holds at least two codes, so the largest table has 2048 + 286/2 × 16 entries.
	tableSize = 1 << 13
)

// What the symbols of the three alphabets mean (RFC 1951, 3.2.5 and 3.2.7).
var litLenAlphabet, distanceAlphabet, codeLengthAlphabet = alphabets()

func alphabets() (litLen [288]entry, distance [32]entry, codeLength [19]entry) {
	for i := range endOfBlock {
		litLen[i] = newEntry(i, 0) | isLiteral
	}
	litLen[endOfBlock] = isEnd
	for i, base := 0, 3; i < 28; i++ {
		extra := max(i/4-1, 0)
		litLen[endOfBlock+1+i] = newEntry(base, extra)
		base += 1 << extra
	}
	litLen[285] = newEntry(258, 0)
	for i, base := 0, 1; i < distanceSymbols; i++ {
		extra := max(i/2-1, 0)
		distance[i] = newEntry(base, extra)
		base += 1 << extra
	}
	// These have a fixed code, but must not occur.
	litLen[286], litLen[287], distance[30], distance[31] = isInvalid, isInvalid, isInvalid, isInvalid
	for i := range codeLength {
		codeLength[i] = newEntry(i, 0)
	}
	return litLen, distance, codeLength
}

// A table finds the entry for the next bits of input. It starts with a root for the short
// codes; subtables for the remaining bits of the long ones follow.
type table [tableSize]entry

// follow returns the entry of a long code, given input that starts with that code.
func (t *table) follow(link entry, next uint64, root uint) entry {
	return t[(link.base()+uint(next)%(1<<maxCodeBits)>>root)%tableSize]
}

// build fills t from the length of each symbol's code (RFC 1951, 3.2.2). It reports whether
// the lengths make a code: a complete one, a single code of one bit, or an empty one.
func (t *table) build(lengths []uint8, alphabet []entry, root int) bool {
	var count, end [maxCodeBits + 1]int
	for _, n := range lengths {
		count[n]++
	}
	unused := 1
	for n := 1; n <= maxCodeBits; n++ {
		unused = 2*unused - count[n]
		end[n] = end[n-1] + count[n-1]
	}
	if codes := len(lengths) - count[0]; unused != 0 && (codes > 1 || codes != count[1]) {
		return false
	}
	var sorted [len(litLenAlphabet)]entry
	for symbol, n := range lengths {
		sorted[end[n]] = alphabet[symbol] + entry(n)<<8 + entry(n)
		end[n]++
	}

	// Codes arrive first bit lowest, so doubling the root repeats the shorter ones where they belong.
	var code uint16 // first bit highest
	t[0] = isInvalid
	for n := 1; n <= root; n++ {
		copy(t[1<<(n-1):], t[:1<<(n-1)])
		for _, e := range sorted[end[n-1]:end[n]] {
			t[bits.Reverse16(code)] = e
			code += 1 << (16 - n)
		}
	}
	free, subSize := 1<<root, 1<<(maxCodeBits-root)
	for n := root + 1; n <= maxCodeBits; n++ {
		for _, e := range sorted[end[n-1]:end[n]] {
			index := int(bits.Reverse16(code))
			if index>>root == 0 { // the first code with this prefix
				t[index] = newEntry(free, 0) | isLink
				free += subSize
			}
			for i := free - subSize + index>>root; i < free; i += 1 << (n - root) {
				t[i] = e
			}
			code += 1 << (16 - n)
		}
	}
	return true
}
