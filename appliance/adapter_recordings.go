package appliance

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/consensus"
)

const (
	// recordingPath is where a peer asks for the recording of a machine.
	recordingPath = "/x/recording"
	// recordingTime ends the wait for a peer that hangs. Every node gives up on an agent earlier.
	recordingTime = 150 * time.Second
	// maxRecordings is how many a node fetches at a time, since they pass through its memory.
	maxRecordings = 4
)

// recorder gets recordings from agents, whichever node they wait at. It implements api.Recorder.
type recorder struct {
	cluster *consensus.Node
	agents  *agents.Server
	running chan struct{} // holds one value for each recording that is being fetched
}

func newRecorder(cluster *consensus.Node, agents *agents.Server) *recorder {
	return &recorder{cluster: cluster, agents: agents, running: make(chan struct{}, maxRecordings)}
}

// Record asks all nodes at once, because an agent may turn to another at any time. The first answer counts.
func (r *recorder) Record(ctx context.Context, machineID string) (answer wire.Recording, answered bool) {
	select {
	case r.running <- struct{}{}:
		defer func() { <-r.running }()
	case <-ctx.Done():
		return answer, false
	}
	ctx, cancel := context.WithTimeout(ctx, recordingTime)
	defer cancel()
	var first sync.Once
	take := func(got wire.Recording, err error) {
		if err == nil {
			first.Do(func() { answer, answered = got, true })
			cancel()
		}
	}
	var all sync.WaitGroup
	all.Go(func() { take(r.agents.Record(ctx, machineID)) })
	for _, peer := range r.cluster.Status().Members {
		if peer.ID != r.cluster.ID() && peer.Reachable {
			all.Go(func() { take(r.askPeer(ctx, peer.ID, machineID)) })
		}
	}
	all.Wait()
	return answer, answered
}

func (r *recorder) askPeer(ctx context.Context, nodeID, machineID string) (answer wire.Recording, err error) {
	client, base, err := r.cluster.Call(nodeID)
	if err != nil {
		return answer, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+recordingPath+"?machine="+url.QueryEscape(machineID), nil)
	if err != nil {
		return answer, err
	}
	res, err := client.Do(req)
	if err != nil {
		return answer, err
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode != http.StatusOK { // the agent is elsewhere
		return answer, fmt.Errorf("failed to request a hardware recording from node %s: %s", nodeID, res.Status)
	}
	err = json.NewDecoder(io.LimitReader(res.Body, wire.MaxRecordingJSON)).Decode(&answer)
	return answer, err
}

// ServeHTTP answers a peer, which has checked its caller's rights.
func (r *recorder) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	answer, err := r.agents.Record(req.Context(), req.URL.Query().Get("machine"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // the peer has hung up
}
