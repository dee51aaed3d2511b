package support

import (
	"bytes"
	"slices"
	"sync"
)

// recentLogBytes is how much of its log a node keeps in memory.
const recentLogBytes = 512 << 10

// RecentLog keeps the end of a running node's log, because its sandbox denies it the journal.
// The zero value is ready to use.
type RecentLog struct {
	mu    sync.Mutex
	lines [][]byte
	size  int
}

// Write stores one line, and drops the oldest lines to make room.
func (l *RecentLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, bytes.Clone(line))
	l.size += len(line)
	for l.size > recentLogBytes {
		l.size -= len(l.lines[0])
		l.lines[0] = nil
		l.lines = l.lines[1:]
	}
	return len(line), nil
}

// Bytes returns a copy of the lines, oldest first.
func (l *RecentLog) Bytes() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Concat(l.lines...)
}
