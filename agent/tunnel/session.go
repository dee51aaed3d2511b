package tunnel

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

const (
	pingEvery = 5 * time.Second
	// batchBytes is about the most that is written at once.
	batchBytes = 128 << 10
)

var (
	errProtocol       = errors.New("tunnel protocol error")
	errTooManyStreams = fmt.Errorf("the tunnel reached its limit of %d streams", maxStreams)
)

// session multiplexes streams over an authenticated connection. One goroutine reads and one writes. The reader never
// waits for the writer or for a stream, so neither can hold up the others.
type session struct {
	conn   io.ReadWriter
	accept func(*stream) // nil at the agent; must not block

	mu       sync.Mutex // also guards the streams
	sendable sync.Cond
	streams  map[uint32]*stream
	lastID   uint32
	control  []byte    // frames that go before any more data
	writers  []*stream // those with a Write in progress, in turn
	window   window
	pong     *frame // to be sent, or nil
	err      error  // why the streams have ended
}

func newSession(conn io.ReadWriter, accept func(*stream)) *session {
	s := &session{conn: conn, accept: accept, streams: map[uint32]*stream{}}
	s.sendable.L = &s.mu
	return s
}

// run returns why the session has ended. It closes transport, which lies beneath the TLS: closing that instead would
// wait for a dead peer.
func (s *session) run(transport io.Closer) error {
	failed := make(chan error, 2)
	var loops sync.WaitGroup
	loops.Go(func() { failed <- s.readLoop() })
	loops.Go(func() {
		if err := s.writeLoop(); err != nil {
			failed <- err
		}
	})
	keepalive := time.NewTicker(pingEvery)
	defer keepalive.Stop()
	for {
		select {
		case <-keepalive.C:
			s.mu.Lock()
			s.send(s.window.ping())
			s.mu.Unlock()
		case err := <-failed:
			s.mu.Lock()
			s.end(fmt.Errorf("the tunnel is down: %w", err))
			err = s.err
			s.mu.Unlock()
			_ = transport.Close()
			loops.Wait()
			return err
		}
	}
}

// end fails all streams. The lock is held.
func (s *session) end(err error) {
	if s.err == nil {
		s.err = err
	}
	for _, st := range s.streams {
		st.end(s.err)
	}
	s.sendable.Signal()
}

// replace ends the streams at once, and tells the relay not to come back. The connection ends when the relay closes
// it or is silent: closing it here could reset it before the relay has read why.
func (s *session) replace() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.send(frame{kind: frameReplaced})
	s.end(ErrReplaced)
}

// open does not wait for the relay, which closes the stream if it cannot reach the node.
func (s *session) open() (*stream, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return nil, s.err
	}
	if len(s.streams) >= maxStreams {
		return nil, errTooManyStreams
	}
	s.lastID++
	s.send(frame{kind: frameOpen, stream: s.lastID})
	return s.addStream(s.lastID), nil
}

// send queues a frame without a payload. The lock is held.
func (s *session) send(f frame) {
	if s.err == nil {
		s.control = f.appendTo(s.control)
		s.sendable.Signal()
	}
}

func (s *session) writeLoop() error {
	var batch []byte
	for {
		batch = s.awaitBatch(batch[:0])
		if len(batch) == 0 {
			return nil
		}
		if _, err := s.conn.Write(batch); err != nil {
			return err
		}
	}
}

// awaitBatch returns the frames to write next, or none at the session's end.
func (s *session) awaitBatch(batch []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		batch = append(batch, s.control...)
		s.control = s.control[:0]
		if s.pong != nil {
			batch = s.pong.appendTo(batch)
			s.pong = nil
		}
		batch = s.appendData(batch)
		if len(batch) > 0 || s.err != nil {
			return batch
		}
		s.sendable.Wait()
	}
}

// appendData gives the writing streams one frame each in turn, while the window has room. Frames shrink with the
// window, so that a round is short on a slow link too.
func (s *session) appendData(batch []byte) []byte {
	size := s.window.size()
	for len(s.writers) > 0 && s.window.inFlight < size && len(batch) < batchBytes {
		st := s.writers[0]
		s.writers = s.writers[1:]
		if st.err != nil {
			continue
		}
		n := min(len(st.unsent), maxPayload, size/16)
		batch = frame{frameData, st.id, uint32(n)}.appendTo(batch)
		batch = append(batch, st.unsent[:n]...)
		s.window.sent(n)
		st.unsent = st.unsent[n:]
		if len(st.unsent) > 0 {
			s.writers = append(s.writers, st)
		} else {
			st.writable.Signal()
		}
	}
	if s.window.sincePing >= size/8 {
		batch = s.window.ping().appendTo(batch)
	}
	return batch
}

func (s *session) readLoop() error {
	for {
		f, err := readFrame(s.conn)
		if err != nil {
			return err
		}
		var payload []byte
		if f.kind == frameData {
			payload = newPayload(int(f.value))
			if _, err := io.ReadFull(s.conn, payload); err != nil {
				return err
			}
		}
		if err := s.handle(f, payload); err != nil {
			return err
		}
	}
}

func (s *session) handle(f frame, payload []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return nil
	}
	st := s.streams[f.stream]
	switch f.kind {
	case frameOpen:
		if s.accept == nil || st != nil || len(s.streams) >= maxStreams {
			return fmt.Errorf("%w: cannot open stream %d", errProtocol, f.stream)
		}
		s.accept(s.addStream(f.stream))
	case framePing:
		if s.pong == nil {
			s.pong = &frame{kind: framePong}
		}
		s.pong.value += f.value
		s.sendable.Signal()
	case framePong:
		if f.value > uint32(s.window.inFlight) {
			return fmt.Errorf("%w: the peer acknowledged more data than was sent", errProtocol)
		}
		s.window.confirmed(int(f.value))
		s.sendable.Signal()
	case frameReplaced:
		return ErrReplaced
	default:
		if st != nil { // otherwise it was closed here while the frame was on its way
			return st.handle(f, payload)
		}
	}
	return nil
}
