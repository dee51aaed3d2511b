package installcmd

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/tunnel"
)

// agentLink relays between a host's agent and the node, and reconnects until it is closed.
type agentLink struct {
	stop context.CancelFunc
	done chan struct{}

	mu    sync.Mutex
	state linkState
}

type linkState struct {
	connected   bool
	wasDown     bool      // the old OS has shut down, or has been silent for a minute
	since       time.Time // of connected
	sshdAnswers int       // since the agent was last connected
	replaced    bool      // another run has taken the agent over
	refusal     error     // why the agent is not served
	newLease    string    // the agent's address, if DHCP has given it another one than the old OS
	finishing   bool      // the OS is written, so the agent is expected to go away
}

func (l *agentLink) now() linkState {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state
}

func (l *agentLink) update(change func(*linkState)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(&l.state)
}

func (l *agentLink) setConnected(connected bool) {
	l.update(func(s *linkState) {
		*s = linkState{connected: connected, wasDown: true, since: time.Now(), finishing: s.finishing, newLease: s.newLease}
	})
}

// awaitHangUp reports whether the agent leaves within farewellTime.
func (l *agentLink) awaitHangUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, farewellTime)
	defer cancel()
	for pause(ctx, PowerPoll) == nil {
		if state := l.now(); state.wasDown && !state.connected {
			return true
		}
	}
	return false
}

// close stops the link. After it returns, nothing from the node reaches the agent. It does nothing if l is nil.
func (l *agentLink) close() {
	if l != nil {
		l.stop()
		<-l.done
	}
}

// findAgent waits for an answer on the host's SSH port. It fails with tunnel.ErrSSH if that comes from an sshd.
func (h *sshHost) findAgent(ctx context.Context) (*tunnel.Relay, error) {
	return findAgentAt(ctx, h.path, h.relayKey)
}

func findAgentAt(ctx context.Context, path sshPath, key string) (*tunnel.Relay, error) {
	return probe(ctx, path, func(conn net.Conn) (*tunnel.Relay, error) {
		return tunnel.Connect(context.WithoutCancel(ctx), conn, key) // probe closes conn to abandon it
	})
}

// nodeDialer opens streams for a machine's agent. Without a machine, they serve only the boot image.
func (t *takeover) nodeDialer(machine string) tunnel.Dialer {
	return func(ctx context.Context) (io.ReadWriteCloser, error) { return t.client.RelayStream(ctx, machine) }
}

// attach starts the host's link. relay is nil if the agent has yet to be found.
func (t *takeover) attach(h *sshHost, relay *tunnel.Relay) {
	ctx, stop := context.WithCancel(t.cmd.Context())
	link := &agentLink{stop: stop, done: make(chan struct{}), state: linkState{since: time.Now()}}
	if relay != nil {
		link.setConnected(true)
	}
	h.link = link
	go func() {
		defer close(link.done)
		t.keepLinked(ctx, h, relay)
	}()
}

func (t *takeover) keepLinked(ctx context.Context, h *sshHost, relay *tunnel.Relay) {
	for {
		if relay == nil {
			relay = h.awaitRelay(ctx)
		}
		if relay == nil {
			return
		}
		checked, err := t.checkLease(ctx, h, relay)
		if err != nil {
			h.link.update(func(s *linkState) { s.refusal = err })
			return
		}
		h.link.setConnected(true)
		h.reconnecting.Store(false)
		t.say(h, "connected to the agent")
		err = checked.Serve(ctx, t.nodeDialer(h.machine))
		relay = nil
		h.link.setConnected(false)
		if errors.Is(err, tunnel.ErrReplaced) {
			h.link.update(func(s *linkState) { s.replaced = true })
			return
		}
		// An agent that has finished hangs up before the next poll of its task shows that.
		if pause(ctx, 2*taskPoll) != nil {
			return
		}
		if !h.link.now().finishing {
			h.reconnecting.Store(true)
			t.say(h, "lost the connection to the agent; reconnecting (you can also press Ctrl-C, and run the command again later)")
		}
	}
}

// awaitRelay returns nil if ctx ends, or if an sshd has succeeded an agent that has finished.
func (h *sshHost) awaitRelay(ctx context.Context) *tunnel.Relay {
	for {
		began := time.Now()
		relay, err := h.findAgent(ctx)
		if err == nil {
			return relay
		}
		if errors.Is(err, tunnel.ErrSSH) {
			h.link.update(func(s *linkState) {
				s.sshdAnswers++
				s.wasDown = s.wasDown || time.Since(began) > time.Minute
			})
			if h.link.now().finishing {
				return nil
			}
		}
		// An sshd that stays is asked less and less often.
		if pause(ctx, max(sshdPause, time.Duration(h.link.now().sshdAnswers-1)*time.Second)) != nil {
			return nil
		}
	}
}
