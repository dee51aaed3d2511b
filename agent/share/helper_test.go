package share

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// sample is a chunk of three pieces and a bit.
type sample struct {
	name        string
	raw, member []byte
	pieces      wire.Pieces
}

func newSample(seed byte) sample {
	raw := make([]byte, 3*wire.PieceBytes+100)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(raw)
	var member bytes.Buffer
	z := gzip.NewWriter(&member)
	_, _ = z.Write(raw)
	_ = z.Close()
	return sample{fmt.Sprintf("%x", sha256.Sum256(raw)), raw, member.Bytes(), wire.PiecesOf(member.Bytes())}
}

func bodyOf(b []byte, size int) Body {
	return Body{ReadCloser: io.NopCloser(bytes.NewReader(b)), Size: size}
}

// machine is a cache that is served over loopback.
type machine struct {
	*Cache
	t      *testing.T
	server *Server
	at     netip.AddrPort
}

func newMachine(t *testing.T, budget int) *machine {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m := &machine{Cache: NewCache(budget), t: t}
	m.server = Serve(m.Cache, l)
	m.at = netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), m.State().Port)
	t.Cleanup(func() { m.server.Close() })
	return m
}

// hold takes a chunk through all its steps.
func (m *machine) hold(index int, s sample) {
	m.t.Helper()
	k := m.Add(index, s.name)
	member, err := k.Receive(wire.ChunkSource{}, bodyOf(s.member, len(s.member)))
	if err != nil {
		m.t.Fatal(err)
	}
	k.Verified(member)
	k.Written(index)
}

func (m *machine) ticket(s sample) string { return wire.Ticket(m.State().Key, s.name, m.at.Addr()) }

func (m *machine) request(method string, s sample, ticket string, want int) *http.Response {
	m.t.Helper()
	req, err := http.NewRequest(method, wire.NeighbourURL(m.at, s.name, ticket), nil)
	if err != nil {
		m.t.Fatal(err)
	}
	resp, err := (&http.Client{Transport: new(http.Transport), Timeout: time.Minute}).Do(req)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { resp.Body.Close() })
	if resp.StatusCode != want {
		m.t.Fatalf("%s %s: %d, want %d", method, req.URL, resp.StatusCode, want)
	}
	return resp
}

func (m *machine) get(s sample, want int) *http.Response {
	m.t.Helper()
	return m.request("GET", s, m.ticket(s), want)
}

// serves checks that what the machine sends inflates to the chunk.
func (m *machine) serves(s sample) {
	m.t.Helper()
	z, err := gzip.NewReader(m.get(s, 200).Body)
	if err != nil {
		m.t.Fatal(err)
	}
	if raw, err := io.ReadAll(z); err != nil || !bytes.Equal(raw, s.raw) {
		m.t.Errorf("%d bytes that are not the chunk, %v", len(raw), err)
	}
}
