package agent

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/agent/tunnel"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestAnInstallOutlastsAnyNumberOfLostRelays(t *testing.T) {
	const secret, outages = "secret", 50
	r := newRig(t)
	r.verdicts = []wire.ApprovalResponse{install()}
	port, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	listener := tunnel.Listen(port, secret)
	defer func() { _ = listener.Close() }()

	var failing atomic.Int32 // how many more relays die at their first stream
	var current atomic.Value
	relayOnce := func() error {
		conn, err := net.Dial("tcp", port.Addr().String())
		if err != nil {
			return err
		}
		current.Store(conn)
		relay, err := tunnel.Connect(t.Context(), conn, secret)
		if err != nil {
			return err
		}
		_ = relay.Serve(t.Context(), func(context.Context) (io.ReadWriteCloser, error) {
			if failing.Add(-1) >= 0 {
				_ = conn.Close()
				return nil, net.ErrClosed
			}
			return net.Dial("tcp", r.srv.Listener.Addr().String())
		})
		return nil
	}
	go func() {
		for relayOnce() == nil {
		}
	}()
	r.installs = func(context.Context, wire.Grant, Source, func(wire.Progress)) error {
		failing.Store(outages)
		return current.Load().(net.Conn).Close()
	}

	cfg := r.config()
	cfg.Nodes, cfg.Dial = []string{wire.RelayNode}, listener.Dial
	if out := r.run(cfg); out != OutcomeInstalled || failing.Load() > 0 {
		t.Errorf("outcome %q, with %d outages left", out, failing.Load())
	}
	r.told("report", "installing t1/2", "install", "completed t1/2")
}
