package tunnel

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"sync"
)

var (
	// ErrSSH means that an OS is running there, the old one or the new one.
	ErrSSH = errors.New("an SSH server responded instead of the agent")
	// ErrRejected means an agent with another secret, a forwarder with nothing behind it, or some other program.
	ErrRejected = errors.New("the agent for this install did not respond")
	// ErrReplaced means that the relay must not connect again: two would keep replacing each other.
	ErrReplaced = errors.New("another lpmos command took over the relay")
)

// Dialer opens one connection to the node, which serves it like one to its boot port.
type Dialer = func(context.Context) (io.ReadWriteCloser, error)

// Relay is the CLI's end of a tunnel.
type Relay struct{ conn *tls.Conn }

// Connect authenticates the agent at the other end of conn, whose Close has to interrupt reads and writes.
// After an error, conn is closed. Otherwise the caller has to call Serve or Close.
func Connect(ctx context.Context, conn io.ReadWriteCloser, secret string) (*Relay, error) {
	config, err := tlsConfig(secret, roleRelay, roleAgent)
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	config.ServerName = tokenFor(secret, rand.Text())
	limited, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	secure := tls.Client(newLink(conn), config)
	err = secure.HandshakeContext(limited)
	if err == nil {
		return &Relay{secure}, nil
	}
	_ = secure.NetConn().Close()
	var notTLS tls.RecordHeaderError
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case limited.Err() != nil || errors.Is(err, errSilent):
		return nil, fmt.Errorf("the agent did not respond within %s", handshakeTime)
	case errors.As(err, &notTLS) && bytes.HasPrefix(notTLS.RecordHeader[:], []byte("SSH-")):
		return nil, ErrSSH
	}
	return nil, fmt.Errorf("%w: %w", ErrRejected, err)
}

// NewLease returns the address of Listener.AnnounceLease, or "".
func (r *Relay) NewLease() string {
	addresses := r.conn.ConnectionState().PeerCertificates[0].IPAddresses
	if len(addresses) == 0 {
		return ""
	}
	return addresses[0].String()
}

// Close ends a connection that is not served.
func (r *Relay) Close() error { return r.conn.NetConn().Close() }

// Serve connects each of the agent's streams to the node, until ctx ends or the connection fails. It always returns
// an error, and has closed all connections by then. If dial fails, the stream is closed and the agent tries again.
func (r *Relay) Serve(ctx context.Context, dial Dialer) error {
	var streams sync.WaitGroup
	defer streams.Wait()
	serving, stop := context.WithCancel(ctx)
	defer stop()
	context.AfterFunc(serving, func() { _ = r.conn.NetConn().Close() })
	s := newSession(r.conn, func(st *stream) {
		streams.Go(func() { forward(serving, st, dial) })
	})
	err := s.run(r.conn.NetConn())
	return cmp.Or(ctx.Err(), err)
}

func forward(ctx context.Context, st *stream, dial Dialer) {
	node, err := dial(ctx)
	if err != nil {
		_ = st.Close()
		return
	}
	closeNode := sync.OnceFunc(func() { _ = node.Close() })
	defer context.AfterFunc(ctx, closeNode)()
	var requests sync.WaitGroup
	requests.Go(func() {
		_, _ = io.Copy(node, st)
		_, _ = io.Copy(io.Discard, st) // a node that has stopped reading may still have a reply on its way
		closeNode()
	})
	// The wrapper hides a socket's WriteTo, which would use a smaller buffer.
	_, _ = io.CopyBuffer(st, struct{ io.Reader }{node}, make([]byte, maxPayload))
	_ = st.Close()
	closeNode()
	requests.Wait()
}
