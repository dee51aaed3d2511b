package tunnel

import "time"

const (
	minWindow = 64 << 10
	maxWindow = 64 << 20
	queueTime = time.Second
)

// window limits the data in flight, over all streams, to about what the link has delivered in the last queueTime.
// Sockets and ssh buffer megabytes, and on a slow uplink a reply behind them would time out. On a link that is not
// full, the window doubles with each round trip.
type window struct {
	inFlight  int // sent, and not confirmed by a pong
	sincePing int // the part of inFlight that no ping has followed
	recent    []delivery
}

type delivery struct {
	at    time.Time
	bytes int
}

func (w *window) size() int {
	for len(w.recent) > 0 && time.Since(w.recent[0].at) > queueTime {
		w.recent = w.recent[1:]
	}
	size := minWindow
	for _, d := range w.recent {
		size = min(size+d.bytes, maxWindow)
	}
	return size
}

func (w *window) sent(bytes int) {
	w.inFlight += bytes
	w.sincePing += bytes
}

// ping returns the frame that asks the peer to confirm what was sent.
func (w *window) ping() frame {
	f := frame{kind: framePing, value: uint32(w.sincePing)}
	w.sincePing = 0
	return f
}

func (w *window) confirmed(bytes int) {
	if bytes > 0 {
		w.inFlight -= bytes
		w.recent = append(w.recent, delivery{time.Now(), bytes})
	}
}
