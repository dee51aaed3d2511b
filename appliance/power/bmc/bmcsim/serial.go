package bmcsim

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/bougou/go-ipmi/pkg/hal"
)

// serialPort offers a Host's serial port to go-ipmi's server.
type serialPort struct{ host Host }

// serialLine never blocks and outlives the machine's power, as a real BMC's console does.
type serialLine struct {
	output chan byte
	keys   chan []byte
	hangUp context.CancelFunc
}

func (p serialPort) Open(context.Context) (hal.ConsoleConn, error) {
	ctx, cancel := context.WithCancel(context.Background())
	l := &serialLine{output: make(chan byte, 64<<10), keys: make(chan []byte, 256), hangUp: cancel}
	port, err := p.host.Serial() // before the client is answered, so that it misses nothing
	go func() {
		for {
			if err == nil {
				l.carry(ctx, port)
			}
			select {
			case <-ctx.Done():
				return
			case <-l.keys: // nobody listens
			case <-time.After(100 * time.Millisecond):
			}
			port, err = p.host.Serial()
		}
	}()
	return l, nil
}

// carry copies both ways until the port or the context ends.
func (l *serialLine) carry(ctx context.Context, port io.ReadWriteCloser) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { port.Close() })
	go func() {
		for {
			select {
			case keys := <-l.keys:
				port.Write(keys)
			case <-ctx.Done():
				return
			}
		}
	}()

	buffer := make([]byte, 4096)
	for {
		n, err := port.Read(buffer)
		for _, c := range buffer[:n] {
			select {
			case l.output <- c:
			case <-ctx.Done():
				return
			}
		}
		if err != nil {
			return
		}
	}
}

func (l *serialLine) ReadAvailable(p []byte) (int, error) {
	n := min(len(p), len(l.output))
	for i := range n {
		p[i] = <-l.output
	}
	return n, nil
}

func (l *serialLine) Write(keys []byte) (int, error) {
	if len(keys) == 0 || len(l.keys) == cap(l.keys) {
		return 0, nil // the server tells the client to send them again
	}
	l.keys <- slices.Clone(keys)
	return len(keys), nil
}

func (l *serialLine) SendBreak(context.Context) error { return hal.ErrNotSupported }

func (l *serialLine) Close() error {
	l.hangUp()
	return nil
}
