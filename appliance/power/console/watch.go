package console

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net/http"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Path is where a node answers its peers' queries.
const Path = "/x/console"

const (
	callTimeout = 8 * time.Second
	maxQuery    = 4 * types.MaxConsoleKeys
	maxReply    = 8 * maxRecord // JSON takes up to six bytes for one
)

var errNoAnswer = errors.New("the node that hosts this console session is not responding")

// place is a record on one node.
type place struct{ node, source string }

// Watch sends a console's record and then what follows, until ctx ends or send fails. It follows the console
// from node to node.
func (h *Hub) Watch(ctx context.Context, req types.ConsoleRequest, send func(types.ConsoleFrame) error) error {
	var at place
	var last reply
	read := map[place]cursor{}
	for ctx.Err() == nil {
		if last.Output == "" { // where output flows, there is no need to look elsewhere
			at = h.locate(ctx, req, read)
		}
		r, err := h.ask(ctx, at.node, query{key: key{req.MachineID, at.source}, After: read[at], Known: last.ConsoleStatus, Follow: !req.Dump})
		switch {
		case err == nil:
			read[at] = r.End
		case req.Dump || ctx.Err() != nil:
			return err
		default:
			r.ConsoleStatus = types.ConsoleStatus{Source: at.source, State: shared.ConsoleFailed, Text: sentence(err) + tryingAgain}
		}
		if r.Output != "" || r.ConsoleStatus != last.ConsoleStatus {
			if err := send(r.ConsoleFrame); err != nil || req.Dump {
				return err
			}
		}
		if last = r; err != nil {
			_ = plain.Sleep(ctx, pauseTime)
		}
	}
	return ctx.Err()
}

// Type sends keys to a serial console. It never repeats them, so they arrive at most once.
func (h *Hub) Type(ctx context.Context, machineID string, keys []byte) error {
	if len(keys) == 0 {
		return nil
	}
	_, err := h.ask(ctx, h.cluster.Status().Leader, query{key: key{machineID, shared.ConsoleSerial}, Keys: keys})
	return err
}

// locate finds the leader for a live serial console, and otherwise the node with the newest record.
func (h *Hub) locate(ctx context.Context, req types.ConsoleRequest, read map[place]cursor) place {
	status, source := h.cluster.Status(), shared.ConsoleSerial
	if req.Agent || h.bmcs.Settings(req.MachineID) == "" {
		source = shared.ConsoleAgent
	} else if !req.Dump {
		return place{status.Leader, source}
	}
	replies := make([]reply, len(status.Members))
	var all sync.WaitGroup
	for i, m := range status.Members {
		if m.Reachable {
			q := query{key: key{req.MachineID, source}, After: read[place{m.ID, source}]}
			all.Go(func() { replies[i], _ = h.ask(ctx, m.ID, q) }) // no answer, no record
		}
	}
	all.Wait()
	newest, age := h.cluster.ID(), time.Duration(math.MaxInt64)
	if source == shared.ConsoleSerial && status.Leader != "" {
		newest = status.Leader // without a record, it may know why there is none
	}
	for i, r := range replies {
		if r.End.Record != "" && r.Age < age {
			newest, age = status.Members[i].ID, r.Age
		}
	}
	return place{newest, source}
}

// ask puts a query to a node, which may be this one.
func (h *Hub) ask(ctx context.Context, node string, q query) (reply, error) {
	switch node {
	case "":
		return reply{}, errNoLeader
	case h.cluster.ID():
		return h.answer(ctx, q)
	}
	client, base, err := h.cluster.Call(node)
	if err != nil {
		return reply{}, err
	}
	body, err := json.Marshal(q)
	if err != nil {
		return reply{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+Path, bytes.NewReader(body))
	if err != nil {
		return reply{}, err
	}
	res, err := client.Do(req)
	if err != nil {
		return reply{}, errNoAnswer
	}
	defer res.Body.Close()
	var r reply
	if res.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(res.Body, maxReply)).Decode(&r) != nil {
		return reply{}, errNoAnswer
	}
	if r.Error != "" {
		return reply{}, errors.New(r.Error)
	}
	return r, nil
}

// ServeHTTP answers a peer's query. The peer has checked its viewer's rights.
func (h *Hub) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q query
	if err := json.NewDecoder(io.LimitReader(r.Body, maxQuery)).Decode(&q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	answer, err := h.answer(r.Context(), q)
	if err != nil {
		answer.Error = err.Error()
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // the peer asks again
}
