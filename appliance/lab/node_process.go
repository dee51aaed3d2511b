package lab

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// restartDelay is how long a node that died by itself stays dead.
	restartDelay = time.Second
	// Give up on a node that crashes this often, this soon after starting.
	crashLimit  = 3
	crashWithin = 3 * time.Second
	// termLimit is how long a node may take to shut down.
	termLimit = 10 * time.Second
)

// node keeps one "lpmos up" running over the inherited listener, at the end of
// a cable of its own.
type node struct {
	Node
	binary   string
	listener *os.File // becomes fd 3; ours stays open, so that it outlives every run
	cable    *cable   // to its boot network
	uplink   *cable   // to the other nodes: the WAN link, or else the same cable
	restart  bool     // start it again when it dies by itself
	say      func(format string, args ...any)
	now      func() time.Time
	hopeless func(error) // called when it keeps dying

	mu      sync.Mutex
	join    []string // token and address, until it has joined
	run     *nodeRun
	timer   *time.Timer // the pending restart
	crashes int
	cut     bool            // its uplink is pulled
	limit   Rate            // of its WAN link
	lost    map[string]Node // the nodes it is cut off from, by name
}

type nodeRun struct {
	cmd    *exec.Cmd
	since  time.Time
	wanted bool          // guarded by node.mu; false once somebody asked it to end
	paused bool          // guarded by node.mu
	gone   chan struct{} // closed when the process is reaped
}

// startWith starts the node unless it is running. Until it has joined a cluster, it does so with this
// token and address.
func (n *node) startWith(join []string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.join = join
	return n.startLocked()
}

func (n *node) start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.startLocked()
}

func (n *node) startLocked() error {
	n.cancelRestartLocked()
	if n.run != nil {
		return nil
	}
	log, err := os.OpenFile(n.Log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("cannot open the log for %s: %w", n.Name, err)
	}
	defer log.Close()
	args := []string{"up", "--config", n.config()}
	if len(n.join) > 0 && !n.hasJoined() {
		args = append(append(args, "--join"), n.join...)
	}
	run := &nodeRun{cmd: exec.Command(n.binary, args...), since: n.now(), wanted: true, gone: make(chan struct{})}
	run.cmd.Stdout, run.cmd.Stderr = log, log
	run.cmd.ExtraFiles = []*os.File{n.listener}
	run.cmd.SysProcAttr = dieWithParent()
	if err := n.cable.start(run.cmd, func(err error) { n.ended(run, err) }); err != nil {
		return fmt.Errorf("cannot start %s: %w", n.Name, err)
	}
	n.run = run
	n.say("started, pid %d", run.cmd.Process.Pid)
	return nil
}

// ended decides whether to restart the node.
func (n *node) ended(run *nodeRun, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.run = nil
	close(run.gone)
	if !run.wanted {
		n.say("stopped")
		return
	}
	if err == nil {
		n.say("exited unexpectedly")
	} else {
		n.say("died: %v: %s", err, lastLine(n.Log()))
	}
	if n.crashes++; n.now().Sub(run.since) >= crashWithin {
		n.crashes = 0
	}
	if n.crashes >= crashLimit {
		n.hopeless(fmt.Errorf("%s exited %d times right after starting: %s (full log in %s)", n.Name, n.crashes, lastLine(n.Log()), n.Log()))
		return
	}
	if !n.restart {
		return
	}
	n.timer = time.AfterFunc(restartDelay, n.revive)
}

func (n *node) revive() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.timer == nil {
		return // cancelled while the timer fired
	}
	n.say("restarting")
	if err := n.startLocked(); err != nil {
		n.hopeless(err)
	}
}

func (n *node) cancelRestartLocked() {
	if n.timer != nil {
		n.timer.Stop()
		n.timer = nil
	}
}

// kill ends the node with kill -9 and leaves it dead.
func (n *node) kill() error {
	run := n.release()
	if run == nil {
		return n.notRunning()
	}
	_ = run.cmd.Process.Kill()
	<-run.gone
	return nil
}

// stop asks the node to shut down, and kills it if that takes too long.
func (n *node) stop() {
	run := n.release()
	if run == nil {
		return
	}
	_ = run.cmd.Process.Signal(syscall.SIGTERM)
	_ = run.cmd.Process.Signal(syscall.SIGCONT) // a paused node handles no signals
	select {
	case <-run.gone:
	case <-time.After(termLimit):
		n.say("did not stop within %s, killing it", termLimit)
		_ = run.cmd.Process.Kill()
		<-run.gone
	}
}

// release turns off restarting and returns the current run.
func (n *node) release() *nodeRun {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cancelRestartLocked()
	if n.run != nil {
		n.run.wanted = false
	}
	return n.run
}

// pause freezes the node; its host keeps answering.
func (n *node) pause() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.run == nil {
		return n.notRunning()
	}
	if err := n.run.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return fmt.Errorf("cannot pause %s: %w", n.Name, err)
	}
	n.run.paused = true
	n.say("paused")
	return nil
}

func (n *node) notRunning() error { return fmt.Errorf("%s is not running: %w", n.Name, errState) }

// pull disconnects the node from the other nodes.
func (n *node) pull() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.uplink.pull(); err != nil {
		return err
	}
	n.cut = true
	if n.Site == 0 {
		n.say("disconnected")
	} else {
		n.say("WAN link disconnected")
	}
	return nil
}

// block drops this node's packets to another.
func (n *node) block(other Node) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.uplink.block(other.clusterIP()); err != nil {
		return err
	}
	n.lost[other.Name] = other
	n.say("disconnected from %s", other.Name)
	return nil
}

// unblock undoes block.
func (n *node) unblock(other Node) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.unblockLocked(other)
}

func (n *node) unblockLocked(other Node) error {
	if _, lost := n.lost[other.Name]; !lost {
		return nil
	}
	if err := n.uplink.unblock(other.clusterIP()); err != nil {
		return err
	}
	delete(n.lost, other.Name)
	n.say("reconnected to %s", other.Name)
	return nil
}

// heal undoes all of the node's faults.
func (n *node) heal() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, other := range n.lost {
		if err := n.unblockLocked(other); err != nil {
			return err
		}
	}
	if n.cut {
		if err := n.uplink.push(); err != nil {
			return err
		}
		n.cut = false
		n.say("reconnected")
	}
	if n.run != nil && n.run.paused {
		if err := n.run.cmd.Process.Signal(syscall.SIGCONT); err != nil {
			return fmt.Errorf("cannot resume %s: %w", n.Name, err)
		}
		n.run.paused = false
		n.say("resumed")
	}
	return n.startLocked()
}

func (n *node) state() NodeState {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := NodeState{Node: n.Node, Log: n.Log(), State: NodeDead, Cut: n.cut, Limit: n.limit, CutFrom: slices.Sorted(maps.Keys(n.lost))}
	if n.run != nil {
		s.PID, s.State = n.run.cmd.Process.Pid, NodeRunning
		if n.run.paused {
			s.State = NodePaused
		}
	}
	return s
}
