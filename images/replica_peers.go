package images

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Limits for requests to other nodes.
const (
	pieceBytes  = 64 << 10                            // read at once; the limiter is asked for each piece
	maxMember   = wire.ChunkBytes + wire.ChunkBytes/4 // gzip adds a few bytes to what it cannot compress
	longestRead = 5 * time.Minute                     // of one answer, the limiter's pauses left out: four at once over a slow line
	absentFor   = time.Second                         // how long to remember that no peer has a chunk
	maxAbsent   = 4096                                // chunks of which that is remembered
	maxPenalty  = time.Minute                         // how long a peer that failed comes last
)

// errSlow means that a peer timed out on a piece or on the whole reply.
var errSlow = errors.New("the transfer is stalled or too slow")

// peerState is what a replicator remembers of a peer.
type peerState struct {
	underway int // requests
	fails    int // in a row
	last     time.Time
	link     wanLink
}

// penalty is how long a peer comes last after it failed.
func (p *peerState) penalty() time.Duration {
	if p.fails == 0 {
		return 0
	}
	return min(time.Second<<min(p.fails, 6), maxPenalty)
}

// absence is the error that no peer has what was asked for.
type absence struct {
	at     time.Time
	reason string
	final  bool // all other nodes were asked and lack it
}

func (a *absence) Error() string { return ErrNotYet.Error() + ": " + a.reason }

// Unwrap makes it an ErrNotYet.
func (a *absence) Unwrap() error { return ErrNotYet }

// findChunk asks peers for a chunk until one sends a valid copy.
func (r *Replicator) findChunk(throttle context.Context, digest, name string) ([]byte, error) {
	if a := r.absent(name); a != nil {
		return nil, fmt.Errorf("chunk %.12s: %w", name, a)
	}
	member, err := r.search(digest, func(p Peer) ([]byte, error) { return r.askChunk(throttle, p, name) })
	var nowhere *absence
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err == nil:
		delete(r.nowhere, name)
		return member, nil
	case errors.As(err, &nowhere):
		if len(r.nowhere) >= maxAbsent {
			clear(r.nowhere)
		}
		r.nowhere[name] = nowhere
	}
	return nil, fmt.Errorf("chunk %.12s: %w", name, err)
}

// absent returns a recent finding that nobody has a chunk, or nil.
func (r *Replicator) absent(name string) *absence {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.nowhere[name]
	if a != nil && r.now().Sub(a.at) > absentFor {
		delete(r.nowhere, name)
		return nil
	}
	return a
}

// findManifest asks peers for a manifest.
func (r *Replicator) findManifest(digest string) ([]byte, error) {
	data, err := r.search(digest, func(p Peer) ([]byte, error) {
		data, err := r.get(r.unthrottled(), p, "/x/manifest/"+digest, "", maxManifest)
		if err == nil {
			_, err = parseNamed(digest, data)
		}
		return data, err
	})
	if err != nil {
		return nil, fmt.Errorf("image %.12s: %w", digest, err)
	}
	return data, nil
}

// search asks one peer after the other, each once, the most promising first. The error is an
// *absence when all that were asked lack it; any other wraps ErrNotYet.
func (r *Replicator) search(digest string, ask func(Peer) ([]byte, error)) ([]byte, error) {
	peers := r.fleet.Peers()
	var asked []string
	var failed error
	for r.life.Err() == nil {
		p, ok := r.choose(peers, digest, asked)
		if !ok {
			break
		}
		asked = append(asked, p.ID)
		data, err := ask(p)
		r.answered(p, err)
		switch {
		case err == nil:
			return data, nil
		case !errors.Is(err, ErrNotFound):
			failed = fmt.Errorf("%w: node %s: %w", ErrNotYet, p.ID, err)
		}
	}
	if failed == nil {
		failed = r.life.Err()
	}
	if failed != nil {
		return nil, failed
	}
	a := &absence{at: r.now(), final: len(asked) == len(peers)}
	switch {
	case len(peers) == 0:
		a.reason = "there is no other node to fetch it from"
	case len(asked) == 0:
		a.reason = "no other node is reachable"
	default:
		a.reason = "no reachable node has it"
	}
	return nil, a
}

// choose picks the next peer, preferring one without recent failures, then one in this region, then one with
// few of our requests and much of the image. Equal peers take turns.
func (r *Replicator) choose(peers []Peer, digest string, not []string) (best Peer, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.turn++
	lowest := 0.0
	for i := range peers {
		p := peers[(i+r.turn)%len(peers)]
		if !p.Reachable || slices.Contains(not, p.ID) {
			continue
		}
		state := r.peers[p.ID]
		if state == nil {
			state = &peerState{}
			r.peers[p.ID] = state
		}
		// Asking a peer that may have nothing costs a round trip. That is worth it once a complete peer is
		// busy with two chunks.
		cost := float64(state.underway)
		if p.Holds != nil {
			h := p.Holds(digest)
			cost += 2 * (1 - float64(h.Have)/float64(max(h.Total, 1)))
		}
		if p.Region != r.opts.Region {
			cost += 100 // a neighbor is asked even if it has reported nothing: it may have the chunk by now
		}
		if r.now().Sub(state.last) < state.penalty() {
			cost += 1000
		}
		if !ok || cost < lowest {
			best, ok, lowest = p, true, cost
		}
	}
	if ok {
		r.peers[best.ID].underway++
	}
	return best, ok
}

// answered notes how a peer answered, and logs when that changes.
func (r *Replicator) answered(p Peer, err error) {
	fine := err == nil || errors.Is(err, ErrNotFound)
	r.mu.Lock()
	state := r.peers[p.ID]
	state.underway--
	was := state.fails
	switch {
	case fine:
		state.fails = 0
	case r.life.Err() == nil:
		state.fails++
		state.last = r.now()
	}
	is := state.fails
	r.mu.Unlock()
	switch {
	case was == 0 && is > 0:
		r.log.Warn("a node failed to serve image data; preferring other nodes for a while", "node", p.ID, "reason", err)
	case was > 0 && is == 0:
		r.log.Info("a node is serving image data again", "node", p.ID)
	}
}

// askChunk asks one peer for a chunk and checks what it sends.
func (r *Replicator) askChunk(throttle context.Context, p Peer, name string) (member []byte, err error) {
	path := "/x/chunk/" + name
	for suspect := false; ; suspect = true {
		if p.Region != r.opts.Region && !suspect {
			member, err = r.getInParts(throttle, p, path)
		} else {
			member, err = r.get(throttle, p, path, "", maxMember)
		}
		if err != nil {
			return nil, err
		}
		err = verifyMember(bytes.NewReader(member), name)
		if err == nil {
			return member, nil
		}
		r.log.Warn("a node sent a corrupt chunk", "node", p.ID, "chunk", name, "reason", err)
		if suspect {
			return nil, err
		}
		// The peer does not know that its copy is damaged. This request makes it verify the chunk and
		// fetch a good copy.
		path += "?" + suspected
	}
}

// unthrottled is a cancelled throttle: no rate limit applies.
func (r *Replicator) unthrottled() context.Context {
	ctx, cancel := context.WithCancel(r.life)
	cancel()
	return ctx
}

// get reads a peer's reply into memory, rate-limited until throttle is cancelled. A byteRange beyond the end of the
// file gives no data.
func (r *Replicator) get(throttle context.Context, p Peer, path, byteRange string, limit int64) ([]byte, error) {
	ctx, cancel := context.WithCancelCause(r.life)
	defer cancel(nil)
	timer := time.AfterFunc(r.opts.Stall, func() { cancel(errSlow) })
	defer timer.Stop()
	resp, err := r.send(ctx, http.MethodGet, p, path, byteRange)
	if err != nil {
		return nil, causeOf(ctx, err)
	}
	defer resp.Body.Close()
	body := &throttledBody{r: resp.Body, timer: timer, stall: r.opts.Stall, left: longestRead}
	body.throttle = func(n int) {
		// An error means that the chunk has become urgent, or that the node is stopping.
		_ = r.limiter.WaitN(throttle, n)
	}
	data, err := readAtMost(body, limit)
	if err != nil {
		return nil, causeOf(ctx, err)
	}
	if resp.StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return nil, nil
	}
	return data, nil
}

// send sends one request. byteRange is its Range header, if any. A 404 is returned as ErrNotFound.
func (r *Replicator) send(ctx context.Context, method string, p Peer, path, byteRange string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, p.Base+path, nil)
	if err != nil {
		return nil, err
	}
	// Ask for the bytes as stored.
	req.Header.Set("Accept-Encoding", "identity")
	if byteRange != "" {
		req.Header.Set("Range", byteRange)
	}
	// Use a copy of the client: nodes do not redirect, and an overall timeout would count the
	// limiter's pauses.
	client := *p.Client
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	client.Timeout = 0
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	switch resp.StatusCode {
	case http.StatusOK, http.StatusPartialContent, http.StatusRequestedRangeNotSatisfiable:
		return resp, nil
	case http.StatusNotFound:
		err = ErrNotFound
	default:
		err = fmt.Errorf("the node returned %s", resp.Status)
	}
	resp.Body.Close()
	return nil, err
}

// throttledBody reads in pieces, with timeouts for each and for the total, and lets the limiter
// pause in between.
type throttledBody struct {
	r        io.Reader
	timer    *time.Timer // cancels the request
	stall    time.Duration
	left     time.Duration
	throttle func(n int)
}

// Read reads a piece.
func (b *throttledBody) Read(p []byte) (int, error) {
	b.timer.Reset(min(b.stall, b.left))
	began := time.Now()
	n, err := b.r.Read(p[:min(len(p), pieceBytes)])
	b.timer.Stop()
	b.left = max(b.left-time.Since(began), time.Millisecond)
	if n > 0 {
		b.throttle(n)
	}
	return n, err
}

// causeOf prefers the cause of a cancellation to the error that resulted from it.
func causeOf(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}
