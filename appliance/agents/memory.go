package agents

import (
	"sync"
	"time"
)

// waiters wakes long polls. Those of one machine share a channel, which its next event closes.
type waiters struct {
	mu   sync.Mutex
	held map[string]chan struct{}
}

func (w *waiters) wait(machineID string) chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.held[machineID] == nil {
		w.held[machineID] = make(chan struct{})
	}
	return w.held[machineID]
}

func (w *waiters) wake(machineID string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if ch := w.held[machineID]; ch != nil {
		close(ch)
	}
	delete(w.held, machineID)
}

// contacts remembers when each machine's agent last contacted this node, and its peers. The two are
// separate so that nodes do not echo each other's reports forever.
type contacts struct {
	mu           sync.Mutex
	here, others map[string]time.Time
}

func (c *contacts) touch(machineID string, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.here[machineID] = now
}

func (c *contacts) touchAtPeer(machineID string, at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at.After(c.others[machineID]) {
		c.others[machineID] = at
	}
}

func (c *contacts) last(machineID string) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if here, others := c.here[machineID], c.others[machineID]; !others.After(here) {
		return here
	} else {
		return others
	}
}

func (c *contacts) since(since time.Time) map[string]time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := map[string]time.Time{}
	for id, at := range c.here {
		if at.After(since) {
			out[id] = at
		}
	}
	return out
}
