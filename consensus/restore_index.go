package consensus

import "math/rand/v2"

// A watcher resumes by its index alone. So a log that has lost entries must not use their indexes again, and neither
// may two restores of one backup share any. It continues at a random index far ahead, which needs no correct clock.
// The log's keys have 48 bits for the index, which is enough for a thousand restores in a row.
const (
	minIndexJump    = 1 << 26
	indexJumpSpread = 1 << 38
)

func jumpFrom(index uint64) uint64 { return index + minIndexJump + rand.Uint64N(indexJumpSpread) }

// Continues reports whether a log has gone from one index to another without a restore or a recovery. The two must be
// near in time, since tens of millions of entries look like a restore.
func Continues(from, to uint64) bool { return from <= to && to-from < minIndexJump }
