package tunnel

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
)

var errPeerClosed = errors.New("tunnel stream closed by peer")

// stream is one connection between the agent and the node.
type stream struct {
	noSocket
	session *session
	id      uint32
	writing sync.Mutex // one Write at a time

	readable, writable sync.Cond

	received [][]byte // payloads
	offset   int      // of the unread part of the first
	held     int      // bytes received for which the peer has no new credit yet
	consumed int      // those of them that were read
	unsent   []byte   // of the Write in progress
	credit   int
	replying bool // data has arrived since the last Write
	err      error
}

// addStream needs the lock.
func (s *session) addStream(id uint32) *stream {
	st := &stream{session: s, id: id, credit: streamWindow}
	st.readable.L, st.writable.L = &s.mu, &s.mu
	s.streams[id] = st
	return st
}

// handle takes a frame from the peer. The lock is held.
func (st *stream) handle(f frame, payload []byte) error {
	switch f.kind {
	case frameData:
		st.held += len(payload)
		if st.held > streamWindow {
			return fmt.Errorf("%w: stream %d exceeds its window", errProtocol, st.id)
		}
		st.received = append(st.received, payload)
		st.replying = true
		st.readable.Broadcast()
	case frameCredit:
		if f.value > uint32(streamWindow-st.credit) {
			return fmt.Errorf("%w: too much credit for stream %d", errProtocol, st.id)
		}
		st.credit += int(f.value)
		st.writable.Signal()
	case frameClose:
		st.end(errPeerClosed)
	}
	return nil
}

// end leaves what was received readable. The lock is held.
func (st *stream) end(err error) {
	st.err = err
	delete(st.session.streams, st.id)
	st.readable.Broadcast()
	st.writable.Signal()
}

func (st *stream) Read(p []byte) (n int, err error) {
	st.session.mu.Lock()
	defer st.session.mu.Unlock()
	for len(st.received) == 0 {
		if errors.Is(st.err, errPeerClosed) {
			return 0, io.EOF
		}
		if st.err != nil {
			return 0, st.err
		}
		st.readable.Wait()
	}
	for n < len(p) && len(st.received) > 0 {
		first := st.received[0]
		copied := copy(p[n:], first[st.offset:])
		n += copied
		st.offset += copied
		if st.offset == len(first) {
			recycle(first)
			st.received[0] = nil
			st.received, st.offset = st.received[1:], 0
		}
	}
	st.consumed += n
	if st.consumed >= streamWindow/4 {
		st.session.send(frame{frameCredit, st.id, uint32(st.consumed)})
		st.held -= st.consumed
		st.consumed = 0
	}
	return n, nil
}

// Write returns when the session's writer has taken all of p, so a Close after it cannot overtake the data.
func (st *stream) Write(p []byte) (n int, err error) {
	st.writing.Lock()
	defer st.writing.Unlock()
	s := st.session
	s.mu.Lock()
	defer s.mu.Unlock()
	for n < len(p) {
		if st.err != nil {
			return n, st.err
		}
		size := min(len(p)-n, st.credit)
		if size == 0 {
			st.writable.Wait()
			continue
		}
		st.credit -= size
		st.unsent = p[n : n+size]
		if st.replying { // the first frame of a reply, which is all of most replies, goes ahead of image data
			s.writers = slices.Insert(s.writers, 0, st)
		} else {
			s.writers = append(s.writers, st)
		}
		st.replying = false
		s.sendable.Signal()
		for len(st.unsent) > 0 && st.err == nil {
			st.writable.Wait()
		}
		n += size - len(st.unsent)
		st.unsent = nil
	}
	return n, nil
}

func (st *stream) Close() error {
	st.session.mu.Lock()
	defer st.session.mu.Unlock()
	if st.err == nil {
		st.session.send(frame{kind: frameClose, stream: st.id})
		st.end(net.ErrClosed)
	}
	st.received = nil
	return nil
}

// largePayloads spares the agent from allocating and collecting the whole image once more.
var largePayloads = sync.Pool{New: func() any { return new([maxPayload]byte) }}

func newPayload(size int) []byte {
	if size < maxPayload/4 {
		return make([]byte, size)
	}
	return largePayloads.Get().(*[maxPayload]byte)[:size]
}

func recycle(payload []byte) {
	if cap(payload) == maxPayload {
		largePayloads.Put((*[maxPayload]byte)(payload[:maxPayload]))
	}
}
