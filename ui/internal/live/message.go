package live

import (
	"bytes"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/klauspost/compress/flate"
)

// message is an encoded frame, which any number of viewers can send.
type message struct {
	text []byte
	err  error // of encoding

	deflateOnce sync.Once
	deflated    []byte
}

func encode(frame any) *message {
	text, err := json.Marshal(frame)
	if err != nil {
		return &message{err: fmt.Errorf("failed to encode a frame: %w", err)}
	}
	return &message{text: text}
}

// deflater compresses messages. A compressor takes about 1 MB, so connections cannot have one each.
type deflater struct{ writers sync.Pool }

// deflate returns the message's payload for permessage-deflate without context takeover (RFC 7692,
// section 7.2.1). Only the first call for a message compresses it.
func (d *deflater) deflate(m *message) []byte {
	m.deflateOnce.Do(func() {
		w, ok := d.writers.Get().(*flate.Writer)
		if !ok {
			w, _ = flate.NewWriter(nil, flate.BestSpeed) // the level is valid
		}
		defer d.writers.Put(w)
		var out bytes.Buffer // writing to it cannot fail
		w.Reset(&out)
		_, _ = w.Write(m.text)
		_ = w.Flush()
		m.deflated = bytes.TrimSuffix(out.Bytes(), []byte{0, 0, 0xff, 0xff})
	})
	return m.deflated
}

// maxMemo bounds the entries of a memo when viewers have little in common.
const maxMemo = 2048

// memo builds the value of a key once, however many viewers ask for it.
type memo[K comparable, V any] struct {
	mu      sync.Mutex
	entries map[K]*memoEntry[V]
}

type memoEntry[V any] struct {
	once  sync.Once
	value V
}

func (m *memo[K, V]) get(key K, build func() V) V {
	m.mu.Lock()
	entry := m.entries[key]
	if entry == nil {
		if m.entries == nil || len(m.entries) >= maxMemo {
			m.entries = map[K]*memoEntry[V]{}
		}
		entry = new(memoEntry[V])
		m.entries[key] = entry
	}
	m.mu.Unlock()
	entry.once.Do(func() { entry.value = build() })
	return entry.value
}

func (m *memo[K, V]) clear() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.entries = nil
}
