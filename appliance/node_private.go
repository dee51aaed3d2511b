package appliance

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync"

	"github.com/lpmos/lpmos/appliance/host/systemd"
)

// Private describes a node that runs inside another command. It opens no port, so the socket in its data directory is
// the only way in. Its configuration must name no interface.
type Private struct {
	ImageDir string // replaces the image store in the data directory
	Ready    func() // called once the node serves requests
	// ShowRecoveryKey is as in agents.Config.
	ShowRecoveryKey func(machine, key string) error
}

// private returns nil for an ordinary node. p may be nil.
func (p *Process) private() *Private {
	if p == nil {
		return nil
	}
	return p.Private
}

// notifier is silent for a private node, since a service that runs the command is not the node's.
func (p *Process) notifier() (systemd.Notifier, error) {
	if p.private() != nil {
		return systemd.NewNotifier(func(string) string { return "" })
	}
	return systemd.NewNotifier(os.Getenv)
}

func (n *node) imageDir() string {
	if n.process.private() != nil {
		return n.process.Private.ImageDir
	}
	return filepath.Join(n.cfg.DataDir, "images")
}

// privateHost is this host without its network.
type privateHost struct{ thisHost }

func (privateHost) listen(_, address string) (net.Listener, error) { return newIdleListener(address) }

func (privateHost) listenDashboard(address string) (net.Listener, error) {
	return newIdleListener(address)
}

func (privateHost) dial(context.Context, string, string) (net.Conn, error) {
	return nil, errors.New("a standalone node does not connect to machines")
}

// idleListener has an address but no socket, so nobody can connect to it.
type idleListener struct {
	addr   net.Addr
	once   sync.Once
	closed chan struct{}
}

func newIdleListener(address string) (net.Listener, error) {
	addr, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, err
	}
	return &idleListener{addr: addr, closed: make(chan struct{})}, nil
}

func (l *idleListener) Addr() net.Addr { return l.addr }

func (l *idleListener) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l *idleListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}
