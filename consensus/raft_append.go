package consensus

import (
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/agent/plain"
)

const (
	// pieceBytes is how much of the log one call carries, unless a single entry is larger. The library counts
	// only entries, so its calls can have many megabytes, of which an interruption leaves nothing.
	pieceBytes = 512 << 10
	// piecesFor is how long pieces are sent before the library is told how far the follower has got.
	piecesFor = time.Second
	// repeatCommitEvery is how often an idle follower is told the commit index again.
	repeatCommitEvery = time.Second
	// absentAfter is how many heartbeats in a row have to fail before nothing else is sent.
	absentAfter = 3
	// bulkPool, behind a node's id, selects the connections for large calls. Otherwise a large call would take the
	// connection of the heartbeats, and they would have to open another through a full link.
	bulkPool = " bulk"
)

// AppendEntries sends entries, the commit index or a heartbeat to a follower.
func (t transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(req) {
		return t.send(id, to, req, resp)
	}
	t.awaitReturn(id, req.Term)
	if len(req.Entries) > 0 {
		return t.sendInPieces(id, to, req, resp)
	}
	// The library repeats the commit index 27 times a second, so that followers learn of a commit soon. A repeat
	// is answered here. The library takes that for a sign of life, so the follower must have given one just now.
	if t.told.isRepeat(id, positionOf(req), t.n.cfg.Heartbeat/4) {
		*resp = raft.AppendEntriesResponse{Term: req.Term, LastLog: req.PrevLogEntry, Success: true}
		return nil
	}
	return t.send(id, to, req, resp)
}

// InstallSnapshot sends a snapshot to a follower.
func (t transport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	t.awaitReturn(id, req.Term)
	return t.NetworkTransport.InstallSnapshot(id+bulkPool, to, req, resp, data)
}

// awaitReturn holds a call back while the follower answers no heartbeats. If the call failed instead, the library
// would back off to ten seconds between attempts, and the follower would get nothing for that long after its return.
func (t transport) awaitReturn(id raft.ServerID, term uint64) {
	n := t.n
	for t.told.isAbsent(id, term) {
		_, member := n.server(string(id))
		leads := n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term
		// A transfer of the leadership waits for this call, and the leader takes no command meanwhile.
		if !member || !leads || n.handingOver.Load() > 0 || plain.Sleep(n.ctx, 2*retryPause) != nil {
			return
		}
	}
}

// sendInPieces sends at least the first entries of a request. It removes the others from the request, from which
// the library learns where to continue.
func (t transport) sendInPieces(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	began := time.Now()
	piece := *req
	for sent := 0; ; {
		piece.Entries = firstPiece(req.Entries[sent:])
		last := piece.Entries[len(piece.Entries)-1]
		// Beyond the piece, the follower may still have entries of a former leader, which it must not commit.
		piece.LeaderCommitIndex = min(req.LeaderCommitIndex, last.Index)
		if err := t.send(id, to, &piece, resp); err != nil || !resp.Success {
			return err
		}
		sent += len(piece.Entries)
		if sent == len(req.Entries) || time.Since(began) > piecesFor {
			req.Entries = req.Entries[:sent]
			return nil
		}
		piece.PrevLogEntry = last.Index
		piece.PrevLogTerm = last.Term
	}
}

func firstPiece(entries []*raft.Log) []*raft.Log {
	size := 0
	for i, e := range entries {
		size += len(e.Data)
		if i > 0 && size > pieceBytes {
			return entries[:i]
		}
	}
	return entries
}

// send makes one call, and notes who accepts this node as leader.
func (t transport) send(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	sent := time.Now()
	pool := id
	if sizeOf(req.Entries) > writeStep {
		pool += bulkPool
	}
	err := t.NetworkTransport.AppendEntries(pool, to, req, resp)
	switch {
	case err != nil:
		t.told.noteFailure(id, req)
	case !resp.Success:
		// It is not absent any more. The library learns of a newer term only from the calls that were held back.
		t.told.forget(id)
	default:
		t.n.followers.note(id, acceptance{term: req.Term, sent: sent})
		t.told.note(id, req)
		t.announceCommit(id)
	}
	return err
}

func sizeOf(entries []*raft.Log) (bytes int) {
	for _, e := range entries {
		bytes += len(e.Data)
	}
	return bytes
}

func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return len(req.Entries) == 0 && req.PrevLogEntry == 0 && req.LeaderCommitIndex == 0
}

// position is what a follower knows once it has accepted a request.
type position struct{ term, last, committed uint64 }

func positionOf(req *raft.AppendEntriesRequest) position {
	return position{req.Term, req.PrevLogEntry + uint64(len(req.Entries)), req.LeaderCommitIndex}
}

// told is what each follower has accepted last.
type told struct {
	mu   sync.Mutex
	byID map[raft.ServerID]accepted
}

type accepted struct {
	position position
	at       time.Time
	answered time.Time // any call, heartbeats too

	awaited uint64                    // the commit index that its callers wait for (raft_commit.go)
	next    raft.AppendEntriesRequest // an empty request after position, with the last commit index that was sent

	missed   int    // heartbeats in a row
	missedIn uint64 // term
}

func (t *told) note(id raft.ServerID, req *raft.AppendEntriesRequest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.byID[id]
	a.answered = time.Now()
	a.missed = 0
	if !isHeartbeat(req) {
		a.position = positionOf(req)
		a.next = emptyAfter(*req)
		a.at = a.answered
	}
	t.byID[id] = a
}

// noteFailure forgets what the follower has accepted: it may have restarted, and then knows no commit index.
func (t *told) noteFailure(id raft.ServerID, req *raft.AppendEntriesRequest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := accepted{missedIn: req.Term}
	if before := t.byID[id]; before.missedIn == req.Term {
		a.missed = before.missed
	}
	if isHeartbeat(req) {
		a.missed++
	}
	t.byID[id] = a
}

func (t *told) forget(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byID, id)
}

func (t *told) isAbsent(id raft.ServerID, term uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.byID[id]
	return a.missedIn == term && a.missed >= absentAfter
}

// isRepeat reports whether the follower has lately accepted this position, and has answered within the given time.
func (t *told) isRepeat(id raft.ServerID, p position, answeredWithin time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.byID[id]
	return a.position == p && time.Since(a.at) < repeatCommitEvery && time.Since(a.answered) < answeredWithin
}
