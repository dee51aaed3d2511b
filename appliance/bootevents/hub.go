// Package bootevents merges the boot events of all nodes. Events stay in the memory of the node
// that saw them and never enter the log. A node fetches those of a peer whenever the peer's
// status shows that there are new ones, so that every dashboard shows them all.
package bootevents

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Path is where peers poll for events.
const Path = "/x/wire"

const (
	lookEvery     = 500 * time.Millisecond // for peers with new events
	stallsEvery   = 5 * time.Second        // for a peer with stalls or drops, which change without an event
	pollTimeout   = 5 * time.Second        // without progress: a batch may take longer on a thin link
	staleAfter    = 15 * time.Second       // then the stalls and drops of an unreachable peer are ignored
	sameStall     = 20 * time.Second       // reports of a stall that are closer than this count as one
	backlog       = 2048                   // events kept for peers that fall behind
	maxBatchBytes = 8 << 20
	maxMachines   = 4096 // per peer
	maxPerMachine = 48
	maxEvents     = 32768 // of all peers together; netboot keeps as many of its own
)

// Hub holds the boot events of this node and its peers.
type Hub struct {
	server *netboot.Server
	life   int64 // identifies this process, whose events are numbered from 1
	now    func() time.Time

	mu          sync.Mutex
	next        int
	subscribers map[int]func(types.Sighting)
	seq         uint64        // number of the last local event
	kept        []event.Event // the latest local events
	others      map[string]*peer
}

// peer holds what another node has reported.
type peer struct {
	name   string
	life   int64
	seq    uint64
	seen   *event.Log
	stalls map[string]event.Stalled // by MAC; replaced as a whole, because snapshots share it
	heard  time.Time
	asking bool
	asked  time.Time

	drops        []event.Drop
	dropsVersion int64
}

// eventBatch is the response to a poll.
type eventBatch struct {
	Life   int64           `json:"life"`
	Seq    uint64          `json:"told"` // the number of the last event
	Seen   []event.Event   `json:"seen,omitempty"`
	Stalls []event.Stalled `json:"stalls,omitempty"` // all current ones

	Drops        []event.Drop `json:"drops,omitempty"` // the current problems
	DropsVersion int64        `json:"drops_version,omitempty"`
}

// NewServer creates a boot server together with the hub of its events. It sets OnEvent and
// Elsewhere in c.
func NewServer(c netboot.Config) (*netboot.Server, *Hub, error) {
	s := &Hub{life: time.Now().UnixNano(), now: time.Now, subscribers: map[int]func(types.Sighting){}, others: map[string]*peer{}}
	if c.Now != nil {
		s.now = c.Now
	}
	c.OnEvent, c.Elsewhere = s.publish, s.elsewhere
	var err error
	s.server, err = netboot.New(c)
	return s.server, s, err
}

func eventView(s event.Event, node string) types.Sighting {
	return types.Sighting{At: s.At, MAC: s.MAC, Kind: string(s.Kind), Text: s.Text, Step: string(s.Step), Stage: string(s.Stage),
		File: s.File, Stall: s.Stall, Hint: s.Hint, Node: node, BootsProfile: s.Action == pxe.BootProfile}
}

func stallView(s event.Stall, node string) *types.Stall {
	return &types.Stall{ID: s.ID, Text: s.Text, Hint: s.Hint, Since: s.Since, At: s.At, Node: node}
}

// publish sends a local event to subscribers, and keeps it for peers.
func (s *Hub) publish(seen event.Event) {
	s.mu.Lock()
	s.seq++
	if len(s.kept) == backlog {
		s.kept = append(s.kept[:0], s.kept[backlog/2:]...)
	}
	s.kept = append(s.kept, seen)
	s.mu.Unlock()
	s.notify(eventView(seen, ""))
}

// notify calls the subscribers, which do not block.
func (s *Hub) notify(seen types.Sighting) {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.subscribers))
	s.mu.Unlock()
	for _, f := range all {
		f(seen)
	}
}

// Subscribe calls f with every new event until cancel is called. f must not block.
func (s *Hub) Subscribe(f func(types.Sighting)) (cancel func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next++
	id := s.next
	s.subscribers[id] = f
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.subscribers, id)
	}
}

// ServeHTTP sends a peer the local events since its last poll.
func (s *Hub) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	news := s.news(q.Get("life"), q.Get("told"))
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(news) // the peer has hung up
}

func (s *Hub) news(life, told string) eventBatch {
	dropsVersion := s.server.DropsVersion() // first, so that a drop in between causes another poll
	drops := s.dropsForPeers()
	s.mu.Lock()
	defer s.mu.Unlock()
	n := eventBatch{Life: s.life, Seq: s.seq, Drops: drops, DropsVersion: dropsVersion}
	since, err := strconv.ParseUint(told, 10, 64)
	if life != strconv.FormatInt(s.life, 10) || err != nil {
		since = 0
	}
	if since < s.seq {
		n.Seen = slices.Clone(s.kept[len(s.kept)-int(min(s.seq-since, uint64(len(s.kept)))):])
	}
	n.Stalls = s.server.Stalls()
	return n
}

// PollPeers asks the other nodes until ctx ends.
func (s *Hub) PollPeers(ctx context.Context, cluster *consensus.Node) error {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	var all sync.WaitGroup
	defer all.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		members := map[string]bool{}
		for _, m := range cluster.Status().Members {
			if m.ID == cluster.ID() {
				continue
			}
			members[m.ID] = true
			client, base, err := cluster.Call(m.ID)
			if !m.Reachable || err != nil || !s.isDue(m.ID, cluster.News(m.ID)) || !s.begin(m.ID, m.Name) {
				continue
			}
			all.Go(func() {
				defer s.end(m.ID)
				_ = s.ask(ctx, client, base, m.ID) // it stays due; unreachable peers are reported elsewhere
			})
		}
		s.keepOnly(members)
	}
}

// Version changes with every local event, every new problem with dropped requests, and every start. It is never 0.
func (s *Hub) Version() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.life + int64(s.seq) + s.server.DropsVersion()
}

// isDue reports whether a peer has to be polled, given the Version that it last announced.
func (s *Hub) isDue(id string, version int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.others[id]
	if o == nil {
		return true
	}
	if version != o.life+int64(o.seq)+o.dropsVersion {
		return true
	}
	waited := s.now().Sub(o.asked) + lookEvery/2 // ticks are not exact
	return len(o.stalls)+len(o.drops) > 0 && waited >= stallsEvery
}

// begin marks a peer as being polled. It returns false if the previous poll is still running.
func (s *Hub) begin(id, name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.others[id]
	if o == nil {
		o = &peer{seen: event.NewLog(maxMachines, maxPerMachine, nil), stalls: map[string]event.Stalled{}}
		s.others[id] = o
	}
	if o.asking {
		return false
	}
	o.asking, o.name = true, name
	o.asked = s.now()
	return true
}

func (s *Hub) end(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o := s.others[id]; o != nil {
		o.asking = false
	}
}

// keepOnly forgets peers that have left the cluster, and divides maxEvents among the rest.
func (s *Hub) keepOnly(members map[string]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.others, func(id string, _ *peer) bool { return !members[id] })
	for _, o := range s.others {
		o.seen.Bound(maxEvents / len(s.others))
	}
}

// ask polls one peer.
func (s *Hub) ask(ctx context.Context, client *http.Client, base, id string) error {
	s.mu.Lock()
	o := s.others[id]
	if o == nil { // it has left the cluster meanwhile
		s.mu.Unlock()
		return nil
	}
	q := url.Values{"life": {strconv.FormatInt(o.life, 10)}, "told": {strconv.FormatUint(o.seq, 10)}}
	s.mu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(pollTimeout, cancel)
	defer stalled.Stop()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+Path+"?"+q.Encode(), nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("failed to get boot events from node %s: %s", id, resp.Status)
	}
	var n eventBatch
	if err := json.NewDecoder(io.LimitReader(progressReader{resp.Body, stalled}, maxBatchBytes)).Decode(&n); err != nil {
		return fmt.Errorf("failed to get boot events from node %s: %w", id, err)
	}
	s.take(o, n)
	return nil
}

// progressReader restarts a timeout with every read.
type progressReader struct {
	io.Reader
	stalled *time.Timer
}

func (r progressReader) Read(b []byte) (int, error) {
	r.stalled.Reset(pollTimeout)
	return r.Reader.Read(b)
}

// take stores a peer's batch and passes it to subscribers.
func (s *Hub) take(o *peer, n eventBatch) {
	s.mu.Lock()
	first := o.life == 0
	o.life, o.seq, o.heard = n.Life, n.Seq, s.now()
	o.drops = n.Drops[:min(len(n.Drops), maxPeerDrops)]
	o.dropsVersion = n.DropsVersion
	o.stalls = map[string]event.Stalled{}
	for _, st := range n.Stalls[:min(len(n.Stalls), maxMachines)] {
		o.stalls[st.MAC] = st
	}
	name := o.name
	s.mu.Unlock()
	for _, seen := range n.Seen {
		o.seen.Add(seen)
		if !first { // the first batch is history
			s.notify(eventView(seen, name))
		}
	}
}

// snapshot copies the peers, without stale stalls and drops.
func (s *Hub) snapshot() []peer {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []peer
	for _, id := range slices.Sorted(maps.Keys(s.others)) {
		o := *s.others[id]
		if s.now().Sub(o.heard) >= staleAfter {
			o.stalls, o.drops = nil, nil
		}
		out = append(out, o)
	}
	return out
}

// elsewhere is what the other nodes have seen of a machine.
func (s *Hub) elsewhere(mac string) (out []event.Event) {
	s.mu.Lock()
	others := slices.Collect(maps.Values(s.others))
	s.mu.Unlock()
	for _, o := range others {
		out = append(out, o.seen.Of(mac)...)
	}
	return out
}

// Of returns the events of one machine, oldest first.
func (s *Hub) Of(mac string) (out []types.Sighting) {
	out = convert(out, s.server.Events().Of(mac), "")
	for _, o := range s.snapshot() {
		out = convert(out, o.seen.Of(mac), o.name)
	}
	slices.SortStableFunc(out, func(a, b types.Sighting) int { return a.At.Compare(b.At) })
	return onceEach(out)
}

// onceEach drops duplicate reports of a stall by several nodes.
func onceEach(seen []types.Sighting) []types.Sighting {
	var previous types.Sighting
	return slices.DeleteFunc(seen, func(s types.Sighting) bool {
		if s.Kind != string(event.KindStall) {
			return false
		}
		again := s.Step == previous.Step && s.Stall == previous.Stall && s.At.Sub(previous.At) < sameStall
		previous = s
		return again
	})
}

// Recent returns up to n events of all machines, newest first.
func (s *Hub) Recent(n int) (out []types.Sighting) {
	out = convert(out, s.server.Events().Recent(n), "")
	for _, o := range s.snapshot() {
		out = convert(out, o.seen.Recent(n), o.name)
	}
	slices.SortStableFunc(out, func(a, b types.Sighting) int { return b.At.Compare(a.At) })
	return out[:min(n, len(out))]
}

func convert(out []types.Sighting, in []event.Event, node string) []types.Sighting {
	for _, s := range in {
		out = append(out, eventView(s, node))
	}
	return out
}

// Stall returns why a machine makes no progress, or nil.
func (s *Hub) Stall(mac string) *types.Stall {
	if st, ok := s.server.Events().Stall(mac); ok {
		return stallView(st, "")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(s.others)) {
		o := s.others[id]
		if st, ok := o.stalls[mac]; ok && s.now().Sub(o.heard) < staleAfter {
			return stallView(st.Stall, o.name)
		}
	}
	return nil
}

// SeenClient returns the n machines seen last, newest first, and all that are stalled.
func (s *Hub) SeenClients(n int) []types.SeenClient {
	by := map[string]types.SeenClient{}
	add := func(seen *event.Log, stalls []event.Stalled, node string) {
		for _, m := range seen.SeenClients(n) {
			if old, ok := by[m.MAC]; ok && !old.At.Before(m.Last.At) {
				continue
			}
			v := types.SeenClient{MAC: m.MAC, At: m.Last.At, Text: m.Last.Text, Node: node}
			if m.Addr.IsValid() {
				v.Address = m.Addr.String()
			}
			by[m.MAC] = v
		}
		for _, st := range stalls {
			if _, ok := by[st.MAC]; !ok { // stalled so long that it is not among the latest n
				by[st.MAC] = types.SeenClient{MAC: st.MAC, At: st.Since, Text: st.Text, Node: node}
			}
		}
	}
	add(s.server.Events(), s.server.Stalls(), "")
	for _, o := range s.snapshot() {
		add(o.seen, slices.Collect(maps.Values(o.stalls)), o.name)
	}
	out := slices.Collect(maps.Values(by))
	for i := range out {
		out[i].Stall = s.Stall(out[i].MAC)
	}
	slices.SortFunc(out, func(a, b types.SeenClient) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.MAC, b.MAC)) })
	if len(out) <= n {
		return out
	}
	return append(out[:n], slices.DeleteFunc(out[n:], func(m types.SeenClient) bool { return m.Stall == nil })...)
}
