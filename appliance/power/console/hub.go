// Package console records the consoles of machines and shares them among viewers.
//
// A BMC allows one serial-over-LAN session, so the leader holds it. An agent's log stays on the node that
// received it. A viewer's node long-polls whichever node has the record, so nobody keeps a queue per viewer,
// and a session ends when nobody has asked for it for a while. Records are in memory only.
package console

import (
	"container/list"
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Cluster is this node's view of the others.
type Cluster interface {
	ID() string
	Leads() bool
	Status() roster.Status
	Call(nodeID string) (*http.Client, string, error)
}

// BMCs opens serial consoles.
type BMCs interface {
	// Settings is "" for a machine without a BMC. Otherwise it changes whenever the way to reach the BMC does.
	Settings(machineID string) string
	Console(ctx context.Context, machineID string) (io.ReadWriteCloser, error)
}

const (
	pollTime   = 2 * time.Second  // a read waits this long for news
	pauseTime  = time.Second      // before the first retry, and between checks that a session is still needed
	lingerTime = 15 * time.Second // a session outlasts its last viewer
	bootTime   = 15 * time.Minute // a boot is recorded
	yieldTime  = 30 * time.Second // a BMC is left to a power request
)

// Hub is one node's part in all consoles. It implements api.Consoles.
type Hub struct {
	cluster Cluster
	bmcs    BMCs
	ctx     context.Context // ends with Close
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	records  records
	sessions map[string]*session   // by machine
	failures map[string]string     // by machine: why its last session did not connect
	news     map[key]chan struct{} // closed at a console's next change
}

// New makes a Hub, which has to be closed.
func New(cluster Cluster, bmcs BMCs) *Hub {
	h := &Hub{cluster: cluster, bmcs: bmcs,
		records: records{byKey: map[key]*list.Element{}}, sessions: map[string]*session{}, failures: map[string]string{}, news: map[key]chan struct{}{}}
	h.ctx, h.stop = context.WithCancel(context.Background())
	return h
}

// Close logs out of every BMC.
func (h *Hub) Close() {
	h.mu.Lock()
	h.stop()
	h.mu.Unlock()
	h.running.Wait()
}

// AgentLines records lines that a machine's agent has printed.
func (h *Hub) AgentLines(machineID string, lines []string) {
	if len(lines) > 0 {
		text := strings.ReplaceAll(strings.Join(lines, "\n")+"\n", "\n", "\r\n")
		h.record(key{machineID, shared.ConsoleAgent}, new(filter).clean([]byte(text)))
	}
}

// Forget drops what a machine has shown on its serial console.
func (h *Hub) Forget(machineID string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if e := h.records.byKey[key{machineID, shared.ConsoleSerial}]; e != nil {
		h.records.remove(e)
	}
}

func (h *Hub) record(k key, output []byte) {
	if len(output) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.records.add(k, output)
	h.announce(k)
}

// announce wakes the reads that wait for a console. h.mu is held.
func (h *Hub) announce(k key) {
	if news := h.news[k]; news != nil {
		close(news)
		delete(h.news, k)
	}
}

// query asks a node for a console that it holds. Nodes of different versions exchange it.
type query struct {
	key
	Keys   []byte              `json:"keys,omitempty"` // type these, and read nothing
	After  cursor              `json:"after"`
	Known  types.ConsoleStatus `json:"known"`  // zero from a viewer that has just come
	Follow bool                `json:"follow"` // keep the session open, and wait for news
}

// reply answers a query.
type reply struct {
	types.ConsoleFrame
	End cursor        `json:"end"` // zero if nothing is recorded
	Age time.Duration `json:"age"` // of the last output
}

func (h *Hub) answer(ctx context.Context, q query) (reply, error) {
	if len(q.Keys) > 0 {
		return reply{}, h.queueKeys(q.Machine, q.Keys)
	}
	if q.Follow && q.Source == shared.ConsoleSerial {
		s, err := h.keepOpen(q.Machine, lingerTime, maxSessions)
		if err != nil {
			return reply{}, err
		}
		h.mu.Lock()
		s.watched = time.Now()
		h.mu.Unlock()
		if q.Known.State == "" {
			s.retryNow()
		}
	}
	r, news := h.read(q)
	if q.Follow && r.Output == "" && r.ConsoleStatus == q.Known {
		_ = plain.SleepUntilWoken(ctx, pollTime, news)
		r, _ = h.read(q)
	}
	return r, nil
}

func (h *Hub) read(q query) (r reply, news <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	rec := h.records.get(q.key)
	if rec != nil {
		r.Output, r.End, r.Age = rec.since(q.After), rec.end, time.Since(rec.written)
	}
	r.Source = q.Source
	switch s := h.sessions[q.Machine]; {
	case q.Source == shared.ConsoleAgent && rec == nil:
		r.State, r.Text = shared.ConsoleWaiting, "No agent log yet. The log appears here when the machine boots from the network."
	case q.Source == shared.ConsoleAgent:
		r.State, r.Text = shared.ConsoleLive, "Agent log (read-only)."
	case s == nil && h.failures[q.Machine] != "":
		r.State, r.Text = shared.ConsoleFailed, h.failures[q.Machine]
	case s == nil:
		r.State, r.Text = shared.ConsoleWaiting, "Not connected to the BMC."
	default:
		r.State, r.Text = s.state, s.text
	}
	if q.Follow && h.news[q.key] == nil {
		h.news[q.key] = make(chan struct{})
	}
	return r, h.news[q.key]
}
