package appliance

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/agent/firstbyte"
	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/appliance/bootmedia"
	"github.com/lpmos/lpmos/appliance/traffic"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// relayedPatience is for a handshake or a request. On a slow link they queue behind the image, so the boot port's few
// seconds would be too short.
const relayedPatience = 2 * time.Minute

// serveRelayed serves a stream like a connection to the boot port, until either side or ctx ends it. The caller
// closes the stream. Without a machine, it serves only the boot image.
func (n *node) serveRelayed(ctx context.Context, stream io.ReadWriter, m *fleet.Machine) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	// net/http interrupts its reads with deadlines, which a pipe survives and a WebSocket does not.
	outer, inner := net.Pipe()
	defer func() { _ = outer.Close() }()
	forward := func(to io.Writer, from io.Reader) {
		_, _ = io.Copy(to, from) // the agent reconnects, whatever the cause
		cancel()
	}
	go forward(outer, stream)
	go forward(stream, outer)

	mux := http.NewServeMux()
	mux.Handle(bootmedia.KexecRoute, agents.OverTLS(http.HandlerFunc(n.doors.ServeKexec)))
	if m != nil {
		n.addAgentRoutes(mux, new(traffic.Link))
	}
	server := &http.Server{
		Handler:           n.limits.Contain(mux),
		ReadHeaderTimeout: relayedPatience,
		IdleTimeout:       relayedPatience,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(n.log.Handler(), slog.LevelDebug),
		BaseContext:       func(net.Listener) context.Context { return agents.WithRelayed(ctx, m) },
	}
	listener := &oneConnListener{conn: inner, done: ctx.Done(), close: cancel}
	greeting := firstbyte.Config{TLS: bootTLS(n.member.Identity), Patience: relayedPatience}
	_ = server.Serve(firstbyte.New(listener, greeting)) // always net.ErrClosed
}

// oneConnListener accepts one connection, and then blocks until it is closed.
type oneConnListener struct {
	conn     net.Conn
	accepted bool
	done     <-chan struct{}
	close    func()
}

func (l *oneConnListener) Accept() (net.Conn, error) {
	if !l.accepted {
		l.accepted = true
		return l.conn, nil
	}
	<-l.done
	return nil, net.ErrClosed
}

func (l *oneConnListener) Addr() net.Addr { return l.conn.LocalAddr() }

func (l *oneConnListener) Close() error {
	l.close()
	return nil
}
