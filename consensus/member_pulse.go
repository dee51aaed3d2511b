package consensus

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// A hello and its answer have about 2 kB, of which usually only a few numbers change. A pulse carries just those:
//
//	GET /pulse/HELLO/STATUS/COMMITTED/LAST_LOG
//
// HELLO and STATUS are the digests that came with the last full status. The peer treats a pulse like the hello that
// it stands for. It answers with its own numbers, or with its full status if anything else has changed.

// pulse is the short answer.
type pulse [5]int64

func pulseOf(st peerStatus) pulse {
	return pulse{st.Time.UnixMicro(), int64(st.Applied), int64(st.LastLog), int64(st.Described.FreeBytes), st.News}
}

func (st peerStatus) with(p pulse) peerStatus {
	st.Time = time.UnixMicro(p[0]).UTC()
	st.Applied = uint64(p[1])
	st.LastLog = uint64(p[2])
	st.Described.FreeBytes = uint64(p[3])
	st.News = p[4]
	return st
}

// lasting is the part of a hello that a pulse leaves out.
func (h hello) lasting() hello {
	h.Committed = 0
	h.LastLog = 0
	return h
}

func digestOf(v any) string {
	sum := fnv.New64a()
	_ = json.NewEncoder(sum).Encode(v) // what cannot be encoded cannot be sent either
	return strconv.FormatUint(sum.Sum64(), 36)
}

// exchange sends a hello, as a pulse if the peer knows the rest of it, and returns the peer's status.
func (n *Node) exchange(ctx context.Context, id, address string) (status peerStatus, err error) {
	h := n.hello()
	p := n.peers.get(id)
	if p.status.Digests != "" && p.address == address && reflect.DeepEqual(p.status.answers.lasting(), h.lasting()) {
		status, err = n.sendPulse(ctx, address, h, p.status)
		if statusOf(err) == 0 { // else the peer has refused it, for example after a restart
			status.answers = h
			return status, err
		}
	}
	err = n.ask(ctx, http.MethodGet, address, "/status", h, &status)
	status.answers = h
	return status, err
}

func (n *Node) sendPulse(ctx context.Context, address string, h hello, last peerStatus) (status peerStatus, err error) {
	var answer json.RawMessage
	path := fmt.Sprintf("/pulse/%s/%d/%d", last.Digests, h.Committed, h.LastLog)
	if err := n.ask(ctx, http.MethodGet, address, path, nil, &answer); err != nil {
		return status, err
	}
	if strings.HasPrefix(string(answer), "{") {
		err = json.Unmarshal(answer, &status)
		return status, err
	}
	var p pulse
	err = json.Unmarshal(answer, &p)
	return last.with(p), err
}

func (n *Node) answerPulse(w http.ResponseWriter, r *http.Request) {
	known, _ := n.peers.hellos.Load(peerOf(r))
	h, ok := known.(hello)
	var errCommitted, errLast error
	h.Committed, errCommitted = strconv.ParseUint(r.PathValue("committed"), 10, 64)
	h.LastLog, errLast = strconv.ParseUint(r.PathValue("last"), 10, 64)
	if !ok || errCommitted != nil || errLast != nil || r.PathValue("hello") != digestOf(h.lasting()) {
		http.Error(w, "send a full hello", http.StatusPreconditionFailed)
		return
	}
	status := n.hear(r.Context(), peerOf(r), h)
	if status.Digests != r.PathValue("hello")+"/"+r.PathValue("status") {
		reply(w, status)
		return
	}
	// Without these two headers the answer is half as long.
	w.Header()["Date"] = nil
	w.Header()["Content-Type"] = nil
	_ = json.NewEncoder(w).Encode(pulseOf(status)) // the caller has gone
}

// News returns the latest value of a peer's Config.News. It is 0 until the peer has answered.
func (n *Node) News(nodeID string) int64 { return n.peers.get(nodeID).status.News }
