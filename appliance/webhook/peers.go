package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Path is where a node sends a request for a leader that cannot connect to the receiver.
const Path = "/x/webhook"

// notConnected means that the receiver has got nothing, so that another node may try without causing a duplicate.
type notConnected struct{ error }

func (e notConnected) Unwrap() error { return e.error }

type peerRequest struct {
	Sealed []byte
	ID     string
	Change *fleet.Change
}

// peerReply is the result of post on a node that has connected.
type peerReply struct {
	Status     int
	Problem    string
	RetryAfter time.Duration
}

func (r *peerReply) result() (int, error) {
	switch {
	case r.Status == http.StatusTooManyRequests:
		return r.Status, rateLimited{r.RetryAfter}
	case r.Problem != "":
		return r.Status, errors.New(r.Problem)
	}
	return r.Status, nil
}

// deliver is post from any node that can connect to the receiver.
func (s *Sender) deliver(ctx context.Context, sealed []byte, id string, c *fleet.Change) (int, error) {
	request := peerRequest{sealed, id, c}
	last, found := s.lastPeer.Load(string(sealed))
	if found { // otherwise, every request would wait for this node's timeout
		if reply := s.postFrom(ctx, last.(string), request); reply != nil {
			return reply.result()
		}
		s.lastPeer.Delete(string(sealed))
	}
	status, err := s.post(ctx, sealed, id, c)
	if _, ok := errors.AsType[notConnected](err); !ok {
		return status, err
	}
	cluster := s.Cluster.Status()
	for _, peer := range cluster.Members {
		if peer.ID == cluster.Node || peer.ID == last || !peer.Reachable {
			continue
		}
		if reply := s.postFrom(ctx, peer.ID, request); reply != nil {
			s.lastPeer.Store(string(sealed), peer.ID)
			return reply.result()
		}
	}
	return status, err
}

// postFrom returns nil if the node cannot be asked, is too old to know the call, or cannot connect either.
func (s *Sender) postFrom(ctx context.Context, nodeID string, request peerRequest) (reply *peerReply) {
	client, base, err := s.Cluster.Call(nodeID)
	if err != nil {
		return nil
	}
	body, err := json.Marshal(request)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout+5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+Path, bytes.NewReader(body))
	if err != nil {
		return nil
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK || json.NewDecoder(resp.Body).Decode(&reply) != nil {
		return nil
	}
	return reply
}

// ServeHTTP answers Path. Only members of the cluster may be let through to it. This node's Transport decides which
// addresses may be dialled, as it would if the node led.
func (s *Sender) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request peerRequest
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil || request.Change == nil {
		http.Error(w, "the request is malformed", http.StatusBadRequest)
		return
	}
	status, err := s.post(r.Context(), request.Sealed, request.ID, request.Change)
	if _, ok := errors.AsType[notConnected](err); ok {
		http.Error(w, "this node cannot connect to the receiver", http.StatusBadGateway)
		return
	}
	limit, _ := errors.AsType[rateLimited](err)
	reply := peerReply{Status: status, RetryAfter: limit.retryAfter}
	if err != nil {
		reply.Problem = err.Error()
	}
	_ = json.NewEncoder(w).Encode(reply) // the caller has gone
}
