package consensus

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	// liveEvery is how often news that is ahead of the log goes to the other nodes.
	liveEvery = 100 * time.Millisecond
	// liveTimeout is how long one of them may take to hear it. It is long: a message
	// that is given up takes its connection with it, and a node that is far off or
	// busy would then hear less and less.
	liveTimeout = 2 * time.Second
	// contactsEvery is how often others are told which machines' agents were heard.
	contactsEvery = 2 * time.Second
)

// news is what this node's machines have told since the others were told last:
// the newest of each. It is lost without harm: progress follows in the log.
type news struct {
	mu       sync.Mutex
	progress map[string]fleet.AdvanceItem // by task

	// These belong to sendLive.
	outboxes   map[raft.ServerID]*outbox
	contactsAt time.Time
}

// liveMessage is news on its way. Contacts are ages, for clocks differ.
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

// take gives all news.
func (w *news) take() map[string]fleet.AdvanceItem {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := w.progress
	w.progress = nil
	return all
}

// outbox is a node that news goes to, one message after the other. What comes in
// meanwhile waits for the next one, so that a slow node holds nobody else up and
// misses nothing.
type outbox struct {
	busy     atomic.Bool                  // a message is on its way
	progress map[string]fleet.AdvanceItem // not told yet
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
	now, progress := n.cfg.Now(), n.news.take()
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
		now := n.cfg.Now()
		for id, ago := range n.ofMachines(m.Contacts) {
			// None was heard in the future: it would count as alive until then.
			n.cfg.Heard(id, now.Add(-max(0, ago)))
		}
	}
	reply(w, struct{}{})
}

// ofMachines leaves out what is said of machines that are not known here, for
// nothing would ever forget it.
func (n *Node) ofMachines(contacts map[string]time.Duration) map[string]time.Duration {
	n.mu.RLock()
	defer n.mu.RUnlock()
	maps.DeleteFunc(contacts, func(id string, _ time.Duration) bool { return n.state.Machine(id) == nil })
	return contacts
}
