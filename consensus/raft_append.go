package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// pieceBytes is how much of the log one call carries, unless a single entry is larger. The library counts
	// only entries, so its calls can have many megabytes, of which an interruption leaves nothing.
	pieceBytes = 512 << 10
	// piecesFor is how long pieces are sent before the library is told how far the follower has got.
	piecesFor = time.Second
	// repeatCommitEvery is how often an idle follower is told the commit index again.
	repeatCommitEvery = time.Second
)

// AppendEntries sends entries, the commit index or a heartbeat to a follower.
func (t transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if len(req.Entries) > 0 {
		return t.sendInPieces(id, to, req, resp)
	}
	// The library repeats the commit index 27 times a second, so that followers learn of a commit soon. A repeat
	// is answered here. The library takes that for a sign of life, so the follower must have given one just now.
	if !isHeartbeat(req) && t.told.isRepeat(id, positionOf(req), t.n.cfg.Heartbeat/4) {
		*resp = raft.AppendEntriesResponse{Term: req.Term, LastLog: req.PrevLogEntry, Success: true}
		return nil
	}
	return t.send(id, to, req, resp)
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
	err := t.NetworkTransport.AppendEntries(id, to, req, resp)
	if err != nil || !resp.Success {
		t.told.forget(id) // it may have restarted, and then knows no commit index
		return err
	}
	t.n.followers.note(id, acceptance{term: req.Term, sent: sent})
	t.told.note(id, req)
	return nil
}

func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return len(req.Entries) == 0 && req.PrevLogEntry == 0 && req.LeaderCommitIndex == 0
}

// position is what a follower knows once it has accepted a request.
type position struct{ term, last, committed uint64 }

func positionOf(req *raft.AppendEntriesRequest) position {
	return position{req.Term, req.PrevLogEntry + uint64(len(req.Entries)), req.LeaderCommitIndex}
}

// told is what each follower has accepted last. The zero value is ready.
type told struct {
	mu   sync.Mutex
	byID map[raft.ServerID]accepted
}

type accepted struct {
	position position
	at       time.Time
	answered time.Time // any call, heartbeats too
}

func (t *told) note(id raft.ServerID, req *raft.AppendEntriesRequest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID == nil {
		t.byID = map[raft.ServerID]accepted{}
	}
	a := t.byID[id]
	a.answered = time.Now()
	if !isHeartbeat(req) {
		a.position = positionOf(req)
		a.at = a.answered
	}
	t.byID[id] = a
}

func (t *told) forget(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byID, id)
}

// isRepeat reports whether the follower has lately accepted this position, and has answered within the given time.
func (t *told) isRepeat(id raft.ServerID, p position, answeredWithin time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.byID[id]
	return a.position == p && time.Since(a.at) < repeatCommitEvery && time.Since(a.answered) < answeredWithin
}
