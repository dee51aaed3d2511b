package netboot

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"sync"
	"time"
)

// All nodes on a network hear every DISCOVER. As in RFC 3074, a hash of the MAC picks the one that
// answers, without coordination. The others step in when the machine has to retry.

const (
	waitsSecs   = 4                // the secs field from which any node answers
	waitsTries  = 2                // the DISCOVER from which any node answers
	triesWithin = time.Minute      // DISCOVERs further apart are separate attempts
	maxTries    = 4096             // machines remembered; more are answered at once
	sweepEvery  = 10 * time.Second // bounds the CPU that a flood costs
)

// Chosen is the node that answers a machine's first DISCOVER (rendezvous hashing).
func Chosen(mac string, nodes []string) string {
	best, most := "", uint64(0)
	for _, n := range nodes {
		sum := sha256.Sum256([]byte(mac + " " + n))
		if score := binary.BigEndian.Uint64(sum[:]); best == "" || score > most || score == most && n < best {
			best, most = n, score
		}
	}
	return best
}

// retries counts DISCOVERs that were left to another node.
type retries struct {
	mu    sync.Mutex
	by    map[string]retry // by MAC and stage: a loader counts from zero
	swept time.Time
}

type retry struct {
	n  int
	at time.Time // of the first
}

// again counts one more and reports whether the machine has asked often enough.
func (t *retries) again(who string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.by == nil {
		t.by = map[string]retry{}
	}
	if len(t.by) >= maxTries && now.Sub(t.swept) >= sweepEvery {
		t.swept = now
		maps.DeleteFunc(t.by, func(_ string, v retry) bool { return now.Sub(v.at) >= triesWithin })
	}
	v, known := t.by[who]
	if !known && len(t.by) >= maxTries {
		return true // a flood; better two answers than none
	}
	if !known || now.Sub(v.at) >= triesWithin {
		v = retry{at: now}
	}
	v.n++
	t.by[who] = v
	return v.n >= waitsTries
}

// forget drops a machine that was answered.
func (t *retries) forget(who string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.by, who)
}

// leftToPeer reports whether a DISCOVER is to be left to another node of the network.
func (r *responder) leftToPeer(req request) bool {
	if r.peers == nil {
		return false
	}
	self, alive := r.peers.Answering(r.link.subnet, r.link.Mode)
	if Chosen(req.machine.MAC, alive) == self || len(alive) == 0 {
		return false
	}
	return req.pkt.NumSeconds < waitsSecs && !r.tries.again(req.who(), r.now())
}

// who is the machine and what it runs.
func (r request) who() string { return r.machine.MAC + " " + string(r.machine.Firmware.Stage) }
