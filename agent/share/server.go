package share

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// earlyTime is how long a request waits for an unknown chunk: a neighbour may hear from the node that
	// it is coming before this machine does.
	earlyTime  = time.Second
	uploadTime = 2 * time.Minute
	// A receiver that takes no stepBytes in stepTime is dropped. One that has lost power sends no reset, and would
	// keep others from the disk.
	stepBytes = 256 << 10
	stepTime  = 10 * time.Second
	// maxConns and maxFromDisk bound the memory that others can make this machine use.
	maxConns    = 256
	maxFromDisk = 4
)

// ErrGone is what a source means by 404.
var ErrGone = errors.New("chunk not found")

// Server answers GET /chunk/NAME?ticket=TICKET from a cache.
type Server struct {
	cache   *Cache
	http    http.Server
	conns   atomic.Int64
	reading chan struct{} // one for each upload from the disk

	served, fromDisk atomic.Int64
}

// Serve serves the cache on l until Close.
func Serve(c *Cache, l net.Listener) *Server {
	s := &Server{cache: c, reading: make(chan struct{}, maxFromDisk)}
	s.http = http.Server{
		Handler: http.HandlerFunc(s.serve), ConnState: s.limitConns, MaxHeaderBytes: 4 << 10,
		ReadHeaderTimeout: 10 * time.Second, ReadTimeout: uploadTime, WriteTimeout: uploadTime, IdleTimeout: time.Minute,
		ErrorLog: log.New(io.Discard, "", 0), // the receiver reports failures to the node
	}
	at, _ := netip.ParseAddrPort(l.Addr().String()) // without a port nobody is sent here
	c.mu.Lock()
	defer c.mu.Unlock()
	c.port = at.Port()
	go s.http.Serve(l) //nolint:errcheck // neighbours turn to other sources
	return s
}

// Close ends all uploads. It returns how many chunks were served, and how many of them from the disk.
func (s *Server) Close() (served, fromDisk int) {
	_ = s.http.Close()
	return int(s.served.Load()), int(s.fromDisk.Load())
}

func (s *Server) limitConns(c net.Conn, state http.ConnState) {
	switch {
	case state == http.StateClosed:
		s.conns.Add(-1)
	case state == http.StateNew && s.conns.Add(1) > maxConns:
		_ = c.Close()
	}
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/chunk/")
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	want := wire.Ticket(s.cache.key, name, from.Addr())
	if r.Method != http.MethodGet || subtle.ConstantTimeCompare([]byte(r.URL.Query().Get("ticket")), []byte(want)) != 1 {
		w.Header().Set("Connection", "close")
		http.Error(w, "this machine serves only peers authorized by its node", http.StatusForbidden)
		return
	}
	k, err := s.cache.await(r.Context(), name)
	if err == nil {
		err = s.send(r.Context(), w, k)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	s.served.Add(1)
}

// await returns the chunk of a name.
func (c *Cache) await(ctx context.Context, name string) (*Chunk, error) {
	tooLate := time.After(earlyTime)
	for {
		c.mu.Lock()
		k, added := c.chunks[name], c.added.next()
		c.mu.Unlock()
		if k != nil {
			return k, nil
		}
		select {
		case <-added:
		case <-tooLate:
			return nil, ErrGone
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// send sends a chunk's bytes as they are verified. An error means that nothing was sent.
func (s *Server) send(ctx context.Context, w http.ResponseWriter, k *Chunk) error {
	var member []byte // kept, because the cache may drop it meanwhile
	for sent := 0; ; {
		now, changed := k.look()
		switch {
		case now.discarded && member != nil:
			panic(http.ErrAbortHandler)
		case now.discarded:
			return ErrGone
		case member == nil && now.member != nil:
			if member = now.member; now.pieces == nil {
				now.pieces = wire.PiecesOf(member)
			}
			w.Header().Set(wire.HeaderPieces, base64.StdEncoding.EncodeToString(now.pieces))
			announce(w, len(member))
		case member == nil && now.place != 0:
			return s.sendFromDisk(ctx, w, now.name, now.place)
		}
		if now.good > sent {
			write(w, member[sent:now.good])
			if sent = now.good; sent == len(member) {
				return nil
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			panic(http.ErrAbortHandler)
		}
	}
}

func (s *Server) sendFromDisk(ctx context.Context, w http.ResponseWriter, name string, place int) error {
	select {
	case s.reading <- struct{}{}:
		defer func() { <-s.reading }()
	case <-ctx.Done():
		return ctx.Err()
	}
	member, err := s.cache.pack(name, place)
	if err != nil {
		return err
	}
	announce(w, len(member))
	write(w, member)
	s.fromDisk.Add(1)
	return nil
}

// pack makes a member from what the disk holds.
func (c *Cache) pack(name string, place int) ([]byte, error) {
	c.diskMu.RLock()
	defer c.diskMu.RUnlock()
	if c.disk == nil {
		return nil, ErrGone
	}
	var member bytes.Buffer
	err := c.disk(place, func(raw []byte) error {
		if sum := sha256.Sum256(raw); hex.EncodeToString(sum[:]) != name {
			return ErrGone
		}
		member.Grow(len(raw) + len(raw)/1024)                // by doubling it could reach twice that
		z, _ := gzip.NewWriterLevel(&member, gzip.BestSpeed) // the level is valid
		_, err := z.Write(raw)
		return errors.Join(err, z.Close())
	})
	return member.Bytes(), err
}

func announce(w http.ResponseWriter, size int) {
	w.Header().Set("Content-Type", "application/gzip")
	w.Header().Set("Content-Length", strconv.Itoa(size))
}

// write sends bytes at once, or drops the connection.
func write(w http.ResponseWriter, b []byte) {
	conn := http.NewResponseController(w)
	for step := range slices.Chunk(b, stepBytes) {
		_ = conn.SetWriteDeadline(time.Now().Add(stepTime)) // if this fails, so does the write
		if _, err := w.Write(step); err != nil || conn.Flush() != nil {
			panic(http.ErrAbortHandler)
		}
	}
}
