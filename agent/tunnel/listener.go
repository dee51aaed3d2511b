package tunnel

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// Silence is the agent.Config.Silence for a tunnel. There is no other node to fail over to, and Wi-Fi pauses.
const Silence = deadTime

const (
	// dialTime ends a Dial whose request is long gone: net/http does not cancel it.
	dialTime    = 15 * time.Second
	acceptPause = 100 * time.Millisecond
)

var (
	errNoRelay  = errors.New("no relay is connected; run the same lpmos install command again")
	errStranger = errors.New("missing or invalid token")
)

// Listener is the agent's end of a tunnel. Of the relays that have authenticated, it uses the one that connected last.
type Listener struct {
	port      net.Listener
	secret    string
	life      context.Context
	stop      context.CancelFunc
	running   sync.WaitGroup
	strangers strangers

	mu         sync.Mutex
	usedTokens map[string]bool // only holders of the secret can add to it
	current    *session        // nil before the first relay; may have ended
	position   uint64          // of current, among all accepted connections
	connected  chan struct{}   // closed and replaced when current changes
	newLease   []net.IP        // at most one
}

// Listen accepts relays on port until Close.
func Listen(port net.Listener, secret string) *Listener {
	l := &Listener{port: port, secret: secret, usedTokens: map[string]bool{}, connected: make(chan struct{})}
	l.life, l.stop = context.WithCancel(context.Background())
	l.running.Go(l.acceptLoop)
	return l
}

// AnnounceLease tells the relays that connect from now on that DHCP has given the machine another address.
func (l *Listener) AnnounceLease(address netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newLease = []net.IP{address.AsSlice()}
}

// Close closes the port and all connections.
func (l *Listener) Close() error {
	l.stop()
	defer l.running.Wait()
	return l.port.Close()
}

// Dial opens a stream to the node, whatever the address. If no relay is connected, it waits a while for one.
func (l *Listener) Dial(ctx context.Context, _, _ string) (net.Conn, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, dialTime, errNoRelay)
	defer cancel()
	for {
		l.mu.Lock()
		current, connected := l.current, l.connected
		l.mu.Unlock()
		if current != nil {
			st, err := current.open()
			if err == nil {
				return st, nil
			}
			if errors.Is(err, errTooManyStreams) {
				return nil, err
			}
		}
		select {
		case <-connected:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-l.life.Done():
			return nil, net.ErrClosed
		}
	}
}

func (l *Listener) acceptLoop() {
	for position := uint64(0); l.life.Err() == nil; position++ {
		conn, err := l.port.Accept()
		if err != nil { // such as a lack of memory; this port is the only way to the machine
			_ = plain.Sleep(l.life, acceptPause)
			continue
		}
		l.strangers.add(conn)
		l.running.Go(func() { l.serve(conn, position) })
	}
}

func (l *Listener) serve(conn net.Conn, position uint64) {
	defer context.AfterFunc(l.life, func() { _ = conn.Close() })()
	secure, err := l.handshake(conn)
	if err != nil {
		l.strangers.remove(conn)
		_ = conn.Close()
		return
	}
	s := newSession(secure, nil)
	l.use(s, position)
	_ = s.run(conn) // the streams report it
}

// use makes s the current session. A relay's handshake ends before the agent's does, so the relay may have
// connected again meanwhile, and that connection stays.
func (l *Listener) use(s *session, position uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if position < l.position {
		s.replace()
		return
	}
	if l.current != nil {
		l.current.replace()
	}
	close(l.connected)
	l.current, l.position, l.connected = s, position, make(chan struct{})
}

// gate is a connection whose two directions are replaced as the handshake proceeds.
type gate struct {
	io.Reader
	io.Writer
	io.Closer
}

func (l *Listener) handshake(conn net.Conn) (*tls.Conn, error) {
	g := &gate{Reader: io.LimitReader(conn, maxHelloBytes), Writer: io.Discard, Closer: conn} // not even an alert
	admit := func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !l.spendToken(hello.ServerName) {
			return nil, errStranger
		}
		l.strangers.remove(conn)
		g.Writer = conn
		l.mu.Lock()
		defer l.mu.Unlock()
		return tlsConfig(l.secret, roleAgent, roleRelay, l.newLease...)
	}
	ctx, cancel := context.WithTimeout(l.life, handshakeTime)
	defer cancel()
	secure := tls.Server(newLink(g), &tls.Config{GetConfigForClient: admit})
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	g.Reader = batchReads(conn)
	return secure, nil
}

func (l *Listener) spendToken(token string) bool {
	if !isToken(l.secret, token) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.usedTokens[token] {
		return false
	}
	l.usedTokens[token] = true
	return true
}
