package consensus

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	// liveEvery is how often news that is ahead of the log goes to the other nodes.
	liveEvery = 100 * time.Millisecond
	// liveTimeout is generous because a message that times out closes its connection, so a distant or busy
	// node would receive less and less.
	liveTimeout = 2 * time.Second
	// contactsEvery is how often others are told which machines' agents were heard.
	contactsEvery = 2 * time.Second
)

// news is the newest progress of this node's installs that peers have not been sent. Losing it is
// harmless, because it also goes into the log.
type news struct {
	mu       sync.Mutex
	progress map[string]fleet.AdvanceItem // by task

	// These belong to sendLive.
	outboxes   map[raft.ServerID]*outbox
	contactsAt time.Time
}

// liveMessage is the body of POST /live. Contacts are ages because clocks differ.
type liveMessage struct {
	Progress []fleet.AdvanceItem      `json:"progress,omitempty"`
	Contacts map[string]time.Duration `json:"contacts,omitempty"` // by machine: how long ago
}

func (w *news) advance(it fleet.AdvanceItem) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.progress == nil {
		w.progress = map[string]fleet.AdvanceItem{}
	}
	w.progress[it.TaskID] = it
}

// take returns and clears the news.
func (w *news) take() map[string]fleet.AdvanceItem {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := w.progress
	w.progress = nil
	return all
}

// outbox collects news for one peer while a message is in flight, so a slow peer delays no other and
// misses nothing.
type outbox struct {
	busy     atomic.Bool                  // a message is on its way
	progress map[string]fleet.AdvanceItem // not sent yet
	contacts map[string]time.Time
}

// take is the message that is due now, if any.
func (l *outbox) take(now time.Time) (m liveMessage, due bool) {
	if l.busy.Load() || len(l.progress)+len(l.contacts) == 0 {
		return m, false
	}
	m.Progress = slices.Collect(maps.Values(l.progress))
	if len(l.contacts) > 0 {
		m.Contacts = make(map[string]time.Duration, len(l.contacts))
	}
	for id, at := range l.contacts {
		m.Contacts[id] = max(0, now.Sub(at))
	}
	clear(l.progress)
	clear(l.contacts)
	return m, true
}

// sendLive sends the news to all reachable peers. The others get it later, from the log.
func (n *Node) sendLive() {
	now, progress := n.Now(), n.news.take()
	var contacts map[string]time.Time
	if n.cfg.Contacts != nil && now.Sub(n.news.contactsAt).Abs() >= contactsEvery {
		contacts, n.news.contactsAt = n.cfg.Contacts(n.news.contactsAt), now
	}
	before := n.news.outboxes
	n.news.outboxes = map[raft.ServerID]*outbox{}
	for _, s := range n.others(n.servers()) {
		if !n.peers.get(string(s.ID)).up {
			continue
		}
		box := cmp.Or(before[s.ID], &outbox{progress: map[string]fleet.AdvanceItem{}, contacts: map[string]time.Time{}})
		n.news.outboxes[s.ID] = box
		maps.Copy(box.progress, progress)
		maps.Copy(box.contacts, contacts)
		if m, due := box.take(now); due {
			box.busy.Store(true)
			n.wg.Go(func() {
				defer box.busy.Store(false)
				ctx, cancel := context.WithTimeout(n.ctx, liveTimeout)
				defer cancel()
				_ = n.ask(ctx, http.MethodPost, string(s.Address), "/live", m, nil) // the next message or the log makes up for a lost one
			})
		}
	}
}

func (n *Node) answerLive(w http.ResponseWriter, r *http.Request) {
	var m liveMessage
	if !decode(w, r, &m) {
		return
	}
	for _, it := range m.Progress {
		n.advance(it, false)
	}
	if n.cfg.Heard != nil {
		now := n.Now()
		for id, ago := range n.ofMachines(m.Contacts) {
			// A contact in the future would keep the machine alive until then.
			n.cfg.Heard(id, now.Add(-max(0, ago)))
		}
	}
	reply(w, struct{}{})
}

// ofMachines drops the contacts of unknown machines, which nothing would ever clean up.
func (n *Node) ofMachines(contacts map[string]time.Duration) map[string]time.Duration {
	n.mu.RLock()
	defer n.mu.RUnlock()
	maps.DeleteFunc(contacts, func(key string, _ time.Duration) bool {
		id, _, _ := strings.Cut(key, "/") // a suffix marks a contact that is not the agent's
		return n.state.Machine(id) == nil
	})
	return contacts
}
