package consensustest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/consensus/peernet"
)

// Network connects the nodes of one test, and can cut and throttle their links.
// Nodes say who they are and are believed: trust is tested elsewhere.
type Network struct {
	faults sync.Map // by fault: a channel that is closed when it ends
	links  sync.Map // of *link, by node id
	ids    sync.Map // by address
	pipes  sync.Map // by address
	tcp    bool
}

// NewNetwork is a network in memory, without nodes.
func NewNetwork() *Network { return &Network{} }

// NewTCPNetwork is a network on loopback, for nodes in several processes and for benchmarks.
func NewTCPNetwork() *Network { return &Network{tcp: true} }

// Port is a node's place on the network. It is a peernet.Network.
type Port struct {
	net     *Network
	id      string
	address string
	l       net.Listener
	queue   map[peernet.Kind]chan arrival
	ctx     context.Context // its end closes all connections
	cancel  context.CancelFunc
}

type arrival struct {
	conn net.Conn
	peer string
}

// Join connects a node at the given address, or at any if that is empty.
func (w *Network) Join(id, address string) (*Port, error) {
	l, address, err := w.listen(address)
	if err != nil {
		return nil, err
	}
	p := &Port{net: w, id: id, address: address, l: l,
		queue: map[peernet.Kind]chan arrival{peernet.KindRaft: make(chan arrival), peernet.KindCall: make(chan arrival)}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	w.ids.Store(p.Address(), id)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go p.greet(c)
		}
	}()
	return p, nil
}

func (w *Network) listen(address string) (net.Listener, string, error) {
	if w.tcp {
		l, err := net.Listen("tcp", cmp.Or(address, "127.0.0.1:0"))
		if err != nil {
			return nil, "", err
		}
		return l, l.Addr().String(), nil
	}
	if address == "" {
		address = fmt.Sprint("127.0.0.1:", firstPort+ports.Add(1))
	}
	l := NewPipes()
	w.pipes.Store(address, l)
	return l, address, nil
}

func (w *Network) dial(ctx context.Context, address string) (net.Conn, error) {
	if w.tcp {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	l, ok := w.pipes.Load(address)
	if !ok || ctx.Err() != nil {
		return nil, syscall.ECONNREFUSED
	}
	return l.(*Pipes).Dial()
}

func (p *Port) greet(c net.Conn) {
	context.AfterFunc(p.ctx, func() { c.Close() })
	var kind, peer string
	if _, err := fmt.Fscanln(c, &kind, &peer); err == nil {
		select {
		case p.queue[peernet.Kind(kind)] <- arrival{c, peer}:
		case <-p.ctx.Done():
		}
	}
}

// Address is where others reach the node.
func (p *Port) Address() string { return p.address }

// Accept waits for the next connection.
func (p *Port) Accept(kind peernet.Kind) (net.Conn, string, error) {
	select {
	case a := <-p.queue[kind]:
		return a.conn, a.peer, nil
	case <-p.ctx.Done():
		return nil, "", net.ErrClosed
	}
}

// Dial connects to a node. An isolated one shows only as a timeout.
func (p *Port) Dial(ctx context.Context, address string, kind peernet.Kind) (net.Conn, error) {
	known, _ := p.net.ids.Load(address)
	to, _ := known.(string)
	faults := []fault{isolated(p.id), isolated(to), cut(p.id, to), blocked(to)}
	if err := p.net.wait(ctx, faults...); err != nil {
		return nil, err
	}
	c, err := p.net.dial(p.ctx, address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(p.ctx, func() { c.Close() })
	_, err = fmt.Fprintln(c, kind, p.id)
	ours, theirs := net.Pipe()
	context.AfterFunc(p.ctx, func() { _ = theirs.Close() })
	go p.relay(c, theirs, faults, p.net.link(p.id), p.net.link(to))
	go p.relay(theirs, c, faults, p.net.link(to), p.net.link(p.id))
	return ours, err
}

func (p *Port) relay(dst, src net.Conn, faults []fault, from, to *link) {
	defer dst.Close()
	for b := make([]byte, 32<<10); ; {
		n, err := src.Read(b)
		if inBubble() {
			time.Sleep(time.Millisecond) // or a writer that never pauses would stop the clock
		}
		if err != nil {
			return
		}
		for rest := b[:n]; len(rest) > 0; {
			if p.net.wait(p.ctx, faults...) != nil {
				return
			}
			size := carry(p.ctx, len(rest), &from.up, &to.down)
			if _, err := dst.Write(rest[:size]); err != nil {
				return
			}
			rest = rest[size:]
		}
	}
}

// Close disconnects the node.
func (p *Port) Close() error {
	p.cancel()
	return p.l.Close()
}
