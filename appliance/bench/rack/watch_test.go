package main

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/wire"
)

// What a watched machine logs.
const (
	wrongBytes  = "WRONG BYTES"
	servedChunk = "served a good chunk"
	readChunk   = "read that chunk from the disk"
	flippedByte = "flipped a byte"
)

// liarSuffix, on the name of its disk, has a machine's network card damage what it serves.
const liarSuffix = ".liar"

// runWatchedMachine compares all that a machine writes or serves with the image. That would slow a fast
// link down, so of a machine with a mirrorDisk only the runs are watched.
func runWatchedMachine(spec string) error {
	m, err := newMachine(spec)
	if err != nil {
		return err
	}
	if m.Disk == "" {
		m.installer = runWatcher{m}
		return m.run()
	}
	if strings.HasSuffix(m.Disk, gatedSuffix) {
		m.installer = gatedInstaller{m}
	}
	chunks := map[string][]byte{}
	for chunk := range slices.Chunk(m.image, wire.ChunkBytes) {
		chunks[fmt.Sprintf("%x", sha256.Sum256(chunk))] = chunk
	}
	open, listen := m.open, m.listen
	m.open = func() (install.Device, error) {
		d, err := open()
		return watchedDisk{d, m}, err
	}
	m.listen = func() (net.Listener, error) {
		l, err := listen()
		return watchedListener{l, m, chunks}, err
	}
	return m.run()
}

type watchedDisk struct {
	install.Device
	m *machine
}

// WriteAt leaves out the partition table, which is fitted to the disk, and what lies past the image.
func (d watchedDisk) WriteAt(p []byte, off int64) (int, error) {
	from, to := max(off, sectorBytes), min(off+int64(len(p)), int64(len(d.m.image)))
	if from < to && !bytes.Equal(p[from-off:to-off], d.m.image[from:to]) {
		d.m.console.Printf("%s written at %d", wrongBytes, off)
	}
	return d.Device.WriteAt(p, off)
}

type watchedListener struct {
	net.Listener
	m      *machine
	chunks map[string][]byte // by name
}

func (l watchedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	requests, in := io.Pipe()
	responses, out := io.Pipe()
	go func() {
		defer requests.Close()
		defer responses.Close()
		err := l.watch(bufio.NewReader(requests), bufio.NewReader(responses))
		if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			l.m.console.Printf("%s served: %v", wrongBytes, err)
		}
	}()
	return watchedConn{conn, l.m, in, out}, nil
}

// watch follows a connection until it ends or carries something wrong.
func (l watchedListener) watch(requests, responses *bufio.Reader) error {
	for {
		req, err := http.ReadRequest(requests)
		if err != nil {
			return err
		}
		resp, err := http.ReadResponse(responses, req)
		if err != nil {
			return err
		}
		if resp.StatusCode == http.StatusOK {
			if err := checkServed(resp.Body, l.chunks[path.Base(req.URL.Path)]); err != nil {
				return fmt.Errorf("%s: %w", req.URL.Path, err)
			}
			l.m.console.Printf(servedChunk)
			if resp.Header.Get(wire.HeaderPieces) == "" { // only a chunk in memory has them
				l.m.console.Printf(readChunk)
			}
		}
		resp.Body.Close()
	}
}

// checkServed also checks the part of a chunk that was sent before a connection broke.
func checkServed(body io.Reader, want []byte) error {
	member, err := gzip.NewReader(body)
	if err != nil {
		return err
	}
	got := bytes.NewBuffer(make([]byte, 0, len(want)+bytes.MinRead))
	_, err = got.ReadFrom(member)
	if !bytes.HasPrefix(want, got.Bytes()) || err == nil && got.Len() < len(want) {
		return errors.New("not that chunk of the image")
	}
	return err
}

// watchedConn copies its traffic to two pipes.
type watchedConn struct {
	net.Conn
	m       *machine
	in, out *io.PipeWriter
}

func (c watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.in.Write(p[:n])
	}
	return n, err
}

func (c watchedConn) Write(p []byte) (int, error) {
	c.out.Write(p)
	if strings.HasSuffix(c.m.Disk, liarSuffix) && len(p) > 1000 { // past the headers
		p = bytes.Clone(p)
		p[len(p)/2] ^= 1
		c.m.console.Printf(flippedByte)
	}
	return c.Conn.Write(p)
}

func (c watchedConn) Close() error { return errors.Join(c.in.Close(), c.out.Close(), c.Conn.Close()) }
